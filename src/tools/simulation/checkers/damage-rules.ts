import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import type { MemberId } from '../../../../machines/facts.ts';
import { recordKey } from '../../../cluster/backup/listing/layout.ts';
import { type DamageLedger, differs } from '../damage-ledger.ts';
import type { Keyspace } from '../etcd/keyspace.ts';
import type { RaftMember } from '../etcd/member.ts';
import type { KnownRisk } from '../known-risks.ts';
import type { SimulatedStore, StoreChange } from '../store/simulated-store.ts';
import { intactSnapshots } from './change-log.ts';
import {
  comparableRevisions,
  contradicts,
  damagedSnapshots,
  hasOpenDispute,
  hasVerdict,
} from './hidden-damage.ts';

/** Members with the same applied index and different revisions are named within this time. */
const namingLimitMs = 120_000;
/** A writer asks the other members at most this long before it stores what it has found. */
const askingMs = 10_000;

/** What the rules need of a managed cluster, or of one that `e2d backup` reads. */
export interface DamageScene {
  readonly store: SimulatedStore;
  readonly damage: DamageLedger;
  nowMs(): number;
  runningMembers(): readonly RaftMember[];
  /** The voters that take part in the quorum, and that e2d can reach. */
  reachableVoters(): readonly RaftMember[];
  /** True while no fault keeps e2d from its work. */
  isCalm(): boolean;
  /** Tells whether e2d has named a member, or reports a dispute. */
  isNamed(member: RaftMember): boolean;
  /** Tells whether etcd or e2d has restarted since the backup last grew before the damage. */
  hasRestarted(): boolean;
  /** True if a fault has really reverted the cluster. */
  wasReverted(): boolean;
  accept(risk: KnownRisk): void;
  report(rule: 'S38' | 'liveness', sentence: string): void;
}

/** Returns the member that a new object has this verdict about, if it has. */
export function accusedMember(
  { kind, key }: StoreChange,
  verdict: 'damaged' | 'differs' | 'suspected' = 'damaged',
): MemberId | undefined {
  const [directory, , memberId, name] = key.split('/');
  const isVerdict = directory === 'e2d.verdicts' && name?.endsWith(`-${verdict}`);
  return kind === 'objectCreated' && isVerdict ? memberId : undefined;
}

/** Tells whether a new snapshot starts another history as a revert, which status then reports. */
export function claimsRevert(record: SnapshotRecord, store: SimulatedStore): boolean {
  const { lineage, ordinal, contradiction, followsRestore, dataLoss } = record;
  if (contradiction) return contradiction.isRevert && !contradiction.isDisputed;
  const earlier = store.snapshots.filter(
    (one) => one.record.lineage === lineage && one.id !== record.id,
  );
  if (earlier.length === 0) return followsRestore === true && !dataLoss;
  return (
    earlier.every((one) => one.record.ordinal < ordinal) &&
    earlier.some((one) => one.record.ordinal === ordinal - 1)
  );
}

/** The parts of S38 that are the same for managed nodes and for `e2d backup`. */
export class DamageRules {
  readonly #scene: DamageScene;
  /** The last process of each damaged member, which still shows its keys after it has ended. */
  readonly #damaged = new Map<MemberId, RaftMember>();
  /** When e2d last could not have asked an intact voter. */
  #aloneAtMs = 0;
  /** Since when e2d could have noticed skipped writes without interruption. */
  #noticeableSinceMs: number | null = null;
  /** The known risk by which damage has entered the backup. */
  #risk: KnownRisk | null = null;

  constructor(scene: DamageScene) {
    this.#scene = scene;
  }

  /** True while the time runs in which e2d must name a member. */
  get isUnnamed(): boolean {
    const sinceMs = this.#noticeableSinceMs;
    return sinceMs !== null && this.#scene.nowMs() - sinceMs <= 2 * namingLimitMs;
  }

  /** Must be called frequently. */
  check(): void {
    const scene = this.#scene;
    if (!scene.damage.exists) return;
    for (const member of scene.runningMembers())
      if (member.data.damage) this.#damaged.set(member.id, member);
    const voters = scene.reachableVoters();
    const hasIntact = !voters.every(differs);
    // A new value repairs a member's keys, but not the history that e2d compares with the backup.
    const isOwnWitness = voters.length === 1 && voters.every(({ data }) => data.damage);
    if (!hasIntact || isOwnWitness) this.#aloneAtMs = scene.nowMs();
    const unnamed = voters.find((one) => one.machine.hasSkippedWrites && !scene.isNamed(one));
    const isNoticeable = unnamed !== undefined && hasIntact && scene.isCalm();
    this.#noticeableSinceMs = isNoticeable ? (this.#noticeableSinceMs ?? scene.nowMs()) : null;
    if (scene.nowMs() - (this.#noticeableSinceMs ?? Number.POSITIVE_INFINITY) > namingLimitMs)
      scene.report('S38', `member ${unnamed?.id} has skipped writes, and is not named in time`);
  }

  onStoreChange(change: StoreChange): void {
    this.check();
    this.#checkVerdict(change);
    const { store, damage } = this.#scene;
    const body = change.kind === 'objectCreated' ? store.objects.get(change.key) : undefined;
    if (!damage.exists) return;
    if (body?.kind === 'segment' && body.changes.some((one) => damage.beginsWith(one))) {
      damage.wasStored = true;
      this.#risk ??= 'followed-damage';
    }
    if (body?.kind !== 'record') return;
    if (body.record.contradiction && this.#scene.runningMembers().some(differs))
      damage.wasStored = true;
    if (claimsRevert(body.record, store)) this.#checkRevert();
    const [first, second] = damagedSnapshots(store, damage);
    damage.wasStored ||= first !== undefined;
    if (first !== undefined && second === undefined && recordKey(first.id) === change.key)
      this.#risk ??= this.#riskOfSnapshot(first.keyspace);
  }

  /** Reports damage that is restored without an operator, unless a known risk explains it. */
  onRestored(sentence: string): void {
    if (this.#scene.damage.wasChosen) return;
    if (this.#risk === null) this.#scene.report('S38', sentence);
    else this.#scene.accept(this.#risk);
  }

  /** Tells whether e2d could show now that this copy of a member is damaged. */
  canExpose(copy: RaftMember): boolean {
    const { store, damage } = this.#scene;
    const intact = this.#scene.reachableVoters().filter((one) => !differs(one));
    // If most voters differ, it is a dispute, in which a join goes ahead.
    const isDamage = intact.length > 0 && intact.length >= copy.config.voters.length / 2;
    const isWitness = this.#risk === null && !store.isFaulty && !hasOpenDispute(store);
    return isDamage && isWitness && contradicts(store, copy, damage);
  }

  /** Once all members can be asked, the newest backup is intact or disputed. */
  finish(): void {
    const scene = this.#scene;
    const { store, damage } = scene;
    const voters = damage.exists && !damage.wasChosen ? scene.reachableVoters() : [];
    if (voters.length < 3 || voters.every(differs) || hasOpenDispute(store)) return;
    const newest = intactSnapshots(store).find(
      ({ keyspace }) => keyspace.clusterId === voters[0]?.clusterId,
    );
    if (newest === undefined || !damage.isIn(newest.keyspace)) return;
    // e2d reads no second member while the backup vouches for the first, or once two have agreed.
    const isRestored = !this.#hasHit(voters);
    if (this.#risk !== null && (this.#risk === 'followed-damage' || damage.hasTwins || isRestored))
      scene.accept(this.#risk);
    else scene.report('S38', `the newest snapshot, ${newest.id}, is damaged`);
  }

  #checkRevert(): void {
    const scene = this.#scene;
    if (scene.wasReverted()) return;
    if (this.#looksReverted()) scene.accept('damage-like-rollback');
    else scene.report('S38', 'e2d reports a revert, but members are only damaged');
  }

  #hasHit([voter]: readonly RaftMember[]): boolean {
    return [...this.#damaged.values()].some(({ clusterId }) => clusterId === voter?.clusterId);
  }

  #checkVerdict(change: StoreChange): void {
    const scene = this.#scene;
    const { damage } = scene;
    const suspect = accusedMember(change, 'differs') ?? accusedMember(change, 'suspected');
    if (suspect !== undefined && !damage.exists && !scene.wasReverted())
      scene.report('S38', `member ${suspect} is suspected, but all members are intact`);
    const accused = accusedMember(change);
    if (accused === undefined || damage.hasHit(accused)) return;
    // Two members with the same damage have confirmed a backup that nothing else contradicts.
    if (this.#risk !== null && damage.hasTwins) scene.accept(this.#risk);
    else scene.report('S38', `member ${accused} is reported as damaged, but it is intact`);
  }

  get #wasAlone(): boolean {
    return this.#scene.nowMs() - this.#aloneAtMs <= askingMs;
  }

  /** No voter is intact, and one is behind the backup, or has other changes after a restart. */
  #looksReverted(): boolean {
    const { damage } = this.#scene;
    const hasOtherChanges = (member: RaftMember) =>
      damage.firstWrongRevision(member) >= member.machine.history.compactedAt;
    const isLikeRevert = (member: RaftMember) =>
      member.machine.hasSkippedWrites ||
      (this.#scene.hasRestarted() && (hasOtherChanges(member) || damage.hasTwins));
    return this.#wasAlone && [...this.#damaged.values()].some(isLikeRevert);
  }

  #riskOfSnapshot({ revision, clusterId }: Keyspace): KnownRisk | null {
    const { store, damage } = this.#scene;
    const hidden = [...this.#damaged.values()].filter((one) => !contradicts(store, one, damage));
    if (hidden.length === 0) return this.#looksReverted() ? 'damage-like-rollback' : null;
    if (hidden.some((one) => comparableRevisions(store, one, damage).length > 0))
      return 'followed-damage';
    const hasSecond = this.#scene
      .reachableVoters()
      .some((one) => !differs(one) && one.machine.history.compactedAt <= revision);
    // A dispute needs two histories, and without a majority either member may supply the first.
    const voters = this.#scene.reachableVoters();
    const lacksMajority = voters.filter((one) => !differs(one)).length < 2;
    const ofCluster = intactSnapshots(store).filter((one) => one.keyspace.clusterId === clusterId);
    const isFirst = ofCluster.length === 1 && voters.some((one) => hasVerdict(store, one));
    const isUndecided = !hasSecond || (isFirst && lacksMajority);
    return this.#wasAlone || isUndecided || damage.hasTwins ? 'uncontradicted-damage' : null;
  }
}

export function addsData({ kind, key }: StoreChange, store: SimulatedStore): boolean {
  const stored = store.objects.get(key)?.kind;
  return kind === 'objectCreated' && (stored === 'segment' || stored === 'record');
}
