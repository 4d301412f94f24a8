import {
  confirmsHistory,
  damagedIn,
  membersThatAgree,
} from '../../../../machines/backup/disputes.ts';
import { snapshotsOf } from '../../../../machines/backup/graph/graph.ts';
import { historyOf } from '../../../../machines/backup/graph/histories.ts';
import { type Dispute, openDispute } from '../../../../machines/backup/graph/open-dispute.ts';
import { votersOf } from '../../../../machines/quorum.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { lastRevisionIn, listLatestChangeLogs } from '../change-log/segments/list-change-logs.ts';
import type { SegmentSource } from '../change-log/unpacked-size.ts';
import { readLineage } from '../digests/compare-history.ts';
import type { Listing } from '../listing/read-catalogue.ts';
import type { ArbiterDeps } from './arbiter.ts';
import { type ReachedMember, type Seat, seatOf, withOtherVoters } from './other-members.ts';
import { type MemberVerdicts, settleDispute } from './verdict-store.ts';
import { collectVotes, verifiedPartOf } from './votes.ts';

const [firstPauseMs, longestPauseMs] = [30_000, 3_600_000];

interface ReviewDeps extends ArbiterDeps {
  readonly open: NonNullable<ArbiterDeps['open']>;
  readonly verdicts: MemberVerdicts;
  /** Called when the members have outvoted the source of a disputed history. */
  readonly onOverruled: () => void;
  readonly onSettled: () => void;
}

interface Writer extends Bounds {
  readonly lineage: string;
  readonly endpoint: EtcdEndpoint;
}

/** S28, S38: keeps asking while the backup is disputed, or a member counts as damaged. */
export class Review {
  readonly #deps: ReviewDeps;
  #isRunning = false;
  #last = { subject: '', pauseMs: 0, atMs: 0 };

  constructor(deps: ReviewDeps) {
    this.#deps = deps;
  }

  /** It may read whole databases, so the writer does not wait for it. Never rejects. */
  async start({ entries }: Listing, writer: Writer): Promise<void> {
    const { verdicts, onProblem } = this.#deps;
    const dispute = openDispute(entries, writer.lineage);
    const clusterId = snapshotsOf(entries, writer.lineage)[0]?.record.clusterId;
    const hasDamage = verdicts.damaged.some((verdict) => verdict.clusterId === clusterId);
    if (this.#isRunning || !(dispute || hasDamage)) return;
    this.#isRunning = true;
    await this.#run(dispute, writer)
      .catch((error: unknown) => {
        if (!writer.signal.aborted)
          onProblem(`Cannot compare the members with the backup (S38): ${textOf(error)}`);
      })
      .finally(() => {
        this.#isRunning = false;
      });
  }

  async #run(dispute: Dispute | undefined, writer: Writer): Promise<void> {
    const { verdicts, otherMembers } = this.#deps;
    const { endpoint, signal } = writer;
    await endpoint.linearizableRead({ signal });
    const seat = await seatOf(endpoint, signal);
    const damaged = verdicts.damagedIn(seat);
    const removed = damaged.filter((id) => !seat.voters.some((voter) => voter.id === id));
    await verdicts.record(removed, { ...seat, isDamaged: false, signal });
    await withOtherVoters(otherMembers, { ...seat, signal }, async (others) => {
      const asked = [{ memberId: seat.memberId, endpoint }, ...others]
        .filter(({ memberId }) => (dispute ? others.length > 0 : damaged.includes(memberId)))
        // The backup grows meanwhile, so a member that is behind it may only be lagging.
        .map((member) => ({ ...member, hasQuorum: false }));
      const subject = [dispute?.since.id, ...asked.map(({ memberId }) => memberId).sort()].join();
      if (asked.length > 0 && this.#takeTurn(subject))
        await this.#compare(asked, dispute, { ...writer, ...seat });
    });
  }

  /** S36: the same members are read ever less often. */
  #takeTurn(subject: string): boolean {
    const [last, atMs] = [this.#last, this.#deps.clock.nowMs()];
    const isSame = subject === last.subject;
    if (isSame && atMs < last.atMs + last.pauseMs) return false;
    const pauseMs = isSame ? Math.min(2 * last.pauseMs, longestPauseMs) : firstPauseMs;
    this.#last = { subject, pauseMs, atMs };
    return true;
  }

  async #compare(
    asked: readonly ReachedMember[],
    dispute: Dispute | undefined,
    { lineage, clusterId, voters, signal }: Writer & Seat,
  ): Promise<void> {
    const { verdicts, open, onOverruled, onSettled } = this.#deps;
    const { end, source, entries } = await readLineage(await open(), lineage, signal);
    if (end === null || openDispute(entries, lineage)?.since.id !== dispute?.since.id) return;
    const votes = await collectVotes(asked, verifiedPartOf(end), { ...this.#deps, signal });
    const poll = { votes, voters: voters.length };
    const [damaged, agreeing] = [damagedIn(poll, dispute), membersThatAgree(poll)];
    await verdicts.record(damaged, { clusterId, isDamaged: true, signal });
    if (dispute === undefined)
      return verdicts.record(agreeing, { clusterId, isDamaged: false, signal });
    if (agreeing.some((id) => damaged.includes(id))) return onOverruled();
    // S38: the others may have copied the damaged member, so only an operator can confirm its data.
    if (verdicts.damagedIn({ clusterId }).some((id) => agreeing.includes(id))) return;
    const votersThen = votersOf(dispute.since.record.members).map(({ id }) => id);
    if (!confirmsHistory(poll, votersThen)) return;
    // S38: a member with the whole earlier history also agrees with a revert to a part of it.
    const earlierEnd = await lastRevisionBefore(dispute, entries, source);
    if (end.verified.revision < earlierEnd && (await anyHasReached(asked, earlierEnd, signal)))
      return;
    await settleDispute(source.objects, dispute, source);
    onSettled();
  }
}

/** Returns the last stored revision of the history that a dispute contradicts. */
async function lastRevisionBefore(
  { before }: Dispute,
  entries: Listing['entries'],
  source: SegmentSource,
): Promise<number> {
  if (before === undefined) return 0;
  const records = historyOf(before, entries).snapshots.map(({ record }) => record);
  const logs = await listLatestChangeLogs(source.objects, records, source);
  return Math.max(before.record.revision, lastRevisionIn([...logs.values()].flat()));
}

async function anyHasReached(
  members: readonly ReachedMember[],
  revision: number,
  signal: AbortSignal,
) {
  const statuses = await Promise.all(members.map(({ endpoint }) => endpoint.status({ signal })));
  return statuses.some((status) => status.revision >= revision);
}
