import { text, toggle } from '../../config/kinds.ts';
import { option } from '../../config/option.ts';
import type { Command } from '../command.ts';
import { json } from '../common-flags.ts';
import { clusterFlags } from './cluster-flags.ts';

export const switchoverCommand: Command = {
  words: ['switchover'],
  summary: 'hand the leadership of etcd to another member, before work on the leader’s machine',
  flags: {
    to: option(
      { ...text, placeholder: 'NAME' },
      {
        group: 'Cluster',
        help: 'the member that is to lead',
        defaultNote: 'the healthy voter whose log is furthest',
      },
    ),
    'dry-run': option(toggle, {
      group: 'Output',
      help: 'tell who leads and who would, and do nothing',
    }),
    json,
    ...clusterFlags,
  },
  examples: [
    { does: 'Away from the machine that leads now', line: 'e2d switchover' },
    { does: 'To a certain member', line: 'e2d switchover --to n2' },
  ],
  load: () => import('./switchover.ts'),
};
