import { digestAt } from '../../../../machines/backup/digests.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import type { SegmentSource } from '../change-log/unpacked-size.ts';
import { digestsIn, findDigest } from '../digests/compare-history.ts';
import type { KeyDigests } from '../digests/key-digests.ts';
import { nullIfDamaged, type StoredEnd } from '../digests/stored-end.ts';
import { proofOfSnapshot } from '../digests/stored-proofs.ts';

const digestBits = 96;

interface StoredPast {
  readonly end: StoredEnd;
  /** The snapshots of the history that ends there, newest first. */
  readonly history: readonly SnapshotRecord[];
  /** The earlier ones of its series. A lineage that contradicts the one before leaves it. */
  readonly series: readonly SnapshotRecord[];
  /** The cluster's snapshots in all histories. */
  readonly all: readonly SnapshotRecord[];
}

/**
 * S38: tells whether etcd, which contradicts the backup, has made other changes than those stored.
 * A digest is a sum, so the same changes leave the difference between two digests as it is.
 */
export async function hasOtherChanges(
  keys: KeyDigests,
  { end, history, series, all }: StoredPast,
  source: SegmentSource,
): Promise<boolean> {
  const stored = digestsIn(end);
  for (const record of all.filter(({ revision }) => keys.at(revision) !== null)) {
    const { revision } = record;
    const digest = digestOfSnapshot(record, source);
    const isOfHistory = history.includes(record) || series.includes(record);
    if (isOfHistory || digest === keys.at(revision)) stored.push({ revision, digest });
  }
  const oldest = await findDigest(history, keys.first, source).catch(nullIfDamaged);
  const differences = [...stored, { revision: keys.first, digest: oldest }].flatMap(
    ({ revision, digest }) => {
      const own = keys.at(revision);
      return own && digest ? BigInt.asUintN(digestBits, numberOf(own) - numberOf(digest)) : [];
    },
  );
  return new Set(differences).size > 1;
}

function digestOfSnapshot(record: SnapshotRecord, { keys }: SegmentSource): string | null {
  try {
    const proof = proofOfSnapshot(record, keys);
    return proof && digestAt(proof, record.revision);
  } catch (error) {
    return nullIfDamaged(error);
  }
}

function numberOf(digest: string): bigint {
  return BigInt(`0x${Buffer.from(digest, 'base64').reverse().toString('hex')}`);
}
