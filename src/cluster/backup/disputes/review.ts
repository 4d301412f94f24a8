import { idsOf } from '../../../../machines/backup/disputes.ts';
import { standingOf } from '../../../../machines/backup/graph/open-dispute.ts';
import type { MemberId } from '../../../../machines/facts.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import type { Listing } from '../listing/read-catalogue.ts';
import type { Arbiter, ArbiterDeps } from './arbiter.ts';
import { findLowerMembers } from './measure.ts';
import { seatOf, withOtherVoters } from './other-members.ts';
import { settleDispute } from './verdict-store.ts';

const hourMs = 3_600_000;
const [firstPauseMs, longestPauseMs] = [30_000, hourMs];
/** A writer that has just started leaves the cluster alone, because an operation may be under way. */
const [firstReadAfterMs, readEveryMs] = [hourMs, 22 * hourMs];

interface ReviewDeps extends ArbiterDeps {
  readonly open: NonNullable<ArbiterDeps['open']>;
  readonly arbiter: Arbiter;
  /** Stores the history that contradicts the backup. */
  readonly storeOtherHistory: (signal: AbortSignal) => Promise<unknown>;
  readonly onChanged: () => void;
}

interface Writer extends Bounds {
  readonly lineage: string;
  readonly endpoint: EtcdEndpoint;
}

/** S38: the writer looks at each member daily, and sooner if anything casts doubt on one. */
export class Review {
  readonly #deps: ReviewDeps;
  readonly #seenAtMs = new Map<MemberId, number>();
  #isRunning = false;
  #last = { subject: '', pauseMs: 0, atMs: 0 };

  constructor(deps: ReviewDeps) {
    this.#deps = deps;
  }

  /** It may read whole databases, so the writer does not wait for it. Never rejects. */
  async start(listing: Listing, writer: Writer): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    try {
      // If etcd does not answer, the backup itself reports that.
      const suspectIds = await this.#findSuspects(listing, writer).catch(() => []);
      if (suspectIds.length > 0) await this.#examine(suspectIds, writer);
    } catch (error) {
      if (!writer.signal.aborted)
        this.#deps.onProblem(`Cannot compare the members with the backup (S38): ${textOf(error)}`);
    } finally {
      this.#isRunning = false;
    }
  }

  async #findSuspects({ entries }: Listing, writer: Writer): Promise<readonly MemberId[]> {
    const { arbiter, otherMembers, clock } = this.#deps;
    const { verdicts } = arbiter;
    const { endpoint, lineage, signal } = writer;
    const { dispute, isUnconfirmed } = standingOf(entries, lineage);
    if (dispute === undefined) arbiter.sides.clear();
    // A member that lags may not know all voters.
    if (verdicts.damaged.length > 0) await endpoint.linearizableRead({ signal });
    const seat = { ...(await seatOf(endpoint, signal)), signal };
    const isObsolete = (id: MemberId) =>
      !seat.voters.some((voter) => voter.id === id) || (dispute && !verdicts.isCertain(seat, id));
    await verdicts.record(verdicts.damagedIn(seat).filter(isObsolete), 'cleared', seat);
    if (dispute && !(dispute.awaitsAnswers && dispute.voters.length > 1)) return [];
    return withOtherVoters(otherMembers, seat, async (others) => {
      const members = [{ memberId: seat.memberId, endpoint }, ...others];
      const reached = idsOf(members);
      const lowerIds = await findLowerMembers(members, { clock, signal });
      const doubted = [...lowerIds, ...verdicts.damagedIn(seat)];
      // In these cases, the backup may have followed a damaged member.
      const areAllNeeded =
        dispute ||
        (isUnconfirmed && others.length > 0) ||
        lowerIds.some((id) => !verdicts.isCertain(seat, id));
      const suspects = reached.filter((id) => areAllNeeded || doubted.includes(id)).toSorted();
      const subject = [dispute?.since.id, ...reached.toSorted(), '', ...suspects].join();
      if (suspects.length > 0 && this.#takeTurn(subject)) return suspects;
      return dispute ? [] : this.#nextDue(reached);
    });
  }

  #nextDue(memberIds: readonly MemberId[]): readonly MemberId[] {
    const nowMs = this.#deps.clock.nowMs();
    const seenAtMs = this.#seenAtMs;
    for (const id of memberIds) if (!seenAtMs.has(id)) seenAtMs.set(id, nowMs);
    const due = memberIds.find((id) => {
      const readAtMs = this.#deps.arbiter.readAtMs.get(id) ?? -Infinity;
      return nowMs >= Math.max(readAtMs + readEveryMs, (seenAtMs.get(id) ?? 0) + firstReadAfterMs);
    });
    // If it cannot be compared now, it is tried again in an hour.
    if (due !== undefined) seenAtMs.set(due, nowMs);
    return due === undefined ? [] : [due];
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

  async #examine(suspectIds: readonly MemberId[], writer: Writer): Promise<void> {
    const { arbiter, open, storeOtherHistory, onChanged } = this.#deps;
    const { signal } = writer;
    const { judgement, dispute } = (await arbiter.examine({ ...writer, suspectIds })) ?? {};
    if (judgement?.kind === 'contradicted') await storeOtherHistory(signal);
    else if (judgement?.kind === 'settled' && dispute && arbiter.mayEnd(dispute, writer.lineage)) {
      const { catalogue, keys } = await open();
      await settleDispute(catalogue.store.objects, dispute, { keys, signal });
    } else return;
    onChanged();
  }
}
