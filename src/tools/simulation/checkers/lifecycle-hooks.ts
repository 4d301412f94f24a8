import { isListedAt, quorumOf } from '../../../../machines/quorum.ts';
import type { Scaler } from '../auto-scaling/scaler.ts';
import type { ConfigChangeEvent } from '../etcd/events.ts';
import type { WorldEvent } from '../events.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import type { World } from '../world.ts';
import { storedUpTo } from './backup-lifetime.ts';
import type { Checker, Violation } from './checker.ts';
import { describeNode } from './liveness.ts';
import { ReachabilityTracker } from './reachability.ts';

/** A member that returned more recently than this may still be removed as dead (S11). */
const evidenceMaxAgeMs = 2_500;
/** The time in which an undisturbed e2d must read its hook and send a heartbeat. */
const heartbeatDueMs = 25_000;

/** Checks what e2d promises for the lifecycle hooks of an Auto Scaling group. */
export class LifecycleHookChecker implements Checker {
  readonly violations: Violation[] = [];
  readonly #world: World;
  readonly #scaler: Pick<Scaler, 'group' | 'isDone'>;
  readonly #size: number;
  readonly #reachability = new ReachabilityTracker();
  /** When a fault last kept each machine's e2d from reaching AWS. */
  readonly #disturbedAtMs = new Map<string, number>();
  /** The machines that have been a voter, or have run alongside a full cluster. */
  readonly #wereReady = new Set<string>();
  #lowestCapacity: number;

  constructor(world: World, scaler: Pick<Scaler, 'group' | 'isDone'>) {
    this.#world = world;
    this.#scaler = scaler;
    this.#size = scaler.group.capacity;
    this.#lowestCapacity = this.#size;
  }

  check(world: World): void {
    const { group } = this.#scaler;
    this.#lowestCapacity = Math.min(this.#lowestCapacity, group.capacity);
    if (this.#scaler.isDone) return;
    this.#reachability.check(world);
    const hasOutage = group.plan.outages.some(({ kind }) => group.hasOutage(kind));
    for (const { machine } of group.instances) {
      if (hasOutage || machine.e2dProcess?.time.isRunning !== true) {
        this.#disturbedAtMs.set(machine.name, world.time.nowMs());
      }
    }
    this.stepped();
  }

  /** A cluster may be full for only a moment between a node's start and the next removal. */
  stepped(): void {
    for (const { machine, state } of this.#scaler.group.instances) {
      if (state === 'Pending:Wait' && this.#isReady(machine)) this.#wereReady.add(machine.name);
    }
  }

  happened(event: WorldEvent): void {
    if (!('machine' in event)) return;
    const machine = this.#world.machines.find(({ name }) => name === event.machine);
    if (machine === undefined) return;
    if (event.kind === 'launchCompleted') this.#checkLaunch(machine);
    if (event.kind === 'instanceReleased') this.#checkRelease(machine);
    if (event.kind === 'hookTimedOut') this.#checkTimeout(machine);
  }

  /** Healthy members leave one at a time, or after a scale-in down to a majority of the size. */
  configChanged(event: ConfigChangeEvent): void {
    const { kind, member, leaderId, votersBefore, healthyBefore, atMs } = event;
    if (kind !== 'remove' || !healthyBefore.includes(member.id)) return;
    // The `member-changes` checker judges automatic removals.
    if (!this.#world.askedToLeave.has(member.id)) return;
    const fewest = Math.max(quorumOf(this.#size), Math.min(this.#size - 1, this.#lowestCapacity));
    if (votersBefore.length > fewest) return;
    const leader = this.#world.machines.find(({ disk }) => disk.data?.memberId === leaderId);
    const awayMs = this.#reachability.awayMs(
      leader?.name ?? '',
      member.name,
      atMs,
      evidenceMaxAgeMs,
    );
    if (awayMs > 0) return;
    this.#report('S25', `${member.name} left a cluster of only ${votersBefore.length} voters`);
  }

  finish(): void {
    if (this.#scaler.isDone) return;
    const stands = this.#scaler.group.instances.map(
      ({ machine, state }) => `${state}: ${describeNode(machine)}`,
    );
    this.#report('liveness', `the Auto Scaling group did not finish: ${stands.join('; ')}`);
  }

  #checkLaunch(machine: SimulatedMachine): void {
    if (this.#wereReady.has(machine.name) || this.#isReady(machine)) return;
    this.#report('S14', `${machine.name} went into service, but is neither a voter nor a spare`);
  }

  #checkRelease(machine: SimulatedMachine): void {
    const { name, etcd } = machine;
    if (etcd?.isRunning) this.#report('S25', `${name} let AWS terminate it while etcd runs`);
    if (this.#scaler.group.capacity === 0 || this.#size === 1) this.#checkLastDisk(machine);
    else if (this.#isVoter(machine)) {
      this.#report('S25', `${name} let AWS terminate it while it is a voter`);
    }
  }

  /** S30: once a cluster's last disk may be deleted, the backup has every acknowledged write. */
  #checkLastDisk({ name, disk }: SimulatedMachine): void {
    const { store, acknowledged } = this.#world;
    const clusterId = disk.data?.clusterId;
    if (store === null || clusterId === undefined) return;
    const hasOtherDisk = this.#scaler.group
      .inState('Terminating:Wait', 'Terminating:Retained')
      .some(({ machine }) => machine.name !== name && machine.disk.data?.clusterId === clusterId);
    const last = acknowledged.findLast((write) => write.clusterId === clusterId);
    if (hasOtherDisk || storedUpTo(store, clusterId) >= Number(last?.revision ?? 0)) return;
    const missing = `revision ${last?.revision} is not backed up`;
    this.#report('S30', `${name} let AWS delete the last disk, but ${missing}`);
  }

  #checkTimeout({ name }: SimulatedMachine): void {
    const calmMs = this.#world.time.nowMs() - (this.#disturbedAtMs.get(name) ?? 0);
    if (calmMs < heartbeatDueMs) return;
    this.#report('S14', `the hook of ${name} timed out, although its e2d could send heartbeats`);
  }

  #isReady(machine: SimulatedMachine): boolean {
    if (machine.e2dProcess === null) return false;
    const clusters = [...this.#world.etcd.clusters().values()];
    const isFull = clusters.some(
      ({ members, processes }) => processes.length > 0 && members.length >= this.#size,
    );
    return isFull || this.#isVoter(machine);
  }

  #isVoter({ config }: SimulatedMachine): boolean {
    return [...this.#world.etcd.clusters().values()].some(({ members }) =>
      members.some((one) => !one.learner && isListedAt(one, config.urls.peerAdvertise)),
    );
  }

  #report(rule: Violation['rule'], sentence: string): void {
    this.violations.push({ rule, sentence, atMs: this.#world.time.nowMs() });
  }
}
