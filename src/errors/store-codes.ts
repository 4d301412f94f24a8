import type { CodeMeaning } from './code-meaning.ts';

/** The error codes about the backup store. */
export const storeCodes = {
  E2D_STORE_DENIED: {
    exit: 1,
    sentence: 'The snapshot store denies access.',
    remedy: 'Give e2d credentials, or ownership, that allow listing, reading and writing there.',
  },
  E2D_STORE_EXISTS: {
    exit: 1,
    sentence: 'An object is in the snapshot store already, and is not written over.',
    remedy: 'Another e2d has written it; nothing needs to be done.',
  },
  E2D_STORE_FAILED: {
    exit: 1,
    sentence: 'The snapshot store failed.',
    remedy: 'Look at the service or the disk of the store; e2d goes on trying.',
  },
  E2D_STORE_FULL: {
    exit: 1,
    sentence: 'The snapshot store has no space left.',
    remedy: 'Make space, or let fewer snapshots be kept.',
  },
  E2D_STORE_LOCKED: {
    exit: 1,
    sentence: 'The service keeps an object until its lock ends.',
    remedy: 'Nothing needs to be done: it is removed later.',
  },
  E2D_STORE_MISSING: {
    exit: 1,
    sentence: 'The bucket, folder or object is not there.',
    remedy: 'Correct --snapshot-backup-url, or make what it names.',
  },
  E2D_STORE_STRANGE: {
    exit: 1,
    sentence:
      'What is seen in the place of the snapshot store is not the store that was used there.',
    remedy: 'Mount its disk or share, or say that it is gone, as the message tells.',
  },
  E2D_STORE_UNREACHABLE: {
    exit: 1,
    sentence: 'The snapshot store does not answer.',
    remedy: 'Check the address and the network; e2d goes on trying.',
  },
} satisfies Record<string, CodeMeaning>;
