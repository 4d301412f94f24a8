import { standingOf } from '../../../../machines/backup/graph/open-dispute.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { untilAborted } from '../../../adapters/object-stores/retry.ts';
import { deadline } from '../../../base/clock/deadline.ts';
import { pause } from '../../../base/clock/pause.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { readLineage } from '../digests/compare-history.ts';
import { type Arbiter, type ArbiterDeps, readLimitMs } from './arbiter.ts';
import { measure, verifiedPartOf } from './measure.ts';
import { type Seat, withOtherVoters } from './other-members.ts';

const storeTimeoutMs = 10_000;
const catchUpEveryMs = 50;

export interface Learner extends Bounds {
  readonly endpoint: EtcdEndpoint;
  readonly voters: Seat['voters'];
}

/**
 * S38: tells whether a learner has damaged data, while a voter has the intact data. If that cannot
 * be shown in time, the learner is promoted, and the writer of the backup compares it later.
 */
export async function isDamagedCopy(
  { endpoint, voters, signal: stop }: Learner,
  { arbiter, ...deps }: ArbiterDeps & Required<Pick<ArbiterDeps, 'open'>> & { arbiter: Arbiter },
): Promise<boolean> {
  const { clock, otherMembers } = deps;
  /** Once it is known to differ, a failure must not promote it. Joining again is the way to retry. */
  let differs = false;
  const check = async () => {
    const inTime = deadline(storeTimeoutMs, stop, clock);
    const { clusterId, memberId, leaderId, dbSizeBytes } = await endpoint.status({
      signal: inTime,
    });
    const reading = deps.open().then((store) => readLineage(store, { clusterId }, inTime));
    const stored = await untilAborted(reading, inTime);
    // In a dispute, an operator chooses the data that is copied.
    if (!stored.end?.verified.digest || standingOf(stored.entries, { clusterId }).dispute)
      return false;
    const end = verifiedPartOf(stored.end);
    const signal = deadline(readLimitMs(dbSizeBytes), stop, clock);
    const seat = {
      clusterId,
      memberId,
      voters: voters.filter(({ id }) => id === leaderId),
      signal,
    };
    return withOtherVoters(otherMembers, seat, async ([leader]) => {
      if (leader === undefined) return false;
      // A learner serves no linearizable read.
      const catchUp = async () => {
        const { raftAppliedIndex } = await leader.endpoint.status({ signal });
        while ((await endpoint.status({ signal })).raftAppliedIndex < raftAppliedIndex)
          await pause(catchUpEveryMs, clock, signal);
      };
      // In etcd 3.4, or with a password login, it cannot send its database. Its source stands in.
      const quiet = { ...deps, signal, onProblem: () => undefined };
      const own = await measure({ memberId, endpoint, catchUp }, end, quiet);
      const copy = own ?? (await measure(leader, end, { ...deps, signal }));
      if (copy === null || copy.finding === 'intact') return false;
      differs = own !== null;
      const limit = deadline(voters.length * readLimitMs(dbSizeBytes), stop, clock);
      const examining = arbiter.examine({ endpoint: leader.endpoint, signal: limit });
      const found = await untilAborted(examining, limit);
      if (found?.judgement.kind === 'damaged')
        return own !== null || found.judgement.memberIds.includes(leader.memberId);
      // If the backup has moved on to another history, the learner's measurement means nothing.
      const isSameHistory = (now: typeof stored) =>
        now.records[0]?.ordinal === stored.records[0]?.ordinal;
      if (own === null || found?.judgement.kind !== 'intact') return false;
      if (found.measurements.length === 0) return false;
      return isSameHistory(await readLineage(await deps.open(), { clusterId }, limit));
    });
  };
  return check().catch((error: unknown) => {
    if (!stop.aborted)
      deps.onProblem(`Cannot compare the new member with the backup yet (S38): ${textOf(error)}`);
    return differs;
  });
}
