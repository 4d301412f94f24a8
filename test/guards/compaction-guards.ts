import type { Guard } from './guard.ts';

const caughtBy = (test: string) => ({
  file: 'test/unit/cluster/backup/change-log/segments/compaction.heavy.test.ts',
  test,
});
const conflictTest = caughtBy('S1: is still refused if two nodes stored conflicting changes');

/** Guards that keep merged segments and indexes from changing what a backup returns. */
export const compactionGuards: readonly Guard[] = [
  {
    id: 'S26-copy-is-verified',
    rule: 'S26',
    guard: 'a copy in a merged object is used only if it ends at the hash in the segment name',
    prevents: 'A restore replays the changes of another history.',
    file: 'src/cluster/backup/change-log/segments/merged-reader.ts',
    find: 'hash.isAtEndOf(segment) ?',
    without: 'true ?',
    caughtBy: caughtBy('that holds a valid segment of another history'),
  },
  {
    id: 'S26-unindexed-is-read',
    rule: 'S26',
    guard: 'a lookup reads the segments whose keys are not in the index',
    prevents: 'An old value of a key is returned as the latest.',
    file: 'src/cluster/backup/change-log/segments/key-index.ts',
    find: '(isIndexed ? [[name,',
    without: '(true ? [[name,',
    caughtBy: caughtBy('reads the segments whose keys do not fit into an index'),
  },
  {
    id: 'S26-known-keys-are-complete',
    rule: 'S26',
    guard: 'a segment is indexed from memory only if all its keys are known',
    prevents: 'An old value of a key is returned as the latest.',
    file: 'src/cluster/backup/change-log/segments/segment-keys.ts',
    find: 'if (this.#remainingBytes < 0) this.#keys = null;',
    without: 'if (this.#remainingBytes < 0) this.#keys[kind].delete(name);',
    caughtBy: {
      file: 'test/unit/cluster/backup/change-log/segments/segment-writer.test.ts',
      test: 'large segments are read for their index only if their keys are unknown',
    },
  },
  {
    id: 'S1-copy-is-compared',
    rule: 'S1',
    guard: 'a copy in a merged object is compared with the segments of other nodes',
    prevents: 'One of two conflicting histories is restored without a warning.',
    file: 'src/cluster/backup/change-log/segments/merged-reader.ts',
    find: 'if (!agrees(hash)) return null;',
    without: '',
    caughtBy: conflictTest,
  },
  {
    id: 'S1-lookup-compares',
    rule: 'S1',
    guard: "a lookup does not skip a segment in which another node's segment ends",
    prevents: 'A key is read from a change log that a restore would refuse.',
    file: 'src/cluster/backup/change-log/segments/merged-reader.ts',
    find: 'revision >= segment.first && revision < segment.last',
    without: 'false',
    caughtBy: conflictTest,
  },
  {
    id: 'S26-deleted-end',
    rule: 'S26',
    guard: 'a merged object shows that the last segments were deleted',
    prevents: 'A restore silently stops before the last stored writes.',
    file: 'src/cluster/backup/change-log/segments/merged-copies.ts',
    find: '!ends.has(last) ||',
    without: '',
    caughtBy: caughtBy('is read from its copy: at the end'),
  },
  {
    id: 'S1-deleted-unreachable',
    rule: 'S1',
    guard: 'an unreachable merged object does not count as empty',
    prevents: 'An outage makes a restore stop before the last stored writes.',
    file: 'src/cluster/backup/change-log/segments/merged-copies.ts',
    find: 'if (isMissingError(error)) return [];',
    without: 'if (error) return [];',
    caughtBy: caughtBy('because its copy is unreachable'),
  },
];
