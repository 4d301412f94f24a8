import { toggle } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';
import type { Command } from '../command.ts';
import { clusterFlags } from './cluster-flags.ts';

export const restartCommand: Command = {
  words: ['restart'],
  summary: 'restart etcd on one member, or on all members one at a time',
  flags: {
    all: option(toggle, { help: 'restart all members, the leader last' }),
    'dry-run': option(toggle, { help: 'run the preflight checks and change nothing' }),
    yes: option(toggle, { help: 'skip the confirmation, even if the restart interrupts writes' }),
    wait: option(toggle, { help: 'show progress and wait until all restarts are complete' }),
    ...clusterFlags,
  },
  examples: [
    { does: 'Restart the local etcd', line: 'e2d restart --wait' },
    { does: 'Do a rolling restart of the cluster', line: 'e2d restart --all --wait' },
  ],
  argument: { name: 'NAME', optional: true },
  load: () => import('./restart.ts'),
};
