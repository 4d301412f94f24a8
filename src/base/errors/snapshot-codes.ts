import { commandOption, machine } from '../../../machines/advice/wording.ts';
import type { CodeMeaning } from './code-meaning.ts';
import { say } from './say.ts';

/** The error codes about snapshots. */
export const snapshotCodes: Readonly<Record<string, CodeMeaning>> = {
  E2D_SNAPSHOT_CORRUPT: {
    exit: 1,
    sentence: 'The snapshot is truncated or corrupt.',
    remedy: 'Run "e2d snapshot list" and choose another snapshot.',
  },
  E2D_SNAPSHOT_DIGEST: {
    exit: 1,
    sentence: "The data does not match etcd's digest, or that digest was changed or removed.",
    remedy:
      'Restore the point that the message names, or export the data with "e2d snapshot get --skip-verification".',
  },
  E2D_SNAPSHOT_EMPTY: {
    exit: 1,
    sentence: 'The snapshot contains no database.',
    remedy: 'Run "e2d snapshot list" and choose another snapshot.',
  },
  E2D_SNAPSHOT_FORMAT: {
    exit: 2,
    sentence: 'The snapshot is inside an archive or another format that e2d cannot unpack.',
    remedy: 'Unpack it with the command in the message, and pass the result.',
  },
  E2D_SNAPSHOT_KEPT: {
    exit: 1,
    sentence:
      'The snapshot was not deleted. It is the newest or the newest restore-tested one of its ' +
      'lineage, or another tool created it.',
    remedy: 'Keep it, or pass --force if e2d created it.',
  },
  E2D_SNAPSHOT_KEY: {
    exit: 1,
    sentence: "The snapshot's encryption key is missing or unusable.",
    remedy: say`Pass its cluster's key with --ca-key or ${commandOption('snapshot-encryption-key-file')}.`,
  },
  E2D_SNAPSHOT_NEWER: {
    exit: 1,
    sentence: say`The snapshot is from a newer etcd version than the one on this ${machine}.`,
    remedy: "Use an etcd version at least as new as the snapshot's.",
  },
  E2D_SNAPSHOT_UNCONFIRMED: {
    exit: 1,
    sentence: 'A newer snapshot failed to restore, but only this node has seen the failure.',
    remedy: 'e2d retries automatically. Run "e2d restore ID" to restore the older snapshot anyway.',
  },
  E2D_SNAPSHOT_UNENCRYPTED: {
    exit: 2,
    sentence: 'A backup that should be encrypted is not, so it may be forged (rule S34).',
    remedy: 'Restore an encrypted backup, and check who can write to the backup store.',
  },
  E2D_SNAPSHOT_UNKNOWN: {
    exit: 2,
    sentence: 'The name matches no snapshot in the backup store, or more than one.',
    remedy: 'Run "e2d snapshot list" to list the snapshots.',
  },
};
