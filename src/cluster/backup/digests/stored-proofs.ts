import type { Segment } from '../../../../machines/backup/change-log-segments.ts';
import type { CoverageRecord } from '../../../../machines/backup/coverage-records.ts';
import type { Proof } from '../../../../machines/backup/digests.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import { corruptError } from '../../../base/errors/format-errors.ts';
import {
  coverageRecordKey,
  keyOfSnapshot,
  type StoredChangeLog,
} from '../change-log/segments/change-log-layout.ts';
import { readOriginalOrCopy } from '../change-log/segments/merged-copies.ts';
import { endsOfSegment, type SegmentEnds } from '../change-log/segments/read-segment.ts';
import type { SegmentSource } from '../change-log/unpacked-size.ts';
import type { SnapshotKey } from '../formats/snapshot-key.ts';
import { openProof } from './sealed-proof.ts';

const maxRecordBytes = 64 * 2 ** 20;
/** This many digests fit into `maxRecordBytes`, also when they are encrypted. */
export const maxRecordDigests = 3_000_000;

type Log = Pick<StoredChangeLog, 'start' | 'key'>;

/** Returns null for a snapshot of an earlier release. Throws if the proof cannot be opened. */
export function proofOfSnapshot(
  { id, digests, encryptionKeyId }: Pick<SnapshotRecord, 'id' | 'digests' | 'encryptionKeyId'>,
  keys: readonly SnapshotKey[],
): Proof | null {
  if (digests === undefined) return null;
  return openProof(digests, id, keyOfSnapshot({ id, encryptionKeyId }, keys));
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
