import type { Segment } from '../../../../machines/backup/change-log-segments.ts';
import {
  type DigestRange,
  digestAt,
  lastRevisionOfRange,
  mayBeOtherHistory,
  type Proof,
} from '../../../../machines/backup/digests.ts';
import type { ChangeRange, RestorePlan } from '../../../../machines/backup/planner/types.ts';
import { isEnvironmentError } from '../../../base/errors/environment-error.ts';
import { segmentProblemOf } from '../../../base/errors/format-errors.ts';
import { DamagedSegmentError } from '../change-log/segments/change-log-errors.ts';
import { DigestError } from './digest-error.ts';
import type { ProofReader } from './proof-reader.ts';

export interface StoredDigest {
  readonly revision: number;
  readonly digest: string;
}

interface Search {
  readonly newest: StoredDigest | null;
  /** True if the changes after it may belong to another history. */
  readonly isDoubtful: boolean;
}

/** The revisions that a plan takes from one segment. */
interface Part {
  readonly range: ChangeRange;
  readonly segment: Segment;
  readonly first: number;
  readonly last: number;
}

/**
 * How far the search goes back through segments of earlier releases. A replay cannot compact the
 * history after the digest, and a day of it might exceed etcd's quota.
 */
const maxWithoutProof = { segments: 200, storedBytes: 16 * 2 ** 20 };

/** Finds the newest digest that is stored for a plan's changes, up to a revision. */
export async function findDigestOfChanges(
  plan: RestorePlan,
  proofs: ProofReader,
  upTo = Infinity,
): Promise<Search> {
  const isOldSnapshot = plan.entry.kind !== 'e2d' || plan.entry.record.digests === undefined;
  const left = { ...maxWithoutProof };
  // The newest proof decides, because its writer knew of the earlier ones.
  let hasDoubt: boolean | undefined;
  for (const part of partsOf(plan, upTo).reverse()) {
    const proof = await footerProofOf(part, proofs);
    if (proof === null) {
      left.segments -= 1;
      left.storedBytes -= part.segment.storedBytes;
      if (isOldSnapshot || left.segments < 0 || left.storedBytes < 0) break;
      continue;
    }
    const found = await searchPart(part, proof, { plan, proofs });
    hasDoubt ??= found.isDoubtful;
    if (found.newest !== null) return { newest: found.newest, isDoubtful: hasDoubt };
  }
  return { newest: null, isDoubtful: hasDoubt ?? false };
}

function partsOf({ ranges }: RestorePlan, upTo: number): Part[] {
  return ranges
    .flatMap((range) =>
      range.chain.segments.map((segment) => ({
        range,
        segment,
        first: Math.max(segment.first, range.first),
        last: Math.min(segment.last, range.last, upTo),
      })),
    )
    .filter(({ first, last }) => first <= last);
}

function footerProofOf({ range, segment }: Part, proofs: ProofReader): Promise<Proof | null> {
  return proofs.ofSegment(range, segment).catch((cause: unknown) => {
    if (isEnvironmentError(cause)) throw cause;
    const what = `${segment.key} cannot be used (${segmentProblemOf(cause)})`;
    const revisions = { safe: segment.first - 1, last: range.chain.last };
    throw new DamagedSegmentError({ ...revisions, what, condition: 'damaged' }, { cause });
  });
}

async function searchPart(
  part: Part,
  proof: Proof,
  { plan, proofs }: { readonly plan: RestorePlan; readonly proofs: ProofReader },
): Promise<Search> {
  let found = { newest: newestIn(proof, part), isDoubtful: mayBeOtherHistory(proof) };
  if (found.newest?.revision === part.last) return found;
  try {
    for await (const added of proofs.addedFor(part.range, part.segment)) {
      found = { newest: newestIn(added, part) ?? found.newest, isDoubtful: false };
      if (found.newest?.revision === part.last) break;
    }
    return found;
  } catch (cause) {
    if (isEnvironmentError(cause)) throw cause;
    const what = `the digests of revisions ${part.first} to ${part.last} were changed or damaged`;
    const start = (plan.ranges[0]?.first ?? 1) - 1;
    const lastGoodRevision = Math.max(start, proof.since?.revision ?? part.first - 1);
    throw new DigestError({ plan, what, lastGoodRevision, cause });
  }
}

function newestIn(range: DigestRange, { first, last }: Part): StoredDigest | null {
  const revision = Math.min(last, lastRevisionOfRange(range));
  const digest = revision < first ? null : digestAt(range, revision);
  return digest === null ? null : { revision, digest };
}
