import type { Guard } from './guard.ts';

const directory = 'cluster/backup/digests';
const scanTest = `test/unit/${directory}/scan-database.heavy.test.ts`;

/** Guards for computing digests. */
export const keyDigestGuards: readonly Guard[] = [
  {
    id: 'S35-digest-gap',
    rule: 'S35',
    guard: 'a digest is updated only with consecutive revisions',
    prevents: 'A change log with a gap gets digests that confirm it.',
    file: `src/${directory}/key-digests.ts`,
    find: 'if (events.getWide(at) > this.#revision + 1) break;',
    without: '',
    caughtBy: {
      file: `test/unit/${directory}/key-digests.test.ts`,
      test: 'changes after a gap give no digest',
    },
  },
  {
    id: 'S35-digest-compaction',
    rule: 'S35',
    guard: 'a scan gives no digests from before a scheduled compaction',
    prevents: 'A digest describes keys that etcd never held together.',
    file: `src/${directory}/scan-database.ts`,
    find: "pages.find(meta, 'scheduledCompactRev')",
    without: '0',
    caughtBy: { file: scanTest, test: 'an unfinished compaction ends the history' },
  },
];
