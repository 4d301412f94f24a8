import { commandOption } from '../../../machines/advice/wording.ts';
import type { CodeMeaning } from './code-meaning.ts';
import { say } from './say.ts';

/** The error codes about the backup store. */
export const storeCodes = {
  E2D_STORE_ARCHIVED: {
    exit: 1,
    sentence: 'The object is in an archive tier, such as S3 Glacier, and cannot be read.',
    remedy: 'Restore it from the archive, and exclude the backup store from archiving rules.',
  },
  E2D_STORE_DENIED: {
    exit: 1,
    sentence: 'The backup store denied access.',
    remedy: say`${{ action: 'grant-store-access' }}.`,
  },
  E2D_STORE_EXISTS: {
    exit: 1,
    sentence: 'The object already exists in the backup store, and was not overwritten.',
    remedy: 'No action is needed. Another e2d wrote it.',
  },
  E2D_READ_POSTPONED: {
    exit: 1,
    sentence: "e2d stopped reading etcd's database, so that etcd keeps accepting writes.",
    remedy: "Try again later. If it repeats, add scratch space or raise etcd's quota.",
  },
  E2D_STORE_FAILED: {
    exit: 1,
    sentence: 'A request to the backup store failed.',
    remedy: 'Check the storage service or disk. e2d keeps retrying.',
  },
  E2D_STORE_FULL: {
    exit: 1,
    sentence: 'The backup store is full.',
    remedy: 'Free space, or keep fewer snapshots.',
  },
  E2D_STORE_LOCKED: {
    exit: 1,
    sentence: 'An object lock prevents deleting the object.',
    remedy: 'No action is needed. It is deleted after the lock expires.',
  },
  E2D_STORE_MISSING: {
    exit: 1,
    sentence: 'The bucket, directory or object does not exist.',
    remedy: say`Correct ${commandOption('snapshot-backup-url')}, or create the bucket or directory.`,
  },
  E2D_STORE_STRANGE: {
    exit: 1,
    sentence: "The backup store's location does not contain the store that was there before.",
    remedy:
      'Mount its disk or share. If the store is permanently lost, follow the steps in the message.',
  },
  E2D_STORE_UNREACHABLE: {
    exit: 1,
    sentence: 'The backup store is unreachable.',
    remedy: 'Check the address and the network. e2d keeps retrying.',
  },
} satisfies Record<string, CodeMeaning>;
