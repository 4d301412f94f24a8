import { toggle } from '../../config/kinds.ts';
import { option } from '../../config/option.ts';
import type { Command } from '../command.ts';
import { json } from '../common-flags.ts';
import { clusterFlags } from './cluster-flags.ts';

export const defragCommand: Command = {
  words: ['defrag'],
  summary: 'give what is free in the databases back to the disks, one member after the other',
  flags: {
    'dry-run': option(toggle, {
      group: 'Output',
      help: 'run the checks, and show how much each member frees and how long it stalls',
    }),
    yes: option(toggle, { group: 'Output', help: 'do not ask' }),
    json,
    ...clusterFlags,
  },
  examples: [
    { does: 'What there is to gain, and what it costs', line: 'e2d defrag --dry-run' },
    { does: 'Every member that has much free, the leader last', line: 'e2d defrag' },
    { does: 'One member, whatever is free', line: 'e2d defrag n2' },
  ],
  argument: { name: 'NAME', many: true, optional: true },
  load: () => import('./defrag.ts'),
};
