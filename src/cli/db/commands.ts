import { choice, integer, matching } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';
import { clusterFlags } from '../cluster/cluster-flags.ts';
import type { Argument, Command } from '../command.ts';
import { json } from '../common-flags.ts';

const oneTable: Argument = { name: 'NAMESPACE TABLE', count: 2 };
const column = matching(/^[A-Za-z][\w-]*$/, 'a column name', 'COLUMN');

const queryFlags = {
  where: option(
    matching(/^[A-Za-z][\w-]*(=|<=?|>=?)/, 'COLUMN=VALUE, or with <, <=, > or >=', 'COLUMN=VALUE'),
    { help: 'filter rows by a column value; can be repeated, and all filters must match' },
  ),
  'order-by': option(column, { help: 'sort by this column', defaultNote: 'index order' }),
  direction: option(choice('ascending', 'descending'), {
    help: 'sort direction',
    default: 'ascending',
  }),
};

/** The `e2d db` subcommands, which inspect the tables of applications that use e2db. */
export const dbCommands: readonly Command[] = [
  {
    words: ['db', 'tables'],
    summary: 'list the e2db tables in etcd',
    flags: { ...clusterFlags, json },
    argument: { name: 'NAMESPACE', optional: true },
    examples: [
      { does: 'List the tables of all namespaces', line: 'e2d db tables' },
      { does: 'List one namespace as JSON', line: 'e2d db tables shop --json' },
    ],
    onlyReads: 'any-cluster',
    load: () => import('./tables.ts'),
  },
  {
    words: ['db', 'rows'],
    printsData: true,
    summary: 'show the rows of a table, without decrypting encrypted values',
    flags: {
      ...queryFlags,
      limit: option(integer(1, 1_000_000), {
        help: 'maximum number of rows to show',
        default: '20',
      }),
      ...clusterFlags,
      json,
    },
    argument: oneTable,
    examples: [
      { does: 'Show the first 20 rows', line: 'e2d db rows shop people' },
      {
        does: 'Show the oldest member of a team',
        line: 'e2d db rows shop people --where team=core --order-by age --direction descending --limit 1',
      },
    ],
    onlyReads: 'any-cluster',
    load: () => import('./rows.ts'),
  },
  {
    words: ['db', 'explain'],
    printsData: true,
    summary: 'show the query plan: which index a query uses, if any',
    flags: { ...queryFlags, ...clusterFlags },
    argument: oneTable,
    examples: [
      {
        does: 'Check whether a query uses an index',
        line: 'e2d db explain shop people --where team=core',
      },
    ],
    onlyReads: 'any-cluster',
    load: () => import('./explain.ts'),
  },
  {
    words: ['db', 'export'],
    printsData: true,
    summary: 'export the rows of a table as JSON Lines',
    flags: { ...queryFlags, ...clusterFlags },
    argument: oneTable,
    examples: [
      { does: 'Export a table to a file', line: 'e2d db export shop people > people.jsonl' },
    ],
    onlyReads: 'any-cluster',
    load: () => import('./export.ts'),
  },
];
