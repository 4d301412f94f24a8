import type { ClusterId, MemberId } from '../../../../machines/facts.ts';
import { isSecure } from '../../../../machines/schemes.ts';
import type { StatusReport } from '../../../../machines/status-report.ts';
import type { ConfigChangeEvent } from '../etcd/events.ts';
import {
  expectedMachines,
  isHealthyAndReported,
  isUnresponsive,
  needsCertificates,
  reportsHealthy,
  servingMachines,
  votersOf,
} from '../health.ts';
import { runningNeighbourSizes } from '../neighbour.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import { notableStates } from '../state-text.ts';
import { statusOf } from '../status-of.ts';
import type { SimulatedStore } from '../store/simulated-store.ts';
import type { World } from '../world.ts';
import { lineageIn } from './backup-retention.ts';
import { intactSnapshots } from './change-log.ts';
import type { Checker, Violation } from './checker.ts';
import { IsolationTracker } from './isolation.ts';
import { unprovedSegments } from './unproved-segments.ts';

/** A waiting node tries again at intervals, and gives no reason during an attempt. */
const attemptMs = 2_000;

/**
 * Checks that the cluster becomes healthy once all faults are healed, unless the world gives a
 * reason to wait. A node that waits must also name its rule, but naming one is not a reason.
 */
export class LivenessChecker implements Checker {
  readonly violations: Violation[] = [];
  /** True when the cluster was healthy at the end. */
  isWell = false;
  /** The name, state and blocker of each node that is unhealthy at the end. */
  stands: readonly string[] = [];
  readonly #isolation = new IsolationTracker();
  /** The removed members of each cluster that may count toward the hourly limit (S14). */
  readonly #removed = new Map<ClusterId, Set<MemberId>>();

  /** Must be called frequently. */
  check(world: World): void {
    this.#isolation.check(world);
  }

  configChanged(event: ConfigChangeEvent): void {
    const { kind, clusterId, memberId, votersBefore, healthyBefore } = event;
    // Learners do not count, and a healthy voter leaves only on request (S25).
    if (kind !== 'remove' || !votersBefore.includes(memberId)) return;
    if (healthyBefore.includes(memberId)) return;
    this.#removed.set(clusterId, (this.#removed.get(clusterId) ?? new Set()).add(memberId));
  }

  /** Runs the world until `endMs`, and lets an attempt that has just interrupted a wait finish. */
  async runToEnd(world: World, endMs: number): Promise<void> {
    const { time } = world;
    await time.runUntil(endMs - attemptMs);
    const waiting = world.machines.filter((one) => !reportsHealthy(one) && blockerOf(one) !== null);
    await time.runUntil(endMs);
    const isTrying = (one: SimulatedMachine) => !reportsHealthy(one) && blockerOf(one) === null;
    while (waiting.some(isTrying) && time.nowMs() < endMs + attemptMs)
      await time.runUntil(time.nowMs() + 100);
  }

  finish(world: World): void {
    this.isWell = isHealthyAndReported(world);
    if (this.isWell) return;
    const serving = servingMachines(world);
    const unhealthy = expectedMachines(world).filter(
      (machine) => !serving.includes(machine) || !reportsHealthy(machine),
    );
    this.stands = unhealthy.map(describeNode);
    const isSplit = clustersOf(serving).length > 1;
    if (isSplit) this.#checkSplit(world, serving);
    const stuck = unhealthy.filter((one) => isUnresponsive(one) || blockerOf(one) === null);
    for (const machine of stuck) this.#reportViolation(world, describeNode(machine));
    if (stuck.length > 0 || (isSplit && unhealthy.length === 0)) return;
    const stallMessage = this.#stallReason(world, { serving, unhealthy });
    if (stallMessage !== null)
      this.#reportViolation(world, `${stallMessage}: ${this.stands.join('; ')}`);
  }

  /**
   * Checks that all serving clusters but the newest were isolated from their replacement, and that
   * every serving node asks an operator to choose (S15).
   */
  #checkSplit(world: World, serving: readonly SimulatedMachine[]): void {
    const ids = world.clusterIds.filter((id) => clustersOf(serving).includes(id));
    if (!ids.slice(0, -1).every((id) => this.#isolation.wasIsolated(id))) {
      this.#reportViolation(
        world,
        `clusters ${ids.join(', ')} are all serving, and no partition explains it`,
      );
      return;
    }
    for (const machine of expectedMachines(world).filter((one) => serving.includes(one))) {
      const blocker = blockerOf(machine);
      if (!isUnresponsive(machine) && blocker?.rule === 'S15' && blocker.command !== null) continue;
      this.#reportViolation(
        world,
        `two clusters are serving, but ${machine.name} does not ask for an operator`,
      );
    }
  }

  /** Returns why the unhealthy nodes should have recovered, or null if they may keep waiting. */
  #stallReason(world: World, { serving, unhealthy }: Nodes): string | null {
    if (lacksThirdNode(world, serving)) return null;
    if (serving.length === 0 && quorumNeedsStoppedE2d(world)) return null;
    const isLeftOut = (machine: SimulatedMachine) => needsCertificates(world, machine);
    if (unhealthy.length > 0 && unhealthy.every(isLeftOut)) return null;
    const hasAllData = world.machines.every(
      ({ disk, dataLost }) => !dataLost && disk.state !== 'unreadable',
    );
    if (this.#isBlockedByCap(world, { serving, unhealthy })) return null;
    if (hasAllData && !isBootstrapBlocked(world)) {
      return 'no data was lost, but the cluster is not healthy';
    }
    if (unhealthy.some((machine) => hasQuorumOfDisks(world, machine, serving))) {
      return 'a quorum of disks is available, but their members are not serving';
    }
    if (this.#canRejoin(world, { serving, unhealthy })) {
      return 'the cluster is serving and may replace members, but a node has not rejoined';
    }
    return canRestore(world) ? 'all disks are lost, but an intact backup was not restored' : null;
  }

  /**
   * Tells whether only removed members are left out, because etcd admits none while a voter is
   * permanently down, and the limit on removals forbids removing that voter (S14).
   */
  #isBlockedByCap(world: World, { serving, unhealthy }: Nodes): boolean {
    const [clusterId, other] = clustersOf(serving);
    if (clusterId === undefined || other !== undefined || unhealthy.length === 0) return false;
    const removed = this.#removed.get(clusterId) ?? new Set();
    const { ids } = votersOf(world, clusterId);
    const isLeftOut = ({ disk, config }: SimulatedMachine) =>
      removed.has(disk.data?.memberId ?? '') && removed.size >= config.maxRemovalsPerHour;
    const isDeadVoter = (machine: SimulatedMachine) =>
      !expectedMachines(world).includes(machine) &&
      !serving.includes(machine) &&
      ids.includes(machine.disk.data?.memberId ?? '');
    return unhealthy.every(isLeftOut) && world.machines.some(isDeadVoter);
  }

  /**
   * Tells whether nothing prevents the unhealthy nodes from joining: only the newest cluster
   * serves, every e2d is present, and the limit on removals is not reached (S14).
   */
  #canRejoin(world: World, { serving, unhealthy }: Nodes): boolean {
    const [clusterId, other] = clustersOf(serving);
    if (clusterId === undefined || other !== undefined || world.hasSuccessor(clusterId)) {
      return false;
    }
    const removals = this.#removed.get(clusterId)?.size ?? 0;
    return (
      expectedMachines(world).length === world.machines.length &&
      unhealthy.some(({ config }) => removals < config.maxRemovalsPerHour)
    );
  }

  #reportViolation({ time }: World, message: string): void {
    this.violations.push({ rule: 'liveness', sentence: message, atMs: time.nowMs() });
  }
}

interface Nodes {
  readonly serving: readonly SimulatedMachine[];
  readonly unhealthy: readonly SimulatedMachine[];
}

function clustersOf(machines: readonly SimulatedMachine[]): readonly ClusterId[] {
  return [...new Set(machines.flatMap(({ disk }) => disk.data?.clusterId ?? []))];
}

/** Tells whether a single member could grow only to two, which tolerate no failure (S13). */
function lacksThirdNode(world: World, serving: readonly SimulatedMachine[]): boolean {
  const [clusterId] = clustersOf(serving);
  if (clusterId === undefined || serving.length > 1) return false;
  return votersOf(world, clusterId).ids.length === 1 && expectedMachines(world).length === 2;
}

/**
 * Tells whether a quorum needs a voter whose etcd has exited while its e2d is permanently down.
 * Lost machines count as down too, but are no excuse on their own. Only an operator can start that
 * etcd, and the repair afterwards checks that status says so (S28).
 */
function quorumNeedsStoppedE2d(world: World): boolean {
  const clusterId = world.clusterIds.at(-1);
  if (clusterId === undefined) return false;
  const { ids, quorum } = votersOf(world, clusterId);
  const down = world.machines.filter(
    ({ isGone, isE2dGone, etcd, disk }) =>
      (isGone || isE2dGone) && !etcd?.isRunning && ids.includes(disk.data?.memberId ?? ''),
  );
  return down.some(({ isE2dGone }) => isE2dGone) && ids.length - down.length < quorum;
}

/**
 * Tells whether a node and a quorum of the newest cluster have their data. Older copies of a disk
 * count only when every node has a voter's data and none serves, because then no other disk can
 * have what the copies lack (S2).
 */
function hasQuorumOfDisks(
  world: World,
  machine: SimulatedMachine,
  serving: readonly SimulatedMachine[],
): boolean {
  const { kept } = machine.disk;
  if (kept === null || kept.clusterId !== world.clusterIds.at(-1)) return false;
  const { ids, quorum } = votersOf(world, kept.clusterId);
  const isVoter = ({ disk }: SimulatedMachine) => ids.includes(disk.kept?.memberId ?? '');
  if (!isVoter(machine)) return false;
  const expected = expectedMachines(world);
  if (expected.every(isVoter) && !expected.some((one) => serving.includes(one))) return true;
  const current = expected.filter((one) => isVoter(one) && !one.disk.isOlderCopy);
  return current.includes(machine) && current.length >= quorum;
}

/**
 * Tells whether an automatic restore is due (S4): every node has lost its disk but still has its
 * identity file, and the backup store holds only intact backups, all of that one cluster or of its
 * known `copies`. Nodes that were halfway through the switch to TLS wait for an operator (S7).
 */
export function canRestore(world: World, copies: readonly ClusterId[] = []): boolean {
  const { machines, store, clusterIds } = world;
  const [clusterId, other] = clusterIds;
  if (store === null || clusterId === undefined || other !== undefined) return false;
  const isReady = ({ disk, identity, config }: SimulatedMachine) =>
    disk.isEmpty && identity?.clusterId === clusterId && config.snapshots?.restorePolicy === 'auto';
  const ownSnapshots = intactSnapshots(store).filter(
    ({ keyspace }) => keyspace.clusterId === clusterId && lineageIn(keyspace) !== null,
  );
  const ofCopies = intactSnapshots(store).filter(({ keyspace }) =>
    copies.includes(keyspace.clusterId),
  );
  const schemes = new Set(machines.map(({ config }) => isSecure(config.urls.peerAdvertise)));
  return (
    schemes.size === 1 &&
    expectedMachines(world).filter(isReady).length === machines.length &&
    ownSnapshots.length > 0 &&
    ownSnapshots.length + ofCopies.length === store.entries.length &&
    store.damagedSegments.size === 0 &&
    !endsUnproved(store)
  );
}

/** S35: only an operator may decide about last changes that were never compared with etcd. */
function endsUnproved(store: SimulatedStore): boolean {
  const [lastKey = ''] =
    [...store.objects].findLast(([, { kind }]) => kind === 'segment' || kind === 'record') ?? [];
  const unproved = unprovedSegments(store);
  const before = store.segments.findLast(([key]) => !unproved.has(key))?.[1].etcdPids ?? [];
  // An etcd process that ran throughout rules out a revert.
  const hasSurvivor = store.segments.at(-1)?.[1].etcdPids?.some((pid) => before.includes(pid));
  return unproved.has(lastKey) && !hasSurvivor;
}

/**
 * Tells whether no cluster has formed, and S7 forbids it: the backup store has snapshots, a node is
 * permanently down, or gossip shows a running cluster.
 */
function isBootstrapBlocked(world: World): boolean {
  const { clusterIds, store, machines } = world;
  return (
    clusterIds.length === 0 &&
    ((store !== null && store.entries.length > 0) ||
      expectedMachines(world).length < machines.length ||
      runningNeighbourSizes(world).length > 0)
  );
}

/** Returns what `e2d status` shows that the node waits for. */
function blockerOf(machine: SimulatedMachine): StatusReport['waitingFor'] {
  return statusOf(machine)?.waitingFor ?? null;
}

export function describeNode(machine: SimulatedMachine): string {
  const { e2dProcess, name } = machine;
  if (e2dProcess === null) return `${name} is not running`;
  const state = notableStates(e2dProcess.node.driver.snapshot.charts);
  if (isUnresponsive(machine)) return `${name} is stuck in ${state}`;
  const blocker = blockerOf(machine);
  const reason = blocker
    ? `is waiting under rule ${blocker.rule}: ${blocker.sentence}`
    : 'gives no reason for waiting';
  return `${name} is in ${state}, and ${reason}`;
}
