import { choice, integer, matching } from '../../config/kinds.ts';
import { option } from '../../config/option.ts';
import { remoteFlags } from '../client/remote-node.ts';
import type { Argument, Command } from '../command.ts';
import { json, nodeSelectionFlags, ownEtcd } from '../common-flags.ts';

const reach = { ...ownEtcd, ...nodeSelectionFlags, ...remoteFlags };
const oneTable: Argument = { name: 'NAMESPACE TABLE', count: 2 };
const column = matching(/^[A-Za-z][\w-]*$/, 'the name of a column', 'COLUMN');

const which = {
  where: option(
    matching(/^[A-Za-z][\w-]*(=|<=?|>=?)/, 'COLUMN=VALUE, or with <, <=, > or >=', 'COLUMN=VALUE'),
    { group: 'Output', help: 'only rows with that value; may be repeated, and all must hold' },
  ),
  'order-by': option(column, {
    group: 'Output',
    help: 'sort by this column',
    defaultNote: 'as the index has them',
  }),
  direction: option(choice('ascending', 'descending'), {
    group: 'Output',
    help: 'which way to sort',
    default: 'ascending',
  }),
};

/** The `e2d db` subcommands, which inspect the tables of applications that use e2db. */
export const dbCommands: readonly Command[] = [
  {
    words: ['db', 'tables'],
    summary: 'list the tables that applications keep in etcd with e2db',
    flags: { ...reach, json },
    argument: { name: 'NAMESPACE', optional: true },
    examples: [
      { does: 'Of all applications', line: 'e2d db tables' },
      { does: 'Of one, for a program', line: 'e2d db tables shop --json' },
    ],
    load: () => import('./tables.ts'),
  },
  {
    words: ['db', 'rows'],
    summary: 'show rows of a table; encrypted values are shown as such',
    flags: {
      ...which,
      limit: option(integer(1, 1_000_000), {
        group: 'Output',
        help: 'how many rows to show',
        default: '20',
      }),
      ...reach,
      json,
    },
    argument: oneTable,
    examples: [
      { does: 'The first twenty', line: 'e2d db rows shop people' },
      {
        does: 'The oldest of a team',
        line: 'e2d db rows shop people --where team=core --order-by age --direction descending --limit 1',
      },
    ],
    load: () => import('./rows.ts'),
  },
  {
    words: ['db', 'explain'],
    summary: 'say which index of a table such a query reads, and what it does without one',
    flags: { ...which, ...reach },
    argument: oneTable,
    examples: [
      { does: 'Is there an index?', line: 'e2d db explain shop people --where team=core' },
    ],
    load: () => import('./explain.ts'),
  },
  {
    words: ['db', 'export'],
    summary: 'write all rows of a table, one line of JSON for each',
    flags: { ...which, ...reach },
    argument: oneTable,
    examples: [{ does: 'Into a file', line: 'e2d db export shop people > people.jsonl' }],
    load: () => import('./export.ts'),
  },
];
