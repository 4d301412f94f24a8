import { toggle } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';
import { etcdEndpointsFlag } from '../backup/endpoints-flag.ts';
import { clusterFlags } from '../cluster/cluster-flags.ts';
import type { Command } from '../command.ts';
import { decryptionKeyFlags, json, store } from '../common-flags.ts';

export const checkCommand: Command = {
  words: ['etcd', 'check'],
  summary: "check the etcd version for known issues, and the members' data for consistency",
  flags: {
    values: option(toggle, { help: 'show the values of the keys that differ' }),
    'show-secrets': option(toggle, { help: 'show the data of Secrets in the output of --values' }),
    json,
    ...etcdEndpointsFlag,
    ...clusterFlags,
    ...store,
    ...decryptionKeyFlags,
  },
  examples: [
    {
      does: 'Exit with 1 on a problem. Without a usable backup, each member pauses writes in turn',
      line: 'e2d etcd check',
    },
    {
      does: 'Show the values that differ, and the steps of a repair',
      line: 'e2d etcd check --values',
    },
    { does: 'Print JSON, including all sources', line: 'e2d etcd check --json' },
  ],
  onlyReads: 'own-cluster',
  load: () => import('./check.ts'),
};
