import type { CodeMeaning } from './code-meaning.ts';
import { say } from './say.ts';

/** The error codes about data: the data dir, and the tables of applications. */
export const dataCodes: Readonly<Record<string, CodeMeaning>> = {
  E2D_DATA_AGREES: {
    exit: 1,
    sentence: "The members' data differs, but the member to replace is not the wrong one.",
    remedy: 'Run "e2d etcd check", and follow the steps that it lists.',
  },
  E2D_DATA_AT_STAKE: {
    exit: 1,
    sentence: 'The restore would discard existing data, and no operator has confirmed that.',
    remedy: 'Recover the existing data, or confirm with --lineage that it can be discarded.',
  },
  E2D_DATA_CHANGED: {
    exit: 1,
    sentence: 'The data directory changed just before etcd was to start.',
    remedy: 'No action is needed. The node checks the directory again.',
  },
  E2D_DATA_DIR: {
    exit: 1,
    sentence: 'The data directory cannot be used.',
    remedy:
      'Give the user that runs e2d access to it. Do not switch to another directory, which ' +
      'would not have the data.',
  },
  E2D_DATA_IN_USE: {
    exit: 2,
    sentence: 'The database cannot be read from disk, because a running etcd has it open.',
    remedy: 'Run "e2d usage" without the path, or with --etcd-endpoints, to read a snapshot.',
  },
  E2D_DB_FAILED: {
    exit: 1,
    sentence: 'The e2db tables could not be read from etcd.',
    remedy: 'Nothing was changed. Fix the cause that the message names.',
  },
  E2D_DB_FILTER: {
    exit: 2,
    sentence: 'The row filter is invalid.',
    remedy: 'Use COLUMN=VALUE. Run "e2d db tables NAMESPACE" to list the columns.',
  },
  E2D_DB_TABLE: {
    exit: 2,
    sentence: 'The e2db table does not exist.',
    remedy: 'Run "e2d db tables" to list the tables.',
  },
  E2D_DEFRAG_HELD_UP: {
    exit: 1,
    sentence: 'Another operation is blocking the defragmentation.',
    remedy: 'Check "e2d status", then run the command again.',
  },
  E2D_MEMBERS_DIFFER: {
    exit: 1,
    sentence: 'A disputed history cannot be accepted while a member has other data.',
    remedy: 'Run "e2d etcd check", and follow the steps for the data that is correct.',
  },
  E2D_RESET_FAILED: {
    exit: 1,
    sentence: "A reset could not remove one of the node's files.",
    remedy: 'Make its directory writable for this user, then run the same command again.',
  },
  E2D_RESET_REFUSED: {
    exit: 1,
    sentence: 'A reset was refused: the node or its cluster is running, or the lineage is wrong.',
    remedy: say`Run "e2d node leave" and ${{ action: 'stop' }}, or ${{ action: 'stop', on: 'every member' }}.`,
  },
};
