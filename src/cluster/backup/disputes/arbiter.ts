import {
  confirmsHistory,
  type Evidence,
  idsOf,
  isIntact,
  type Judgement,
  judgeMembers,
  judgeUnvouched,
  type Measurement,
  type NewHistory,
} from '../../../../machines/backup/disputes.ts';
import { snapshotsOf } from '../../../../machines/backup/graph/graph.ts';
import {
  type Dispute,
  isStillUnconfirmed,
  type LineageOrCluster,
  lineageNamed,
  standingOf,
} from '../../../../machines/backup/graph/open-dispute.ts';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import { confirmedHistoryKey } from '../../../../machines/backup/verdict-records.ts';
import { loadingMs } from '../../../../machines/database-time.ts';
import type { MemberId } from '../../../../machines/facts.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import { findSentCopies } from '../../../adapters/etcd/probes/known-copies.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { untilAborted } from '../../../adapters/object-stores/retry.ts';
import { deadline, linkedTo } from '../../../base/clock/deadline.ts';
import {
  contradicts,
  leadsToEnd,
  type Objection,
  readLineage,
} from '../digests/compare-history.ts';
import type { KeyDigests } from '../digests/key-digests.ts';
import type { StoredEnd } from '../digests/stored-end.ts';
import { createSignedMarker } from '../listing/signed-markers.ts';
import type { OpenSnapshots } from '../open-snapshots.ts';
import { DamagedMemberError } from './damaged-member-error.ts';
import {
  copyOf,
  digestAtEnd,
  endOfKeys,
  findLowerMembers,
  type MeasureDeps,
  measure,
  verifiedPartOf,
} from './measure.ts';
import {
  answerTimeoutMs,
  type OtherMembers,
  type Seat,
  seatOf,
  withOtherVoters,
} from './other-members.ts';
import { MemberVerdicts } from './verdict-store.ts';

/** S30: whatever waits for one more read must not count as stalled, which it does after 30 s. */
export const readLimitMs = (sizeBytes: number) => 20_000 + loadingMs(sizeBytes);

/** A shorter outage of the intact members is not worth a dispute. */
const lastResortAfterMs = 60_000;
const storeTimeoutMs = 60_000;

export interface ArbiterDeps extends MeasureDeps {
  /** Without it, the verdicts stay in memory. */
  readonly open?: () => Promise<OpenSnapshots>;
  /** Without it, no other member can be asked. */
  readonly otherMembers?: OtherMembers | undefined;
}

interface Inquiry extends Bounds, Pick<ExaminationRequest, 'laterRevision'> {
  readonly endpoint: EtcdEndpoint;
  readonly seat: Seat;
  readonly end: StoredEnd;
  /** These members are not read again. */
  readonly known?: readonly Measurement[];
  readonly firstIds?: readonly MemberId[];
  readonly isEnough?: (measurements: readonly Measurement[]) => boolean;
  /** Ends the reads. What they have shown by then still counts. */
  readonly readUntil?: AbortSignal;
}

interface Unvouched extends Bounds {
  readonly endpoint: EtcdEndpoint;
  readonly keys: KeyDigests;
  readonly sizeBytes: number;
}

type Confirmation = 'confirmed' | 'unconfirmed' | NewHistory;

export interface Examination extends Evidence {
  readonly dispute?: (Dispute & Evidence['dispute']) | undefined;
  readonly judgement: Judgement;
  /** The last verified revision of the backup, at which the members were compared. */
  readonly revision: number;
  readonly seat: Seat;
}

export interface ExaminationRequest extends Bounds {
  /** By default, the latest of the member's cluster. */
  readonly lineage?: string | null;
  readonly endpoint: EtcdEndpoint;
  /** If none of these newly differs, no other member is read. By default, all are. */
  readonly suspectIds?: readonly MemberId[];
  /** The same read also yields each member's digest at this revision, or at the backup's if higher. */
  readonly laterRevision?: number;
}

/** S38: measures the members, has them judged, and knows which of them may be backed up. */
export class Arbiter {
  readonly verdicts: MemberVerdicts;
  /** When each member's database was last read. */
  readonly readAtMs = new Map<MemberId, number>();
  /** Whether a member has the history that the backup follows in a dispute. It overrides a verdict. */
  readonly sides = new Map<MemberId, boolean>();
  /** This process has stored a snapshot in each of these. */
  readonly writtenLineages = new Set<string>();
  readonly #deps: ArbiterDeps;
  /** The change log asks first. The snapshot that follows need not read each member again. */
  #last: { readonly url: string; readonly hash: string; readonly evidence: Evidence } | null = null;
  #asking: Promise<unknown> = Promise.resolve();
  #refusedSinceMs: number | null = null;
  #lastResortId: MemberId | null = null;

  constructor(deps: ArbiterDeps) {
    this.#deps = deps;
    this.verdicts = new MemberVerdicts(deps.open);
  }

  /** Compares the voters with the backup, and stores the verdicts. Null if it has no digest. */
  async examine(request: ExaminationRequest): Promise<Examination | null> {
    const { endpoint, suspectIds = [], signal } = request;
    const { open } = this.#deps;
    if (open === undefined) return null;
    const seat = await seatOf(endpoint, signal);
    const { store, stored } = await this.#within(storeTimeoutMs, signal, async (inTime) => {
      const store = await untilAborted(open(), inTime);
      return { store, stored: await readLineage(store, request.lineage ?? seat, inTime) };
    });
    this.verdicts.note(store.catalogue.lastListing);
    if (!stored.end?.verified.digest) return null;
    const end = verifiedPartOf(stored.end);
    const standing = await this.#standingAt(end, stored.entries, request.lineage ?? seat, signal);
    const hasNothingNew = (all: readonly Measurement[]) =>
      suspectIds.length > 0 &&
      all.length >= suspectIds.length &&
      !(standing.dispute || standing.isUnconfirmed) &&
      all.every((one) => isIntact(one) || this.verdicts.isCertain(seat, one.memberId));
    const inquiry = { ...request, seat, end, firstIds: suspectIds, isEnough: hasNothingNew };
    const evidence = { ...standing, ...(await this.#gather(inquiry)) };
    const result = { ...evidence, ...standing, revision: end.point.revision, seat };
    const memberIds = idsOf(evidence.measurements.filter((one) => !isIntact(one)));
    // The members that were not read would show what they showed before.
    if (hasNothingNew(evidence.measurements) && memberIds.length > 0) {
      const intactIds = idsOf(evidence.measurements.filter(isIntact));
      await this.verdicts.record(intactIds, 'cleared', { ...seat, signal });
      return { ...result, judgement: { kind: 'damaged', memberIds, isProvisional: false } };
    }
    const judgement = await this.#judge(evidence, inquiry);
    const [newest] = stored.records;
    if (
      newest &&
      standing.isUnconfirmed &&
      judgement.kind !== 'contradicted' &&
      confirmsHistory(evidence) &&
      (await this.#within(storeTimeoutMs, signal, (inTime) =>
        leadsToEnd(newest, end, { ...stored.source, signal: inTime }),
      ))
    )
      await createSignedMarker(stored.source.objects, confirmedHistoryKey(newest.id), {
        keys: store.keys,
        signal,
      });
    // These make the writer look, which then stores the other history.
    if (judgement.kind === 'contradicted' && !judgement.isRevert && !standing.dispute)
      await this.verdicts.record(judgement.sourceIds, 'suspected', { ...seat, signal });
    return { ...result, judgement };
  }

  /**
   * Tells whether a comparison with this lineage can end a dispute. An `e2d backup` that has stored
   * no snapshot in the disputed lineage may back up a clone, which has the same IDs.
   */
  mayEnd({ since: { record } }: Dispute, lineage: string): boolean {
    const isOwn = record.external === undefined || this.writtenLineages.has(lineage);
    return isOwn && record.lineage === lineage;
  }

  /** Returns what is known about this member and this end of the backup, if it has objected. */
  heard({ url }: EtcdEndpoint, { verified }: StoredEnd): Evidence | null {
    const last = this.#last;
    return last?.url === url && last.hash === verified.hash ? last.evidence : null;
  }

  /** Call this if the member that has objected may have other data now. */
  forgetObjection(): void {
    this.#last = null;
  }

  /** Throws `DamagedMemberError` unless this member, which differs, must start a new history. */
  ask(objection: Objection): Promise<Evidence> {
    const asking = this.#asking.then(() => this.#ask(objection));
    this.#asking = asking.catch(() => undefined);
    return untilAborted(asking, objection.signal);
  }

  /**
   * Reads other members until one has the keys of a snapshot that the backup cannot vouch for.
   * Throws `DamagedMemberError` if a majority has other keys.
   */
  confirm(snapshot: Unvouched): Promise<Confirmation> {
    const limitMs = readLimitMs(snapshot.sizeBytes);
    return this.#within(limitMs, snapshot.signal, (inTime) => this.#confirm(snapshot, inTime));
  }

  async #confirm(
    { endpoint, keys, signal }: Unvouched,
    readUntil: AbortSignal,
  ): Promise<Confirmation> {
    // S30: the snapshot is complete, so it is stored although its member has stopped.
    const seat = await untilAborted(seatOf(endpoint, readUntil), readUntil).catch(() => null);
    if (seat === null || seat.voters.length < 2) return 'unconfirmed';
    const [end, where] = [endOfKeys(keys), { ...seat, signal }];
    const own = measurementOf(seat.memberId, 'intact', end.verified.digest);
    const known = [{ ...own, ...(await copyOf(endpoint, signal)) }];
    const voters = seat.voters.map(({ id }) => id);
    const isEnough = (measurements: readonly Measurement[]) =>
      confirmsHistory({ voters, measurements });
    const evidence = await this.#gather({
      endpoint,
      seat,
      end,
      known,
      isEnough,
      readUntil,
      signal,
    });
    const judgement = judgeUnvouched(evidence);
    if (judgement === 'outvoted') {
      this.#lastResortId = null;
      await this.verdicts.record([seat.memberId], 'differs', where);
      throw new DamagedMemberError(endpoint.url);
    }
    // These are measured again once the backup has the snapshot.
    const differing = evidence.measurements.filter((one) => !isIntact(one));
    await this.verdicts.record(idsOf(differing), 'suspected', where);
    return judgement;
  }

  /** A snapshot that was judged counts as the daily comparison of its member. */
  async noteRead(endpoint: EtcdEndpoint, signal: AbortSignal): Promise<void> {
    const status = await endpoint.status({ signal }).catch(() => null);
    if (status) this.readAtMs.set(status.memberId, this.#deps.clock.nowMs());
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
        const result = await work(member);
        this.noteChoice(null);
        return { result };
      } catch (error) {
        if (error instanceof DamagedMemberError) return null;
        throw error;
      }
    };
    const own = await attempt(endpoint);
    if (own !== null) return own.result;
    const seat = { ...(await seatOf(endpoint, signal)), signal };
    return withOtherVoters(this.#deps.otherMembers, seat, async (reached) => {
      for (const member of reached) {
        const done = await attempt(member.endpoint);
        if (done !== null) return done.result;
      }
      this.noteChoice(seat.memberId);
      throw new DamagedMemberError(endpoint.url);
    });
  }

  /** S30: if only a refused member answers for long, it is backed up in a disputed history. */
  noteChoice(refusedId: MemberId | null): void {
    const nowMs = this.#deps.clock.nowMs();
    this.#refusedSinceMs = refusedId === null ? null : (this.#refusedSinceMs ?? nowMs);
    if (nowMs - (this.#refusedSinceMs ?? nowMs) >= lastResortAfterMs)
      this.#lastResortId = refusedId;
  }

  /** Throws `DamagedMemberError` for a member that is already known to be damaged. */
  async refuseDamaged(endpoint: EtcdEndpoint, signal: AbortSignal): Promise<void> {
    this.verdicts.note((await this.#deps.open?.())?.catalogue.lastListing);
    if (this.verdicts.damaged.length + this.sides.size === 0) return;
    if (this.isDamaged(await seatOf(endpoint, signal))) throw new DamagedMemberError(endpoint.url);
  }

  isDamaged({ clusterId, memberId, voters }: Seat): boolean {
    if (memberId === this.#lastResortId) return false;
    const damaged = this.verdicts.damagedAmong(clusterId, voters);
    // S30: an operator may have replaced every member of the side that the backup has followed.
    const side = voters.some(({ id }) => this.sides.get(id)) ? this.sides.get(memberId) : undefined;
    return !(side ?? !damaged.some(({ id }) => id === memberId));
  }

  /** The deadline ends with the work, because its timer would keep a command from exiting. */
  async #within<T>(ms: number, signal: AbortSignal, work: (inTime: AbortSignal) => Promise<T>) {
    const link = linkedTo(signal);
    try {
      return await work(deadline(ms, link.signal, this.#deps.clock));
    } finally {
      link.abort(undefined);
      link.release();
    }
  }

  async #ask({ endpoint, keys, isMalformed, signal, ...objection }: Objection): Promise<Evidence> {
    const hasOtherKeys = keys !== null && contradicts(keys, objection.end);
    const end = hasOtherKeys || isMalformed ? verifiedPartOf(objection.end) : objection.end;
    const isBehind = keys === null || keys.revision < end.point.revision;
    const finding = isMalformed ? 'malformed' : isBehind ? 'behind' : 'differs';
    const digest = keys && digestAtEnd(keys, end);
    if (!('memberList' in endpoint))
      return { voters: [], measurements: [measurementOf('', finding, digest)], lowerIds: [] };
    await this.refuseDamaged(endpoint, signal);
    const seat = await seatOf(endpoint, signal);
    const listing = await (await this.#deps.open?.())?.catalogue.list({ signal });
    const own = measurementOf(seat.memberId, finding, digest);
    const heard = this.heard(endpoint, end)?.measurements;
    const known = heard && (heard[0]?.finding === 'malformed') === !!isMalformed ? heard : [own];
    const inquiry = { endpoint, seat, end, known, signal };
    let found = await this.#gather(inquiry);
    if (known[0]?.finding === 'behind' && found.measurements.some(isIntact)) {
      // After a revert of all members, clients may have repeated the same writes meanwhile.
      const again = await measure({ ...seat, endpoint }, end, { ...this.#deps, signal });
      if (again === null) throw new DamagedMemberError(endpoint.url);
      if (isIntact(again)) found = { ...found, measurements: known.slice(0, 1) };
    }
    const { verified } = end;
    const hasVerifiedKeys =
      finding === 'differs' &&
      !hasOtherKeys &&
      keys?.at(verified.revision) === (verified.digest ?? '');
    const standing = await this.#standingAt(end, listing?.entries ?? [], seat, signal);
    const evidence = { ...standing, ...found, hasVerifiedKeys };
    const judgement = await this.#judge(evidence, inquiry);
    const isSource =
      judgement.kind === 'contradicted' && judgement.sourceIds.includes(own.memberId);
    this.#last = isSource ? { url: endpoint.url, hash: end.verified.hash, evidence } : null;
    if (!isSource) throw new DamagedMemberError(endpoint.url);
    return evidence;
  }

  /** The newest snapshot does not vouch for the log of an older, unconfirmed one that differs. */
  async #standingAt(
    end: StoredEnd,
    entries: readonly SnapshotEntry[],
    name: LineageOrCluster,
    signal: AbortSignal,
  ) {
    const standing = standingOf(entries, name);
    const snapshots = snapshotsOf(entries, lineageNamed(entries, name));
    const [newest, base] = [snapshots[0], snapshots.find(({ id }) => id === end.snapshot?.id)];
    const { open } = this.#deps;
    if (!open || !newest || standing.isUnconfirmed || !isStillUnconfirmed(base)) return standing;
    const isSame = await this.#within(storeTimeoutMs, signal, async (inTime) => {
      const { catalogue, keys } = await untilAborted(open(), inTime);
      const source = { objects: catalogue.store.objects, keys, signal: inTime };
      return leadsToEnd(newest.record, end, source);
    });
    return { ...standing, isUnconfirmed: isSame === false };
  }

  /** S36: reads one voter at a time, beginning with the one that has waited longest. */
  #gather(inquiry: Inquiry): Promise<Evidence> {
    const { endpoint, seat, end, known = [], firstIds = [], isEnough, signal } = inquiry;
    const { readUntil = signal, laterRevision } = inquiry;
    const deps = { ...this.#deps, signal };
    const rank = ({ memberId }: { readonly memberId: MemberId }) =>
      firstIds.includes(memberId) ? -2 : (this.readAtMs.get(memberId) ?? -1);
    return withOtherVoters(deps.otherMembers, { ...seat, signal }, async (others) => {
      const members = [{ memberId: seat.memberId, endpoint }, ...others];
      const senders = members.map((member) => member.endpoint);
      const copyIds = await findSentCopies(senders, { signal, timeoutMs: answerTimeoutMs });
      const withCopyMark = (one: Measurement): Measurement =>
        copyIds.includes(one.memberId) ? { ...one, mayBeCopy: true } : one;
      const measurements = known.map(withCopyMark);
      for (const member of members.toSorted((a, b) => rank(a) - rank(b))) {
        if (idsOf(known).includes(member.memberId) || isEnough?.(measurements)) continue;
        const reading = measure(member, end, { ...deps, laterRevision, signal: readUntil });
        const measurement = await untilAborted(reading, readUntil).catch(() => null);
        signal.throwIfAborted();
        if (measurement === null) continue;
        measurements.push(withCopyMark(measurement));
        this.readAtMs.set(member.memberId, deps.clock.nowMs());
      }
      const lowerIds = await findLowerMembers(members, deps);
      // If the whole cluster was reverted meanwhile, this connection has ended, and nothing is judged.
      if (others.length > 0 && !measurements.every(isIntact))
        await endpoint.linearizableRead({ signal, isPatient: true });
      const voters = seat.voters.map(({ id }) => id);
      // Another member's provisional verdict may be about later writes, unless its data has spread.
      const hasCopy = measurements.some(({ mayBeCopy }) => mayBeCopy);
      const isKnown = (id: MemberId) =>
        hasCopy || id === seat.memberId || this.verdicts.isCertain(seat, id);
      const damagedIds = this.verdicts.damagedIn(seat, 'differs').filter(isKnown);
      return { voters, measurements, lowerIds, damagedIds };
    });
  }

  async #judge(evidence: Evidence, { seat, signal }: Inquiry): Promise<Judgement> {
    const judgement = judgeMembers(evidence);
    const [intactIds, where] = [idsOf(evidence.measurements.filter(isIntact)), { ...seat, signal }];
    const usable = judgement.kind === 'contradicted' ? judgement.sourceIds : intactIds;
    if (usable.some((id) => id !== this.#lastResortId)) this.#lastResortId = null;
    this.sides.clear();
    if (judgement.kind === 'damaged') {
      const verdict = judgement.isProvisional ? 'differs' : 'damaged';
      await this.verdicts.record(judgement.memberIds, verdict, where);
    }
    if (judgement.kind === 'damaged' || judgement.kind === 'intact') {
      // A member always agrees with an unconfirmed history that it has supplied.
      if (!evidence.isUnconfirmed || confirmsHistory(evidence))
        await this.verdicts.record(intactIds, 'cleared', where);
      return judgement;
    }
    const measuredIds = idsOf(evidence.measurements);
    for (const id of measuredIds) this.sides.set(id, usable.includes(id));
    // The others are measured again once the majority's history is stored.
    if (judgement.kind === 'contradicted' && evidence.dispute && !judgement.isDisputed) {
      const overruled = measuredIds.filter((id) => !usable.includes(id));
      await this.verdicts.record(overruled, 'differs', where);
    }
    return judgement;
  }
}

function measurementOf(
  memberId: MemberId,
  finding: Measurement['finding'],
  digest: string | null,
): Measurement {
  return { memberId, finding, digest };
}
