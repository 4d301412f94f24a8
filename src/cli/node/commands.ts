import { toggle } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';
import { clusterFlags } from '../cluster/cluster-flags.ts';
import type { Command } from '../command.ts';

const member = {
  name: 'NAME',
  help: 'member name; defaults to the local member',
  optional: true,
} as const;

const planFlags = {
  'dry-run': option(toggle, { help: 'show the plan and change nothing' }),
  wait: option(toggle, { help: 'wait until the member has left' }),
  yes: option(toggle, { help: 'skip the confirmation' }),
};

/** The `e2d node` subcommands, in help order. */
export const nodeCommands: readonly Command[] = [
  {
    words: ['node', 'leave'],
    summary: 'remove a member permanently; a standby node takes its place',
    flags: { ...planFlags, ...clusterFlags },
    examples: [
      {
        does: 'Remove a member before you decommission its machine',
        line: 'e2d node leave n2 --yes --wait',
      },
      { does: 'Remove the local member', line: 'e2d node leave' },
    ],
    argument: member,
    load: () => import('./leave.ts'),
  },
  {
    words: ['node', 'replace'],
    summary: 'remove a member, and let its node or another node join as a new member',
    flags: {
      ...planFlags,
      'despite-majority': option(toggle, {
        help:
          "if the members' data is inconsistent, allow replacing a member that agrees with the " +
          'majority',
      }),
      ...clusterFlags,
    },
    examples: [
      { does: 'Replace a member whose data may be corrupt', line: 'e2d node replace n2 --wait' },
    ],
    argument: member,
    load: () => import('./replace.ts'),
  },
  {
    words: ['node', 'return'],
    summary: 'cancel "e2d node leave", so that the node stays or rejoins',
    flags: { ...clusterFlags },
    examples: [{ does: 'Run on any node', line: 'e2d node return n2' }],
    argument: member,
    load: () => import('./return.ts'),
  },
];
