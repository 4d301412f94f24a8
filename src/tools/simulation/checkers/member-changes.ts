import type { ClusterId } from '../../../../machines/facts.ts';
import { isListedAt, quorumMargin } from '../../../../machines/quorum.ts';
import type { RuleId } from '../../../../machines/rules.ts';
import { parseClusterRecord } from '../../../adapters/etcd/e2d-keys/cluster-record.ts';
import { clusterRecordKey } from '../../../adapters/etcd/e2d-keys/keys.ts';
import type { ConfigChangeEvent } from '../etcd/events.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import type { ClusterSettings, World } from '../world.ts';
import type { Checker, Violation } from './checker.ts';
import { wereKeysDeleted } from './deleted-keys.ts';
import { ReachabilityTracker } from './reachability.ts';

const hourMs = 3_600_000;
interface Removal {
  readonly atMs: number;
  readonly memberId: string;
  readonly peerUrl: string;
  readonly hadData: boolean;
  /** The e2d processes that ran then, if a full database left only them to remember it. */
  readonly witnesses: readonly SimulatedMachine['e2dProcess'][] | null;
}

/** Adding this many learners within a minute is always a violation. */
const learnerAdditionLimit = 12;
/**
 * The fraction of a timeout that must have passed. A node's clock may drift, and it pauses between
 * probes.
 */
const tolerance = 0.75;
/**
 * The maximum age of the evidence for a change: the time for an endpoint to answer, plus the time
 * for the change itself.
 */
const evidenceMaxAgeMs = 2_500;

/**
 * Checks S10 to S14 when a leader appends a membership change to its log. It uses the true state of
 * the world, not what any node believes.
 */
export class MembershipChecker implements Checker {
  readonly violations: Violation[] = [];
  readonly #world: () => World;
  readonly #config: ClusterSettings;
  /** All removals, by cluster. A restore resets the count, because it clears e2d's keys (S5). */
  readonly #removals = new Map<ClusterId, readonly Removal[]>();
  /** When each learner was added, by member ID. */
  readonly #addedAtMs = new Map<string, number>();
  readonly #reachability = new ReachabilityTracker();

  constructor(settings: ClusterSettings, world: () => World) {
    this.#config = settings;
    this.#world = world;
  }

  configChanged(event: ConfigChangeEvent): void {
    switch (event.kind) {
      case 'add':
        this.#reportViolation(
          'S13',
          event,
          'it was added as a voter without being a learner first',
        );
        break;
      case 'addLearner':
        if (event.learnersBefore.length > 0)
          this.#reportViolation('S13', event, 'it was added as a second learner');
        this.#addedAtMs.set(event.memberId, event.atMs);
        this.#checkLearnerChurn(event);
        break;
      case 'promote':
        this.#checkPromotion(event);
        break;
      case 'remove':
        if (event.votersBefore.includes(event.memberId)) this.#checkRemoval(event);
        else this.#checkLearnerRemoval(event);
        break;
    }
  }

  /** Checks that learners are not added repeatedly without success (S23). */
  #checkLearnerChurn(event: ConfigChangeEvent): void {
    const recentAdditions = [...this.#addedAtMs.values()].filter(
      (atMs) => atMs > event.atMs - 60_000,
    );
    if (recentAdditions.length !== learnerAdditionLimit) return;
    this.#reportViolation(
      'S23',
      event,
      `${recentAdditions.length} learners were added within a minute`,
    );
  }

  #checkPromotion(event: ConfigChangeEvent): void {
    const lag = event.lagEntries;
    // The leader may have advanced a little since the learner was found to be in sync.
    if (lag === null || lag <= 1_000) return;
    this.#reportViolation('S13', event, `the learner was promoted while ${lag} entries behind`);
  }

  /**
   * Checks that a learner had time to catch up before its removal. A learner whose disk was lost or
   * never written may be replaced immediately (S12).
   */
  #checkLearnerRemoval(event: ConfigChangeEvent): void {
    const { memberId, atMs } = event;
    if (this.#isRequested(event)) return;
    // S38: a copy of a damaged member is discarded at once.
    const isCopy = ({ disk: { kept } }: SimulatedMachine) =>
      kept?.memberId === memberId && kept.damage?.isCopy;
    if (this.#world().machines.some(isCopy)) return;
    const elapsedMs = atMs - (this.#addedAtMs.get(memberId) ?? Number.NEGATIVE_INFINITY);
    if (!this.#hasItsData(event) || elapsedMs >= this.#config.learnerTimeoutMs * tolerance) return;
    this.#reportViolation(
      'S13',
      event,
      `the learner had only ${Math.round(elapsedMs)} ms to catch up`,
    );
  }

  #checkRemoval(event: ConfigChangeEvent): void {
    if (event.learnersBefore.length > 0)
      this.#reportViolation('S14', event, 'it was removed while a learner was joining');
    if (this.#isRequested(event)) {
      this.#checkRequestedRemoval(event);
      return;
    }
    this.#checkQuorum(event);
    this.#checkLimit(event);
    this.#checkDowntime(event);
  }

  #checkQuorum(event: ConfigChangeEvent): void {
    const { votersBefore, memberId } = event;
    const healthyBefore = this.#knownHealthy(event);
    const before = quorumMargin(healthyBefore.length, votersBefore.length);
    const remainingVoters = votersBefore.filter((id) => id !== memberId);
    const remainingHealthy = healthyBefore.filter((id) => id !== memberId);
    const after = quorumMargin(remainingHealthy.length, remainingVoters.length);
    if (before < 0 && !healthyBefore.includes(memberId) && before + this.#justFailed(event) >= 0) {
      return void this.#world().accept('voter-failed-during-removal');
    }
    if (before < 0)
      this.#reportViolation('S11', event, 'the cluster had no quorum before the removal');
    if (after < 0 || after < before) {
      this.#reportViolation('S11', event, `the quorum margin drops from ${before} to ${after}`);
    }
    if (healthyBefore.includes(memberId))
      this.#reportViolation('S11', event, 'it was removed while healthy');
  }

  /** Counts the other voters that failed too recently for any node to know. */
  #justFailed(event: ConfigChangeEvent): number {
    return this.#othersDown(event)
      .map((member) => this.#unreachableMs({ ...event, member }))
      .filter((awayMs) => awayMs > 0 && awayMs <= evidenceMaxAgeMs).length;
  }

  #othersDown({ clusterId, memberId, votersBefore, healthyBefore }: ConfigChangeEvent) {
    const members = this.#world().etcd.clusters().get(clusterId)?.members ?? [];
    return members.filter(
      ({ id }) => id !== memberId && votersBefore.includes(id) && !healthyBefore.includes(id),
    );
  }

  /** Checks the hourly limit on automatic removals (S14). */
  #checkLimit(event: ConfigChangeEvent): void {
    const { clusterId, memberId, atMs } = event;
    const world = this.#world();
    const peerUrl = event.member.peerUrls.join();
    const hadData = this.#hasItsData(event);
    const removals = this.#removals.get(clusterId) ?? [];
    const running = world.machines.flatMap(({ e2dProcess }) => e2dProcess ?? []);
    const witnesses = event.isFull ? running : null;
    this.#removals.set(clusterId, [...removals, { atMs, memberId, peerUrl, hadData, witnesses }]);
    // The count is kept in etcd, so it is lost when a client deletes it or all disks roll back.
    const resetAtMs = wereKeysDeleted(world, clusterId) ? (world.keysDeletedAtMs ?? 0) : 0;
    const recent = removals
      .filter((one) => one.atMs > Math.max(resetAtMs, atMs - hourMs) && !world.isForgotten(one))
      .filter((one) => one.memberId !== memberId);
    // A machine that loses its disk repeatedly counts once, and does not block its replacement.
    const counted = recent.filter((one) => hadData || one.peerUrl !== peerUrl);
    const size = countRemovals(counted);
    const overrides = world.machines.map(({ maxRemovalsPerHour }) => maxRemovalsPerHour ?? 0);
    const cap = Math.max(this.#config.maxRemovalsPerHour, ...overrides);
    if (size < cap) {
      if (new Set(recent.map((one) => one.memberId)).size >= cap)
        world.accept('repeated-disk-loss');
      return;
    }
    const isRemembered = (one: Removal) =>
      one.witnesses === null || running.some((process) => one.witnesses?.includes(process));
    if (countRemovals(counted.filter(isRemembered)) < cap)
      return void world.accept('forgotten-removal');
    this.#reportViolation(
      'S14',
      event,
      `${size} members were already removed within the hour, and the limit is ${cap}`,
    );
  }

  /**
   * Checks whether an operator requested a smaller cluster or the removal of this member. The
   * cluster record shows that the request is still active. It is not proof on its own, because e2d
   * also writes that record.
   */
  #isRequested(event: ConfigChangeEvent): boolean {
    const { clusterId, memberId, votersBefore, learnersBefore } = event;
    const { etcd, askedToLeave, requestedSizes } = this.#world();
    const value = etcd.durable(clusterId).get(clusterRecordKey);
    const record = value === undefined ? null : parseClusterRecord({ value });
    const { wantedSize = Number.POSITIVE_INFINITY, leaving = [] } = record ?? {};
    if (askedToLeave.has(memberId) && leaving.some(({ id }) => id === memberId)) return true;
    const size = votersBefore.length + learnersBefore.length;
    return requestedSizes.has(wantedSize) && size > wantedSize;
  }

  /** Checks that a healthy member leaves only while all others are healthy (S25). */
  #checkRequestedRemoval(event: ConfigChangeEvent): void {
    const { healthyBefore, memberId, leaderId } = event;
    if (memberId === leaderId) this.#reportViolation('S25', event, 'the leader was removed');
    if (!healthyBefore.includes(memberId) || this.#unreachableMs(event) > 0) return;
    const unreachable = this.#othersDown(event).filter(
      (member) => this.#unreachableMs({ ...event, member }) > evidenceMaxAgeMs,
    );
    if (unreachable.length === 0) return;
    this.#reportViolation(
      'S25',
      event,
      `it was removed although ${unreachable.map(({ name }) => name).join()} had long been unreachable`,
    );
  }

  /**
   * Returns the voters that were healthy before the change. Excludes the changed member if it
   * returned too recently for any node to know.
   */
  #knownHealthy(event: ConfigChangeEvent): readonly string[] {
    const { healthyBefore, memberId } = event;
    return this.#unreachableMs(event) > 0
      ? healthyBefore.filter((id) => id !== memberId)
      : healthyBefore;
  }

  /** Returns how long the member has been unreachable from the leader, in milliseconds. */
  #unreachableMs({ member, leaderId, atMs }: ConfigChangeEvent): number {
    const { machines } = this.#world();
    const observed = machines.find(({ config }) => isListedAt(member, config.urls.peerAdvertise));
    const leader = machines.find(({ disk }) => disk.data?.memberId === leaderId);
    if (observed === undefined || leader === undefined) return 0;
    return this.#reachability.awayMs(leader.name, observed.name, atMs, evidenceMaxAgeMs);
  }

  /** Checks that a removed member was down for the whole timeout (S11), or lost its data (S12). */
  #checkDowntime(event: ConfigChangeEvent): void {
    const awayMs = this.#unreachableMs(event);
    if (awayMs >= this.#config.healthCheckTimeoutMs * tolerance) return;
    if (!this.#hasItsData(event)) {
      const world = this.#world();
      if (world.rolledBackMembers.has(event.memberId)) world.accept('disk-rolled-back');
      return;
    }
    this.#reportViolation(
      'S11',
      event,
      `it still has its data and was unreachable for only ${Math.round(awayMs)} ms`,
    );
  }

  /** Tells whether a machine has the member's data. An older copy does not count (S2). */
  #hasItsData({ memberId }: ConfigChangeEvent): boolean {
    const { machines } = this.#world();
    return machines.some(({ disk }) => disk.kept?.memberId === memberId && !disk.isOlderCopy);
  }

  /** Must be called frequently. */
  check(world: World): void {
    this.#reachability.check(world);
  }

  #reportViolation(
    rule: RuleId,
    { memberId, atMs }: Pick<ConfigChangeEvent, 'memberId' | 'atMs'>,
    reason: string,
  ): void {
    this.violations.push({ rule, sentence: `member ${memberId}: ${reason}`, atMs });
  }
}

function countRemovals(removals: readonly Removal[]): number {
  return new Set(removals.map((one) => (one.hadData ? one.memberId : one.peerUrl))).size;
}
