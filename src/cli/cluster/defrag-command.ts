import { toggle } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';
import type { Command } from '../command.ts';
import { json } from '../common-flags.ts';
import { clusterFlags } from './cluster-flags.ts';

export const defragCommand: Command = {
  words: ['defrag'],
  summary: 'defragment the members one at a time to reclaim disk space',
  flags: {
    'dry-run': option(toggle, {
      help: 'run the checks, and estimate the space freed and the stall for each member',
    }),
    yes: option(toggle, { help: 'skip the confirmation' }),
    json,
    ...clusterFlags,
  },
  examples: [
    { does: 'Estimate the space freed and the stall', line: 'e2d defrag --dry-run' },
    { does: 'Defragment all fragmented members, the leader last', line: 'e2d defrag' },
    { does: 'Defragment one member, however little it frees', line: 'e2d defrag n2' },
  ],
  argument: { name: 'NAME', many: true, optional: true },
  load: () => import('./defrag.ts'),
};
