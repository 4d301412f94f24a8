import { clusterFlags } from '../cluster/cluster-flags.ts';
import type { Command } from '../command.ts';
import { json } from '../common-flags.ts';

export const checkCommand: Command = {
  words: ['etcd', 'check'],
  summary: "check the etcd version for known issues, and the members' data for consistency",
  flags: { json, ...clusterFlags },
  examples: [
    {
      does: 'Exit with 1 on a problem. Each member in turn pauses writes to hash its data',
      line: 'e2d etcd check',
    },
    { does: 'Print JSON, including all sources', line: 'e2d etcd check --json' },
  ],
  onlyReads: 'own-cluster',
  load: () => import('./check.ts'),
};
