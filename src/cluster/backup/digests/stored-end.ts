import type { ChainPoint } from '../../../../machines/backup/change-log-segments.ts';
import { isBackupDamage } from '../../../../machines/backup/defects.ts';
import {
  type DigestRange,
  digestAt,
  lastRevisionOfRange,
  type Proof,
  type VerifiedPoint,
} from '../../../../machines/backup/digests.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import { largest } from '../../../../machines/plain-data.ts';
import type { StoredObject } from '../../../adapters/object-stores/object-store.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { buildChangeLog, type StoredChangeLog } from '../change-log/segments/change-log-layout.ts';
import { RunningHash } from '../change-log/segments/running-hash.ts';
import type { SegmentSource } from '../change-log/unpacked-size.ts';
import { proofOfSnapshot, readSegmentEnds, readVerifiedRecord } from './stored-proofs.ts';

/** Where a stored history ends, and what etcd must have in order to continue it. */
export interface StoredEnd {
  readonly point: ChainPoint;
  /** The whole running hash at `point`. */
  readonly hash: string;
  /** The changes after this point have no digest, so they are compared one by one. */
  readonly verified: VerifiedPoint;
  /** The ID of an etcd process whose history includes everything up to `point`. */
  readonly run: string | undefined;
  /** The snapshot's digests, if its database holds revisions after `point`. */
  readonly ahead?: DigestRange;
  /** The snapshot whose change log ends here. */
  readonly snapshot?: SnapshotRecord;
}

export async function readLogEnd(
  record: SnapshotRecord,
  log: StoredChangeLog,
  source: SegmentSource,
): Promise<StoredEnd> {
  const { start, key, end: point } = log;
  const { revision } = point;
  const ofSnapshot = proofOfSnapshot(record, source.keys);
  const last = log.segments.at(-1);
  const ends = last && (await readSegmentEnds(last, source));
  const hash = ends?.after ?? RunningHash.from(start, key).digest;
  const proof = (await recordedProofOf(log, source)) ?? (ends ? ends.proof : ofSnapshot);
  // An earlier release stored no digest, so only its last segment can be compared.
  const undigested = { revision: last ? last.first - 1 : revision, hash: ends?.before ?? hash };
  const verified = proof
    ? (proof.since ?? { revision, hash, digest: digestAt(proof, revision) })
    : { ...undigested, digest: null };
  const isAhead = ofSnapshot !== null && lastRevisionOfRange(ofSnapshot) > revision;
  const ahead = isAhead && { ahead: ofSnapshot };
  return { point, hash, verified, run: proof?.run, snapshot: record, ...ahead };
}

async function recordedProofOf(log: StoredChangeLog, source: SegmentSource): Promise<Proof | null> {
  const record = log.coverage.findLast(
    ({ kind, mark }) => kind === 'verified' && mark === log.end.mark,
  );
  return record ? readVerifiedRecord(log, record, source).catch(nullIfDamaged) : null;
}

/**
 * Reads the furthest end among a history's newest snapshot and its listed logs. Returns null if
 * there is no snapshot, or if that end is damaged or needs another key. The end may lie after a
 * gap, where no restore reaches. Its digest still shows what etcd must have (S38).
 */
export async function readHistoryEnd(
  newestFirst: readonly SnapshotRecord[],
  listed: ReadonlyMap<string, readonly StoredObject[]>,
  source: SegmentSource,
): Promise<StoredEnd | null> {
  const hasKey = ({ encryptionKeyId }: SnapshotRecord) =>
    encryptionKeyId === null || source.keys.some(({ id }) => id === encryptionKeyId);
  try {
    const logs = newestFirst
      .filter((record, index) => index === 0 || (listed.has(record.id) && hasKey(record)))
      .map((record) => ({
        record,
        log: buildChangeLog(record, listed.get(record.id) ?? [], source.keys),
      }));
    const reached = largest(logs.map(({ log }) => log.end.revision));
    const ends = logs.map(async ({ record, log }) => ({
      record,
      log: (log.last > reached && (await afterGap(log, source))) || log,
    }));
    const [furthest] = (await Promise.all(ends)).sort(
      (a, b) => b.log.end.revision - a.log.end.revision,
    );
    return furthest ? await readLogEnd(furthest.record, furthest.log, source) : null;
  } catch (error) {
    return nullIfDamaged(error);
  }
}

/** Returns the log as if it had only its last segment, or null unless that is its own, after a gap. */
async function afterGap(log: StoredChangeLog, source: SegmentSource) {
  const last = log.listed.find((segment) => segment.last === log.last);
  if (last === undefined || log.breaks.map(({ kind }) => kind).join() !== 'missing') return null;
  const ends = await readSegmentEnds(last, source).catch(nullIfDamaged);
  if (ends?.snapshot !== log.start.snapshotId) return null;
  return { ...log, segments: [last], end: { revision: last.last, mark: last.after } };
}

export function nullIfDamaged(error: unknown): null {
  if (error instanceof E2dError && isBackupDamage(error.code)) return null;
  throw error;
}
