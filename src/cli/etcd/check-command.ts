import { clusterFlags } from '../cluster/cluster-flags.ts';
import type { Command } from '../command.ts';
import { json } from '../common-flags.ts';

export const checkCommand: Command = {
  words: ['etcd', 'check'],
  summary: 'say what is known against the etcd that runs, and compare the members’ data',
  flags: { json, ...clusterFlags },
  examples: [
    { does: 'Exits with 1 where something is wrong', line: 'e2d etcd check' },
    { does: 'For a program, with all sources', line: 'e2d etcd check --json' },
  ],
  load: () => import('./check.ts'),
};
