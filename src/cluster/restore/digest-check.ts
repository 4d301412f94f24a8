import { digestAt } from '../../../machines/backup/digests.ts';
import type { RestorePlan } from '../../../machines/backup/planner/types.ts';
import { isEnvironmentError } from '../../base/errors/environment-error.ts';
import { DigestError } from '../backup/digests/digest-error.ts';
import type { KeyDigests } from '../backup/digests/key-digests.ts';
import { findDigestOfChanges, type StoredDigest } from '../backup/digests/plan-digests.ts';
import type { BackupReader } from '../backup/listing/backup-reader.ts';

type Digests = Pick<KeyDigests, 'first' | 'at'>;

/** Computes the digests of the database that was built, from a revision on if it still has it. */
type Scan<Result = Digests> = (from: number) => Promise<Result>;

/** Has the newest digest of a plan. */
export interface DigestCheck extends StoredDigest {
  /** Throws `DigestError` on a mismatch. Only then does it scan a second time. */
  compare<Result extends Digests>(scan: Scan<Result>): Promise<Result>;
}

interface Subject {
  readonly plan: RestorePlan;
  readonly snapshotRevision: number;
  readonly newestUpTo: (revision: number) => Promise<StoredDigest | null>;
}

/**
 * S35: decides how the database of a plan is verified. Returns null if no digest is stored.
 * `snapshotRevision` is where the snapshot's database really ends.
 */
export async function digestCheckFor(
  plan: RestorePlan,
  backup: Pick<BackupReader, 'proofs'>,
  snapshotRevision: number,
): Promise<DigestCheck | null> {
  const ofSnapshot = digestOfSnapshot(plan, backup, snapshotRevision);
  const newestUpTo = async (revision: number) => {
    if (revision <= snapshotRevision) return ofSnapshot;
    const { newest } = await findDigestOfChanges(plan, backup.proofs, revision);
    return newest !== null && newest.revision > snapshotRevision ? newest : ofSnapshot;
  };
  const expected = await newestUpTo(plan.ranges.at(-1)?.last ?? 0);
  if (expected === null) return null;
  const { revision, digest } = expected;
  return {
    ...expected,
    async compare(scan) {
      const scanned = await scan(revision);
      if (scanned.at(revision) === digest) return scanned;
      throw await mismatchError(revision, { plan, snapshotRevision, newestUpTo }, scan);
    },
  };
}

function digestOfSnapshot(
  plan: RestorePlan,
  { proofs }: Pick<BackupReader, 'proofs'>,
  revision: number,
): StoredDigest | null {
  const finding = { plan, lastGoodRevision: null };
  try {
    const proof = proofs.ofSnapshot(plan.entry);
    if (proof === null || proof.digests === '') return null;
    const digest = digestAt(proof, revision);
    if (digest !== null) return { revision, digest };
  } catch (cause) {
    if (isEnvironmentError(cause)) throw cause;
    const what = "the snapshot's digests were changed or damaged";
    throw new DigestError({ ...finding, what, cause });
  }
  const what = `the snapshot ends at revision ${revision}, but its digests are of other revisions`;
  throw new DigestError({ ...finding, what });
}

/** S28: bisects the history of the database for the revision after which it differs. */
async function mismatchError(
  revision: number,
  { plan, snapshotRevision, newestUpTo }: Subject,
  scan: Scan,
): Promise<DigestError> {
  const errorFor = (at: number, lastGoodRevision: number | null) => {
    const what = `its keys at revision ${at} do not match the stored digest`;
    return new DigestError({ plan, what, lastGoodRevision });
  };
  if (revision === snapshotRevision) return errorFor(revision, null);
  const built = await scan(snapshotRevision);
  let [low, high, differsAt] = [built.first, revision - 1, revision];
  // The replay may have compacted the revisions that match. Restoring the last of them will tell.
  let lastGood = Math.max(snapshotRevision, built.first - 1);
  while (low <= high) {
    const middle = Math.floor((low + high) / 2);
    const stored = await newestUpTo(middle);
    if (stored === null || stored.revision < low) low = middle + 1;
    else if (built.at(stored.revision) === stored.digest)
      [lastGood, low] = [stored.revision, middle + 1];
    else [differsAt, high] = [stored.revision, stored.revision - 1];
  }
  return errorFor(differsAt, differsAt === snapshotRevision ? null : lastGood);
}
