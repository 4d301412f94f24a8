import { file, text } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';
import { etcdEndpointsFlag } from '../backup/endpoints-flag.ts';
import type { Command } from '../command.ts';
import {
  decryptionKeyFlags,
  etcdBinaries,
  json,
  nodeSelectionFlags,
  ownEtcd,
  store,
} from '../common-flags.ts';
import { time } from '../snapshot/point-in-time-flags.ts';

export const usageCommand: Command = {
  words: ['usage'],
  summary: 'show what fills any etcd, and how to make room safely',
  printsData: true,
  onlyReads: 'any-cluster',
  flags: {
    prefix: option({ ...text, placeholder: 'PREFIX' }, { help: 'list only keys with this prefix' }),
    since: option(time, {
      help: 'also show who wrote since a timestamp, or an age such as 24h; needs continuous backup',
    }),
    html: option(file, {
      help: 'also write a self-contained page with charts; it has keys, but no values',
    }),
    json,
    lineage: option(text, {
      help: 'lineage to use in the backup store',
      defaultNote: 'that of the running cluster',
    }),
    ...etcdEndpointsFlag,
    ...ownEtcd,
    ...store,
    ...decryptionKeyFlags,
    ...etcdBinaries,
    ...nodeSelectionFlags,
  },
  argument: { name: 'SOURCE', isFile: true, optional: true },
  examples: [
    { does: "Read one snapshot of the local node's cluster", line: 'e2d usage' },
    { does: 'See who has been writing', line: 'e2d usage --since 24h' },
    { does: 'Write a page for a ticket', line: 'e2d usage --since 24h --html usage.html' },
    { does: 'Read any other cluster', line: 'e2d usage --etcd-endpoints https://10.0.0.4:2379' },
    {
      does: 'Drill down into a snapshot file, or the data directory of a stopped etcd',
      line: 'e2d usage snapshot.db --prefix /registry/secrets/',
    },
    {
      does: 'Read the backup store at an age, a timestamp, a revision, a snapshot ID or "latest"',
      line: 'e2d usage 8h',
    },
  ],
  load: () => import('./usage.ts'),
};
