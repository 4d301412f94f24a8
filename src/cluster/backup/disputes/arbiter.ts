import {
  damagedIn,
  judgeByOthers,
  majorityContradicts,
  membersThatAgree,
  type Poll,
  withEarlierVotes,
  withoutCopies,
} from '../../../../machines/backup/disputes.ts';
import type { Contradiction } from '../../../../machines/backup/snapshot-record.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import { InvalidDatabase } from '../../../adapters/etcd/data-dir/bolt-tree.ts';
import { untilAborted } from '../../../adapters/object-stores/retry.ts';
import type { LogSource } from '../change-log/log-source.ts';
import { contradicts, type Objection } from '../digests/compare-history.ts';
import type { StoredEnd } from '../digests/stored-end.ts';
import type { OpenSnapshots } from '../open-snapshots.ts';
import { DamagedMemberError } from './damaged-member-error.ts';
import { type OtherMembers, type Seat, seatOf, withOtherVoters } from './other-members.ts';
import { compareWithSecondMember, type ScannedSnapshot } from './second-member.ts';
import { MemberVerdicts } from './verdict-store.ts';
import { collectVotes, revisionToCompare, type VoteDeps, verifiedPartOf } from './votes.ts';

export interface ArbiterDeps extends VoteDeps {
  /** Without it, the verdicts stay in memory. */
  readonly open?: () => Promise<OpenSnapshots>;
  /** Without it, no other member can be asked. */
  readonly otherMembers?: OtherMembers | undefined;
}

interface Question extends Objection {
  readonly endpoint: LogSource | EtcdEndpoint;
  /** The dispute that the backup is already in. */
  readonly open?: Contradiction | undefined;
  /** Asks the members again, although they have been heard. */
  readonly isRepeated?: boolean;
}

export interface Hearing extends Poll {
  /** The member had a lower revision than the backup. It may have passed it since. */
  readonly wasBehind: boolean;
  /** A majority has outvoted it before, and it is backed up only because no other is left. */
  readonly wasDamaged?: boolean;
}

/** S38: asks the other members on behalf of the change log and of every snapshot. */
export class Arbiter {
  readonly verdicts: MemberVerdicts;
  readonly #deps: ArbiterDeps;
  /** The change log asks first. The snapshot that follows need not read each member again. */
  #last: { readonly url: string; readonly hash: string; readonly hearing: Hearing } | null = null;
  #asking: Promise<unknown> = Promise.resolve();

  constructor(deps: ArbiterDeps) {
    this.#deps = deps;
    this.verdicts = new MemberVerdicts(deps.open);
  }

  /** Returns the answers about this member and this end of the backup, if there are any. */
  heard({ url }: EtcdEndpoint, { verified }: StoredEnd): Hearing | null {
    const last = this.#last;
    return last?.url === url && last.hash === verified.hash ? last.hearing : null;
  }

  /** Throws `DamagedMemberError` if the member must not start a new history. */
  ask(objection: Question): Promise<Hearing> {
    const asking = this.#asking.then(() => this.#ask(objection));
    this.#asking = asking.catch(() => undefined);
    return untilAborted(asking, objection.signal);
  }

  /** Runs `work` with this member or, if it is or turns out to be damaged, with another one. */
  async withIntactMember<T>(
    endpoint: EtcdEndpoint,
    signal: AbortSignal,
    work: (intact: EtcdEndpoint) => Promise<T>,
  ): Promise<T> {
    const attempt = async (member: EtcdEndpoint) => {
      try {
        await this.refuseDamaged(member, signal);
        return { result: await work(member) };
      } catch (error) {
        if (error instanceof DamagedMemberError) return null;
        throw error;
      }
    };
    const own = await attempt(endpoint);
    if (own !== null) return own.result;
    const seat = { ...(await seatOf(endpoint, signal)), signal };
    return withOtherVoters(this.#deps.otherMembers, seat, async (reached) => {
      for (const member of reached.filter(({ hasQuorum }) => hasQuorum)) {
        const done = await attempt(member.endpoint);
        if (done !== null) return done.result;
      }
      throw new DamagedMemberError(endpoint.url);
    });
  }

  /** Throws `DamagedMemberError` for a member that is already known to be damaged. */
  async refuseDamaged(endpoint: EtcdEndpoint, signal: AbortSignal): Promise<void> {
    this.verdicts.note((await this.#deps.open?.())?.catalogue.lastListing);
    if (this.verdicts.damaged.length > 0 && this.isDamaged(await seatOf(endpoint, signal)))
      throw new DamagedMemberError(endpoint.url);
  }

  /**
   * Throws `DamagedMemberError` if `problem` shows a malformed database, and other members have the
   * backup's data. Returns true if e2d cannot read another one either, so that its reader may be
   * the cause.
   */
  async refuseUnreadable(problem: unknown, read: Omit<Question, 'keys'>): Promise<boolean> {
    const { endpoint, end, signal } = read;
    if (!(problem instanceof InvalidDatabase && 'memberList' in endpoint)) return false;
    const seat = { ...(await seatOf(endpoint, signal)), signal };
    let isShared = false;
    const onUnreadable = () => {
      isShared = true;
    };
    const others = await withOtherVoters(this.#deps.otherMembers, seat, (reached) =>
      collectVotes(reached, verifiedPartOf(end), { ...this.#deps, signal, onUnreadable }),
    );
    const votes = [{ memberId: seat.memberId, agrees: false, digest: null }, ...others];
    const outvoted = damagedIn({ voters: seat.voters.length, votes }, undefined);
    // A malformed database is no history that could be the right one, so it needs no majority.
    const hasIntactCopy = !isShared && others.length > 0 && others.every(({ agrees }) => agrees);
    if (!(hasIntactCopy || outvoted.includes(seat.memberId))) return isShared;
    await this.verdicts.record([seat.memberId], { ...seat, isDamaged: true });
    throw new DamagedMemberError(endpoint.url);
  }

  /**
   * Checks a snapshot that the backup cannot vouch for. Throws `DamagedMemberError` if a majority
   * has other keys. Returns true if the members differ, and no majority decides.
   */
  async isDisputedByOthers(snapshot: ScannedSnapshot): Promise<boolean> {
    const { verdicts } = this;
    const { endpoint, keys, signal } = snapshot;
    const answers = await compareWithSecondMember(snapshot, { ...this.#deps, verdicts });
    if (answers === null) return false;
    const { seat, votes } = answers;
    const result = judgeByOthers({ voters: seat.voters.length, votes });
    // If the whole cluster was reverted meanwhile, this connection has ended, and nothing is judged.
    if (result !== 'confirmed') await endpoint.linearizableRead({ signal });
    if (result === 'damaged') {
      await verdicts.record([seat.memberId], { ...seat, isDamaged: true, signal });
      throw new DamagedMemberError(endpoint.url);
    }
    // These get no verdict, because they may have writes that the others lost in a revert.
    const differing = votes.filter(({ agrees }) => !agrees).map(({ memberId }) => memberId);
    for (const id of differing) {
      this.#deps.onProblem(
        `Member ${id} and the member at ${endpoint.url} have different data at revision ` +
          `${keys.revision} (S38). See docs/runbooks/members-have-different-data.md.`,
      );
    }
    return result === 'disputed';
  }

  isDamaged({ clusterId, memberId, voters }: Seat): boolean {
    return this.verdicts.damagedAmong(clusterId, voters).some(({ id }) => id === memberId);
  }

  /** Tells whether the last answers showed that a member has kept a history that most have not. */
  wasOutvoted({ memberId }: Pick<Seat, 'memberId'>): boolean {
    const poll = this.#last?.hearing;
    return poll ? majorityContradicts(poll) && membersThatAgree(poll).includes(memberId) : false;
  }

  async #ask(objection: Question): Promise<Hearing> {
    const { endpoint, end, keys, open, signal } = objection;
    const wasBehind = keys === null || keys.revision < end.point.revision;
    if (!('memberList' in endpoint)) return { voters: 1, votes: [], wasBehind };
    await this.refuseDamaged(endpoint, signal);
    const seat = await seatOf(endpoint, signal);
    const known = this.heard(endpoint, end);
    const poll =
      known && !objection.isRepeated
        ? known
        : withEarlierVotes(await this.#poll({ ...objection, endpoint }, seat), known);
    const knownDamaged = this.verdicts.damagedIn(seat);
    const accounted = [...knownDamaged, ...poll.votes.map(({ memberId }) => memberId)];
    const hearing = {
      ...poll,
      isIncomplete: seat.voters.some(({ id }) => !accounted.includes(id)),
      wasDamaged: knownDamaged.includes(seat.memberId),
      wasBehind: wasBehind || known?.wasBehind === true,
    };
    this.#last = { url: endpoint.url, hash: end.verified.hash, hearing };
    const damaged = damagedIn(hearing, open);
    await this.verdicts.record(damaged, { ...seat, isDamaged: true, signal });
    if (!damaged.includes(seat.memberId)) return hearing;
    this.#last = null;
    throw new DamagedMemberError(endpoint.url);
  }

  #poll(objection: Objection & { readonly endpoint: EtcdEndpoint }, seat: Seat): Promise<Poll> {
    const { endpoint, keys, signal } = objection;
    const { memberId } = seat;
    const hasOtherKeys = keys !== null && contradicts(keys, objection.end);
    const end = hasOtherKeys ? verifiedPartOf(objection.end) : objection.end;
    const own = { memberId, agrees: false, digest: keys?.at(revisionToCompare(end)) ?? null };
    const [deps, voters] = [{ ...this.#deps, signal }, seat.voters.length];
    return withOtherVoters(deps.otherMembers, { ...seat, signal }, async (reached) => {
      const votes = await collectVotes(reached, end, deps);
      if (own.digest === null && votes.some(({ agrees }) => agrees)) {
        // After a revert of all members, clients may have repeated the same writes meanwhile.
        await endpoint.linearizableRead({ signal, isPatient: true });
        const [again] = await collectVotes([{ memberId, endpoint, hasQuorum: true }], end, deps);
        if (again?.agrees) return { voters, votes: [own] };
      }
      return { voters, votes: [own, ...withoutCopies(votes, this.verdicts.damagedIn(seat))] };
    });
  }
}
