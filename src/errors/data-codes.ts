import type { CodeMeaning } from './code-meaning.ts';

/** The error codes about data: the data dir, and the tables of applications. */
export const dataCodes: Readonly<Record<string, CodeMeaning>> = {
  E2D_DATA_AGREES: {
    exit: 1,
    sentence:
      'The data of the members differs, and the one that is to be replaced has that of most.',
    remedy: 'Replace the member that differs: "e2d etcd check" names it.',
  },
  E2D_DATA_AT_STAKE: {
    exit: 1,
    sentence: 'There is data that a restore would leave behind, and nobody gave it up.',
    remedy: 'Data outranks a snapshot: look after it, or give up its lineage by name.',
  },
  E2D_DATA_CHANGED: {
    exit: 1,
    sentence: 'The data dir changed between the decision to start etcd and its start.',
    remedy: 'Nothing: the node looks at it anew, and decides again.',
  },
  E2D_DATA_DIR: {
    exit: 1,
    sentence: 'The data dir cannot be used.',
    remedy: 'Let the user that e2d runs as have that very directory: another one would be empty.',
  },
  E2D_DB_FAILED: {
    exit: 1,
    sentence: 'The tables of an application could not be read from etcd.',
    remedy: 'The sentence says what was in the way; nothing was changed.',
  },
  E2D_DB_FILTER: {
    exit: 2,
    sentence: 'The rows that are asked for cannot be looked for like that.',
    remedy: 'Write COLUMN=VALUE; "e2d db tables NAMESPACE" lists the columns.',
  },
  E2D_DB_TABLE: {
    exit: 2,
    sentence: 'No application keeps such a table in etcd.',
    remedy: '"e2d db tables" lists those that there are.',
  },
  E2D_DEFRAG_HELD_UP: {
    exit: 1,
    sentence: 'A defragmentation has not begun, or does not go on: something else comes first.',
    remedy: 'Look at "e2d status", and run it again.',
  },
  E2D_RESET_FAILED: {
    exit: 1,
    sentence: 'A reset could not remove one of the files of the node.',
    remedy: 'Make its directory writable for this user, then run the same command again.',
  },
  E2D_RESET_REFUSED: {
    exit: 1,
    sentence: 'A reset was refused: the node or its cluster is running, or the lineage is wrong.',
    remedy: 'Run "e2d node leave" and stop e2d on this node, or stop e2d on every member.',
  },
};
