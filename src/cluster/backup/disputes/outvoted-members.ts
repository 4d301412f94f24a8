import { openDispute } from '../../../../machines/backup/graph/open-dispute.ts';
import type { BackupAnswer } from '../../../../machines/membership/compare-data-hashes.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { untilAborted } from '../../../adapters/object-stores/retry.ts';
import { deadline } from '../../../base/clock/deadline.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { readLineage } from '../digests/compare-history.ts';
import type { StoreView } from '../open-snapshots.ts';
import { collectVotes, type VoteDeps, verifiedPartOf } from './votes.ts';

const storeTimeoutMs = 60_000;

/** S38: the backup is the only witness that cannot have copied the leader's database since. */
export async function compareOutvoted(
  lineage: string,
  outvoted: readonly EtcdEndpoint[],
  deps: VoteDeps & Bounds & { readonly open: () => Promise<StoreView> },
): Promise<BackupAnswer> {
  const { open, clock, signal, onProblem } = deps;
  try {
    const inTime = deadline(storeTimeoutMs, signal, clock);
    const { end, entries } = await readLineage(await untilAborted(open(), inTime), lineage, inTime);
    // The latest history may then be the majority's damage.
    if (openDispute(entries, lineage) !== undefined) return 'disputed';
    if (end === null) return 'unknown';
    // The backup grows meanwhile, so a member that is behind it may only be lagging.
    const asked = outvoted.map((endpoint) => ({ memberId: '', endpoint, hasQuorum: false }));
    const votes = await collectVotes(asked, verifiedPartOf(end), deps);
    if (votes.some(({ agrees }) => agrees)) return 'agrees';
    return votes.length === outvoted.length ? 'contradicts' : 'unknown';
  } catch (error) {
    signal.throwIfAborted();
    onProblem(`Cannot compare the members with the backup (S38): ${textOf(error)}`);
    return 'unknown';
  }
}
