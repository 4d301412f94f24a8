import type { SnapshotRecord } from '../../machines/backup/snapshot-record.ts';
import type { SaveSnapshotOptions } from '../../src/cluster/backup/snapshots/save-snapshot.ts';
import { chunksOf, databaseOf, withTrailer } from '../unit/cluster/backup/formats/samples.ts';

/** Returns the options to save a tiny snapshot like this record, without etcd. */
export function smallSnapshotLike(record: SnapshotRecord) {
  const content = withTrailer(databaseOf(4));
  return {
    source: {
      status: async () => ({
        ...record,
        raftAppliedIndex: record.raftIndex,
        version: record.etcdVersion,
      }),
      members: async () => record.members,
      stream: async () => ({ totalBytes: content.length, chunks: chunksOf(content) }),
      isSilent: async () => false,
    },
    describe: record,
    past: { newest: null, isInDoubt: false },
    signal: new AbortController().signal,
    wallTime: () => new Date(record.takenAt),
  } satisfies Partial<SaveSnapshotOptions>;
}
