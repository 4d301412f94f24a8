import { text, toggle } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';
import type { Command } from '../command.ts';
import { json } from '../common-flags.ts';
import { clusterFlags } from './cluster-flags.ts';

export const switchoverCommand: Command = {
  words: ['switchover'],
  summary: 'transfer etcd leadership to another member',
  flags: {
    to: option(
      { ...text, placeholder: 'NAME' },
      { help: 'member to make the leader', defaultNote: 'the most up-to-date healthy voter' },
    ),
    'dry-run': option(toggle, {
      help: 'show the current and the proposed leader, and change nothing',
    }),
    json,
    ...clusterFlags,
  },
  examples: [
    { does: 'Move leadership away before maintenance on the leader', line: 'e2d switchover' },
    { does: 'Make n2 the leader', line: 'e2d switchover --to n2' },
  ],
  load: () => import('./switchover.ts'),
};
