import { lastRevisionOfRange } from '../../../../machines/backup/digests.ts';
import type { Vote } from '../../../../machines/backup/disputes.ts';
import { InvalidDatabase } from '../../../adapters/etcd/data-dir/bolt-tree.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { compareWithEnd } from '../digests/compare-history.ts';
import { DigestReader, type DigestReaderDeps } from '../digests/digest-reader.ts';
import type { StoredEnd } from '../digests/stored-end.ts';
import type { ReachedMember } from './other-members.ts';

export interface VoteDeps extends Omit<DigestReaderDeps, 'runOf'> {
  readonly onProblem: (message: string) => void;
}

/** The revision at which the members are compared with each other. */
export function revisionToCompare({ point, ahead }: StoredEnd): number {
  return Math.max(point.revision, ahead ? lastRevisionOfRange(ahead) : 0);
}

/** Leaves out the unverified changes, which the member in question may have supplied. */
export function verifiedPartOf(end: StoredEnd): StoredEnd {
  const { revision, hash } = end.verified;
  return { ...end, hash, point: { ...end.point, revision } };
}

/** S36: reads the snapshot stream, which blocks no write, from one member at a time. */
export async function collectVotes(
  members: readonly ReachedMember[],
  end: StoredEnd,
  deps: VoteDeps & Bounds & { readonly onUnreadable?: () => void },
): Promise<readonly Vote[]> {
  const votes: Vote[] = [];
  for (const member of members) {
    try {
      const vote = await voteOf(member, end, deps);
      if (vote !== null) votes.push(vote);
    } catch (error) {
      deps.signal.throwIfAborted();
      if (error instanceof InvalidDatabase) deps.onUnreadable?.();
      deps.onProblem(`Cannot compare ${member.endpoint.url} with the backup: ${textOf(error)}`);
    }
  }
  return votes;
}

async function voteOf(
  { memberId, endpoint, hasQuorum }: ReachedMember,
  end: StoredEnd,
  deps: VoteDeps & Bounds,
): Promise<Vote | null> {
  const { clock, signal } = deps;
  if ((await endpoint.status({ signal, isPatient: true })).revision < end.point.revision)
    return hasQuorum ? { memberId, agrees: false, digest: null } : null;
  // Digests that were kept from an earlier read do not show later damage.
  const reader = new DigestReader({ ...deps, runOf: undefined });
  const { verdict, keys } = await compareWithEnd(end, { endpoint, reader, clock, signal });
  if (verdict !== 'same' && verdict !== 'different') return null;
  return { memberId, agrees: verdict === 'same', digest: keys.at(revisionToCompare(end)) };
}
