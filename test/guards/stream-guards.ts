import type { Guard } from './guard.ts';

const file = 'src/cluster/backup/snapshots/stall-guard.ts';
const tests = 'test/unit/cluster/backup';
const quotaTest = {
  file: `${tests}/snapshots/stall-guard.test.ts`,
  test: 'a read ends only before the quota',
};

export const streamGuards: readonly Guard[] = [
  {
    id: 'S19-read-quota',
    rule: 'S19',
    guard: 'a read of the database ends before etcd reaches its quota',
    prevents: 'A slow backup makes etcd reject all writes.',
    file,
    find: '!forecast.mustEndAt(sample)',
    without: 'true',
    caughtBy: quotaTest,
  },
  {
    id: 'S19-read-full',
    rule: 'S19',
    guard: 'a full database is read to its end',
    prevents: 'A full database gets no snapshot before its repair.',
    file,
    find: 'await source.isFull?.({ signal })',
    without: 'false',
    caughtBy: quotaTest,
  },
  {
    id: 'S19-read-defragmentation',
    rule: 'S19',
    guard: 'a read of the database gives way to a defragmentation',
    prevents: 'etcd serves nothing until e2d has read its digests.',
    file,
    find: 'await source.isDefragmenting?.({ signal })',
    without: 'false',
    caughtBy: {
      file: `${tests}/digests/digest-reader.test.ts`,
      test: 'gives way to a defragmentation',
    },
  },
  {
    id: 'S19-spool-reserve',
    rule: 'S19',
    guard: 'a snapshot is buffered only in space that etcd does not need',
    prevents: "A slow backup store fills etcd's disk.",
    file: 'src/cluster/backup/snapshots/spool-files.ts',
    find: '(await this.#spareBytes(1)) < 2 * fileBytes',
    without: 'false',
    caughtBy: {
      file: `${tests}/snapshots/snapshot-spool.heavy.test.ts`,
      test: 'leaves the space that etcd needs',
    },
  },
];
