import { toggle } from '../../config/kinds.ts';
import { option } from '../../config/option.ts';
import type { Command } from '../command.ts';
import { clusterFlags } from './cluster-flags.ts';

export const restartCommand: Command = {
  words: ['restart'],
  summary: 'restart etcd on one member, or on all of them, one after the other',
  flags: {
    all: option(toggle, { group: 'Cluster', help: 'all members, the leader last' }),
    'dry-run': option(toggle, {
      group: 'Output',
      help: 'run the preflight checks, and change nothing',
    }),
    yes: option(toggle, { group: 'Output', help: 'do not ask, though nothing can be written' }),
    wait: option(toggle, { group: 'Output', help: 'show each one, until all are done' }),
    ...clusterFlags,
  },
  examples: [
    { does: 'The etcd of this machine', line: 'e2d restart --wait' },
    { does: 'Every etcd of the cluster', line: 'e2d restart --all --wait' },
  ],
  argument: { name: 'NAME', optional: true },
  load: () => import('./restart.ts'),
};
