import type { ClusterId } from '../../../../machines/facts.ts';
import { isSecure } from '../../../../machines/schemes.ts';
import type { StatusReport } from '../../../../machines/status-report.ts';
import {
  expectedMachines,
  isExpected,
  isHealthyAndReported,
  isUnresponsive,
  needsCertificates,
  reportsHealthy,
  servingClusters,
  servingMachines,
  votersOf,
} from '../health.ts';
import type { KnownRisk } from '../known-risks.ts';
import { runningNeighbours } from '../neighbour.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import { notableStates } from '../state-text.ts';
import { statusOf } from '../status-of.ts';
import type { SimulatedStore } from '../store/simulated-store.ts';
import type { World } from '../world.ts';
import { lineageIn } from './backup-retention.ts';
import { intactSnapshots } from './change-log.ts';
import type { Checker, Violation } from './checker.ts';
import { hasUnsettledDamage } from './hidden-damage.ts';
import { IsolationTracker } from './isolation.ts';
import { unprovedSegments } from './unproved-segments.ts';

/** A waiting node tries again at intervals, and gives no reason during an attempt. */
const attemptMs = 2_000;

/**
 * Checks that the cluster heals on its own, unless a fault was permanent. Then it may say why it
 * waits instead, and `repair` and `MinimalLossChecker` judge its remedy.
 */
export class LivenessChecker implements Checker {
  readonly violations: Violation[] = [];
  /** True when the cluster was healthy at the end. */
  isWell = false;
  /** The name, state and blocker of each node that is unhealthy at the end. */
  stands: readonly string[] = [];
  readonly #isolation = new IsolationTracker();

  /** Must be called frequently. */
  check(world: World): void {
    this.#isolation.check(world);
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
    if (this.isWell) {
      if (world.machines.some((one) => needsCertificates(world, one)))
        world.accept('missed-ca-rotation');
      return;
    }
    const serving = servingMachines(world);
    const unhealthy = expectedMachines(world).filter(
      (machine) => !serving.includes(machine) || !reportsHealthy(machine),
    );
    this.stands = unhealthy.map(describeNode);
    if (world.isBeyondRemedy) return;
    const isSplit = clustersOf(serving).length > 1;
    if (isSplit) this.#checkSplit(world, serving);
    const stuck = unhealthy.filter((one) => isUnresponsive(one) || blockerOf(one) === null);
    for (const machine of stuck) this.#reportViolation(world, describeNode(machine));
    if (stuck.length > 0 || (isSplit && unhealthy.length === 0)) return;
    const stall = stallReason(world, { serving, unhealthy });
    if (stall === null) world.accept(riskOfWaiting(world, { serving, unhealthy }));
    else this.#reportViolation(world, `${stall}: ${this.stands.join('; ')}`);
  }

  /**
   * Checks that all serving clusters but the newest were isolated from their replacement, and that
   * every serving node asks an operator to choose (S15).
   */
  #checkSplit(world: World, serving: readonly SimulatedMachine[]): void {
    const ids = world.clusterIds.filter((id) => clustersOf(serving).includes(id));
    if (!ids.slice(0, -1).every((id) => world.accept(this.#isolation.riskOf(world, id)))) {
      this.#reportViolation(
        world,
        `clusters ${ids.join(', ')} are all serving, and no partition explains it`,
        'S15',
      );
      return;
    }
    for (const machine of expectedMachines(world).filter((one) => serving.includes(one))) {
      const blocker = blockerOf(machine);
      if (!isUnresponsive(machine) && blocker?.rule === 'S15' && blocker.command !== null) continue;
      this.#reportViolation(
        world,
        `two clusters are serving, but ${machine.name} does not ask for an operator`,
        'S15',
      );
    }
  }

  #reportViolation({ time }: World, message: string, rule: Violation['rule'] = 'liveness'): void {
    this.violations.push({ rule, sentence: message, atMs: time.nowMs() });
  }
}

interface Nodes {
  readonly serving: readonly SimulatedMachine[];
  readonly unhealthy: readonly SimulatedMachine[];
}

function clustersOf(machines: readonly SimulatedMachine[]): readonly ClusterId[] {
  return [...new Set(machines.flatMap(({ disk }) => disk.data?.clusterId ?? []))];
}

/** Returns why the nodes should have needed no operator, or null if they may wait for one. */
function stallReason(world: World, nodes: Nodes): string | null {
  if (!hasPermanentFault(world)) return 'no data was lost, but the cluster is not healthy';
  if (hasIdleVoter(world, nodes)) {
    return 'a quorum of disks is available, but their members are not serving';
  }
  const [clusterId, other] = clustersOf(nodes.serving);
  const isNewest = clusterId !== undefined && other === undefined && !world.hasSuccessor(clusterId);
  if (isNewest && nodes.unhealthy.length > 0 && riskOfWaiting(world, nodes) === null) {
    return 'the cluster is serving and may replace members, but a node has not rejoined';
  }
  return canRestore(world) ? 'all disks are lost, but an intact backup was not restored' : null;
}

function hasPermanentFault(world: World): boolean {
  const { machines, clusterIds, store } = world;
  const isHarmed = (one: SimulatedMachine) =>
    one.dataLost ||
    hasServingRival(world, one) ||
    one.disk.state === 'unreadable' ||
    !isExpected(world, one) ||
    needsCertificates(world, one);
  // S7: the snapshots or the gossip of another cluster prevent the first start.
  const seesOther = (store?.entries.length ?? 0) > 0 || runningNeighbours(world).length > 0;
  return (
    machines.some(isHarmed) ||
    servingClusters(world).length > 1 ||
    (clusterIds.length === 0 && seesOther)
  );
}

/** Returns the known risk that makes these nodes wait, if one does. */
function riskOfWaiting(world: World, { serving, unhealthy }: Nodes): KnownRisk | null {
  const { machines, store } = world;
  const [clusterId] = clustersOf(serving);
  const loss = world.lostClusters.get(world.clusterIds.at(-1) ?? '');
  if (clusterId === undefined && loss !== undefined) {
    const isRestoreWanted = machines.every(
      ({ disk, config }) => disk.isEmpty && config.snapshots?.restorePolicy === 'auto',
    );
    if (!isRestoreWanted || !store?.entries.length) return loss;
    return usesOneScheme(world) ? 'restore-waits' : 'partly-switched-to-tls';
  }
  if (machines.some((one) => needsCertificates(world, one))) return 'missed-ca-rotation';
  if (expectedMachines(world).length < machines.length) return 'node-gone';
  if (clusterId === undefined || unhealthy.length === 0) return null;
  if (unhealthy.some(({ disk }) => world.wasRemovedFromLostCluster(disk.kept)))
    return 'standby-with-old-data';
  if (unhealthy.some((one) => hasServingRival(world, one))) return 'recovered-twice';
  const removals = countedRemovals(world, clusterId);
  return unhealthy.every(({ config }) => removals >= config.maxRemovalsPerHour)
    ? 'removal-limit'
    : null;
}

function hasServingRival(world: World, { disk }: SimulatedMachine): boolean {
  return world.recoveries.hasRival(disk.kept?.clusterId ?? '', servingClusters(world));
}

/** S14: learners do not count toward the limit, and a healthy voter leaves only on request. */
function countedRemovals({ removals }: World, clusterId: ClusterId): number {
  const counted = removals
    .filter((one) => one.clusterId === clusterId && one.votersBefore.includes(one.memberId))
    .filter(({ memberId, healthyBefore }) => !healthyBefore.includes(memberId));
  return new Set(counted.map(({ memberId }) => memberId)).size;
}

/**
 * Tells whether a voter of the newest cluster does not serve, although it and a quorum have an e2d
 * and their data. Older copies of a disk count only when every node has a voter's data and none
 * serves, because then no other disk can have what the copies lack (S2).
 */
function hasIdleVoter(world: World, { serving }: Nodes): boolean {
  const newest = world.clusterIds.at(-1) ?? '';
  // S15: its nodes may wait while another cluster serves.
  if (clustersOf(serving).some((id) => id !== newest)) return false;
  const { ids, quorum } = votersOf(world, newest);
  const voters = expectedMachines(world).filter(({ disk }) =>
    ids.includes(disk.kept?.memberId ?? ''),
  );
  if (serving.length === 0 && voters.length === world.machines.length) return true;
  const current = voters.filter(({ disk }) => !disk.isOlderCopy);
  const isIdle = (one: SimulatedMachine) =>
    !serving.includes(one) && !needsCertificates(world, one);
  return current.length >= quorum && current.some(isIdle);
}

function usesOneScheme({ machines }: World): boolean {
  return new Set(machines.map(({ config }) => isSecure(config.urls.peerAdvertise))).size === 1;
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
  return (
    usesOneScheme(world) &&
    expectedMachines(world).filter(isReady).length === machines.length &&
    ownSnapshots.length > 0 &&
    ownSnapshots.length + ofCopies.length === store.entries.length &&
    store.damagedSegments.size === 0 &&
    !hasUnsettledDamage(store, world.damage) &&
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
