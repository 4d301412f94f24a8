import { file, matching, toggle } from '../../config/kinds.ts';
import { option } from '../../config/option.ts';
import type { Command } from '../command.ts';
import { nodeSelectionFlags, ownEtcd, pick, store, tls } from '../common-flags.ts';

const unitName = matching(/^[A-Za-z0-9][A-Za-z0-9:_.@-]{0,200}$/, 'the name of a unit', 'NAME');
const asked = {
  'dry-run': option(toggle, { group: 'Output', help: 'show what would be, and do nothing' }),
  yes: option(toggle, { group: 'Output', help: 'do not ask' }),
};

/** Commands to migrate to e2d from another etcd manager, and away from e2d. */
export const adoptCommands: readonly Command[] = [
  {
    words: ['adopt'],
    summary: 'take over the etcd that runs on this machine from whoever manages it',
    flags: {
      ...asked,
      manifest: option(file, {
        group: 'Node',
        help: 'the static pod by which the kubelet starts it, where e2d does not find that itself',
      }),
      ...nodeSelectionFlags,
      ...pick('name', 'host', 'client-addr', 'gossip-addr', 'gossip-label', 'bootstrap-addrs'),
      ...tls,
      ...pick('ca-key', 'gossip-key-file', 'etcd-bin-dir', 'etcd-cache-dir', 'etcd-version'),
      ...store,
    },
    examples: [
      { does: 'What is here, and what would be done', line: 'e2d adopt --dry-run' },
      { does: 'One machine after the other', line: 'e2d adopt' },
    ],
    load: () => import('./adopt.ts'),
  },
  {
    words: ['release'],
    summary: 'end e2d on this machine for good, and leave its etcd running',
    flags: {
      ...asked,
      unit: option(unitName, {
        group: 'Node',
        help: 'unit of systemd to write, which runs etcd from then on',
        default: 'etcd',
      }),
      manifest: option(file, {
        group: 'Node',
        help: 'static pod to put back, which "e2d adopt" has taken from the kubelet',
      }),
      'remove-keys': option(toggle, {
        group: 'Cluster',
        help: 'remove what e2d has written into etcd; for the last node of the cluster',
      }),
      ...nodeSelectionFlags,
      ...ownEtcd,
    },
    examples: [
      { does: 'One machine after the other', line: 'e2d release' },
      { does: 'The last one', line: 'e2d release --remove-keys' },
    ],
    load: () => import('../release/release.ts'),
  },
];
