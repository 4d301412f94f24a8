import type { JoinedChain, Segment } from '../../../../machines/backup/change-log-segments.ts';
import type { CoverageRecord } from '../../../../machines/backup/coverage-records.ts';
import { digestAt, type Proof } from '../../../../machines/backup/digests.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import { corruptError, snapshotKeyError } from '../../../base/errors/format-errors.ts';
import {
  coverageRecordKey,
  type StoredChangeLog,
} from '../change-log/segments/change-log-layout.ts';
import { readOriginalOrCopy } from '../change-log/segments/merged-copies.ts';
import { endsOfSegment, type SegmentEnds } from '../change-log/segments/read-segment.ts';
import type { SegmentSource } from '../change-log/unpacked-size.ts';
import type { SnapshotKey } from '../formats/snapshot-key.ts';
import { openProof } from './sealed-proof.ts';

/** Enough for three million revisions, which is more than a change log has. */
const maxRecordBytes = 64 * 2 ** 20;

type Log = Pick<StoredChangeLog, 'start' | 'key' | 'coverage'>;

/** Returns null for a snapshot of an earlier release. Throws if the proof cannot be opened. */
export function proofOfSnapshot(
  { id, digests, encryptionKeyId }: Pick<SnapshotRecord, 'id' | 'digests' | 'encryptionKeyId'>,
  keys: readonly SnapshotKey[],
): Proof | null {
  if (digests === undefined) return null;
  const key = keys.find((candidate) => candidate.id === encryptionKeyId) ?? null;
  if (key !== null || encryptionKeyId === null) return openProof(digests, id, key);
  throw snapshotKeyError(
    `Snapshot ${id} is encrypted with key ${encryptionKeyId}, which was not provided.`,
  );
}

/** Downloads a segment for its header and footer. */
export async function readSegmentEnds(
  segment: Segment,
  { objects, keys, signal }: SegmentSource,
): Promise<SegmentEnds> {
  return endsOfSegment(
    segment,
    await readOriginalOrCopy(segment.key, { objects, keys, signal }),
    keys,
  );
}

export async function readVerifiedRecord(
  { start, key }: Log,
  record: CoverageRecord,
  { objects, signal }: SegmentSource,
): Promise<Proof> {
  const name = coverageRecordKey(start, record);
  let sealed = '';
  for await (const chunk of await objects.read(name, { signal })) {
    sealed += Buffer.from(chunk).toString('latin1');
    if (sealed.length > maxRecordBytes) throw corruptError(`${name} is too large`);
  }
  return openProof(sealed, name, key);
}

/** Returns etcd's digest at a revision in a chain's segments, or null if none is stored. */
export async function storedDigestAt(
  log: Log,
  { segments }: Pick<JoinedChain, 'segments'>,
  revision: number,
  source: SegmentSource,
): Promise<string | null> {
  const later = segments.filter(({ last }) => last >= revision);
  const [segment] = later;
  if (segment === undefined || segment.first > revision) return null;
  const { proof } = await readSegmentEnds(segment, source);
  if (proof === undefined) return null;
  const digest = digestAt(proof, revision);
  if (digest !== null) return digest;
  const marks = new Map(later.map(({ last, after }) => [last, after]));
  for (const record of log.coverage) {
    if (record.kind !== 'verified' || marks.get(record.revision) !== record.mark) continue;
    const added = digestAt(await readVerifiedRecord(log, record, source), revision);
    if (added !== null) return added;
  }
  return null;
}
