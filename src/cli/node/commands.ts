import { toggle } from '../../config/kinds.ts';
import { option } from '../../config/option.ts';
import { clusterFlags } from '../cluster/cluster-flags.ts';
import type { Command } from '../command.ts';

const member = {
  name: 'NAME',
  help: 'a member; the one of this machine unless given',
  optional: true,
} as const;

const asked = {
  'dry-run': option(toggle, { group: 'Output', help: 'show what would be, and do nothing' }),
  wait: option(toggle, { group: 'Output', help: 'wait until it has left' }),
  yes: option(toggle, { group: 'Output', help: 'do not ask' }),
};

/** The `e2d node` subcommands, in help order. */
export const nodeCommands: readonly Command[] = [
  {
    words: ['node', 'leave'],
    summary: 'have a member leave the cluster for good; a node that stands by takes its place',
    flags: { ...asked, ...clusterFlags },
    examples: [
      { does: 'Before a machine is given back', line: 'e2d node leave n2 --yes --wait' },
      { does: 'The node of this machine', line: 'e2d node leave' },
    ],
    argument: member,
    load: () => import('./leave.ts'),
  },
  {
    words: ['node', 'replace'],
    summary: 'have a member leave, and its node or another one join as a new member',
    flags: {
      ...asked,
      'despite-majority': option(toggle, {
        group: 'Cluster',
        help: 'while the members’ data differs: also a member that has the same data as most',
      }),
      ...clusterFlags,
    },
    examples: [{ does: 'A member whose data is in doubt', line: 'e2d node replace n2 --wait' }],
    argument: member,
    load: () => import('./replace.ts'),
  },
  {
    words: ['node', 'return'],
    summary: 'let a node that was told to leave stay, or join again',
    flags: { ...clusterFlags },
    examples: [{ does: 'On any node', line: 'e2d node return n2' }],
    argument: member,
    load: () => import('./return.ts'),
  },
];
