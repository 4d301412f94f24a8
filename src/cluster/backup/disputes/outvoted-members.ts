import { openDispute } from '../../../../machines/backup/graph/open-dispute.ts';
import type { BackupAnswer } from '../../../../machines/membership/compare-data-hashes.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { untilAborted } from '../../../adapters/object-stores/retry.ts';
import { deadline } from '../../../base/clock/deadline.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { readLineage } from '../digests/compare-history.ts';
import type { StoreView } from '../open-snapshots.ts';
import { reachedMember } from './other-members.ts';
import { collectVotes, type VoteDeps, verifiedPartOf } from './votes.ts';

const storeTimeoutMs = 60_000;

/** The two sides of a comparison of the members' hashes. */
export interface Sides {
  readonly outvoted: readonly EtcdEndpoint[];
  readonly majority: readonly EtcdEndpoint[];
}

/** S38: the backup is the only witness that cannot have copied the leader's database since. */
export async function compareOutvoted(
  lineage: string,
  { outvoted, majority }: Sides,
  deps: VoteDeps & Bounds & { readonly open: () => Promise<StoreView> },
): Promise<BackupAnswer> {
  const { open, clock, signal, onProblem } = deps;
  try {
    const inTime = deadline(storeTimeoutMs, signal, clock);
    const { end, entries } = await readLineage(await untilAborted(open(), inTime), lineage, inTime);
    // The latest history may then be the majority's damage.
    if (openDispute(entries, lineage) !== undefined) return 'disputed';
    if (end === null) return 'unknown';
    const votesOf = async (endpoints: readonly EtcdEndpoint[]) => {
      const members = await Promise.all(endpoints.map((one) => reachedMember('', one, signal)));
      return collectVotes(members, verifiedPartOf(end), deps);
    };
    const votes = await votesOf(outvoted);
    const agrees = votes.some((vote) => vote.agrees);
    if (!agrees && votes.length < outvoted.length) return 'unknown';
    // The backup shows nothing if it is older than the difference, or if both sides were reverted.
    const [rival] = await votesOf(majority.slice(0, 1));
    if (rival?.agrees === agrees) return 'unknown';
    return agrees ? 'agrees' : 'contradicts';
  } catch (error) {
    signal.throwIfAborted();
    onProblem(`Cannot compare the members with the backup (S38): ${textOf(error)}`);
    return 'unknown';
  }
}
