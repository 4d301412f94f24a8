import { parseRestorePointName } from '../../../../machines/backup/snapshot-id.ts';
import type {
  BootstrapPlan,
  ClusterId,
  Identity,
  OperatorRestoreRequest,
} from '../../../../machines/facts.ts';
import type { RuleId } from '../../../../machines/rules.ts';
import type { DriverEntry } from '../../../cluster/shared/effects.ts';
import type { DataDir } from '../etcd/disk.ts';
import { clusterIdOf, memberIdOf } from '../etcd/identifiers.ts';
import { restoredFrom } from '../etcd/restored-data.ts';
import type { WorldEvent } from '../events.ts';
import type { SimulatedE2dProcess } from '../simulated-e2d-process.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import type { World } from '../world.ts';
import type { Checker, Violation } from './checker.ts';
import { lineageOf } from './served-writes.ts';
import { isTakenOver } from './shutdowns.ts';

/** Returns the ID of the cluster that a plan creates, computed as in etcd. */
function clusterOf({ id, members }: BootstrapPlan): ClusterId {
  return clusterIdOf(members.map(({ peerUrl }) => memberIdOf([peerUrl], id)));
}

/**
 * Checks S1, S2, S3, S4 and S9 whenever a disk changes: which data is replaced, by what, and who
 * agreed to it.
 */
export class RestoreChecker implements Checker {
  readonly violations: Violation[] = [];
  readonly #world: () => World;
  /** Restore plans, by the cluster that they create. */
  readonly #plans = new Map<ClusterId, BootstrapPlan>();
  /** All data seen on any disk, with its machine and how often that disk had been lost by then. */
  readonly #seen = new Map<
    DataDir,
    { readonly machine: SimulatedMachine; readonly wiped: number }
  >();
  /** The kinds of request that an operator has made. */
  readonly #requestedKinds = new Set<OperatorRestoreRequest['kind']>();
  /** The lineage of each snapshot, which may be pruned between a request and the choice. */
  readonly #lineages = new Map<string, string>();
  readonly #reported = new Set<DataDir>();

  constructor(world: () => World) {
    this.#world = world;
  }

  happened(event: WorldEvent): void {
    if (event.kind === 'makingWay')
      this.#checkBeforeInstall(this.#machine(event.machine), event.plan);
    if (event.kind === 'installed') this.#checkInstalled(this.#machine(event.machine), event.plan);
    if (event.kind === 'ordered' || event.kind === 'chosen') {
      for (const { id, record } of this.#world().store?.snapshots ?? [])
        this.#lineages.set(id, record.lineage);
    }
    if (event.kind === 'chosen') this.#checkChoice(event);
    if (event.kind === 'ordered') this.#requestedKinds.add(event.order.kind);
  }

  /**
   * Checks that a node agrees to a new plan only if the plan matches what the node found in the
   * backup store (S1).
   */
  stepped({ machine, entries, settings }: SimulatedE2dProcess, { effects }: DriverEntry): void {
    if (settings.snapshots === null) return;
    for (const effect of effects) {
      if (effect.kind !== 'start' || effect.src !== 'writeIdentity') continue;
      const { identity } = effect.input as { readonly identity: Identity };
      const { plan } = identity;
      if (plan?.stage !== 'acknowledged' || machine.identity?.plan?.plan.id === plan.plan.id) {
        continue;
      }
      const { snapshot } = plan.plan;
      if (this.#world().givenUp.has(snapshot?.replaces ?? '')) continue;
      const reading = lastReading(entries);
      const expectedReadings = snapshot === undefined ? ['empty'] : ['snapshot', 'ambiguous'];
      if (reading !== null && expectedReadings.includes(reading)) continue;
      // An operator's choice of snapshot overrides a failed listing.
      if (snapshot !== undefined && this.#requestedKinds.has('approve')) continue;
      const what = snapshot === undefined ? 'to create a new cluster' : `to restore ${snapshot.id}`;
      this.#reportViolation(
        'S1',
        `${machine.name} agreed ${what}, although the backup store was ${reading}`,
      );
    }
  }

  #checkChoice({
    machine,
    snapshotId,
    keyspace,
    order,
  }: Extract<WorldEvent, { kind: 'chosen' }>): void {
    if (order === null) return;
    // Other checkers allow more on an operator's request, so e2d must not invent one.
    if (!this.#requestedKinds.has(order.kind)) {
      this.#reportViolation(
        'S2',
        `${machine} acts on a request to ${order.kind} that no operator made`,
      );
    }
    if (order.snapshotId === null || order.snapshotId === snapshotId) return;
    // `ID@REVISION` names a state, and an older snapshot with its changes may lead there too.
    const { id, revision } = parseRestorePointName(order.snapshotId);
    if (revision === keyspace.revision && this.#haveSameLineage(id, snapshotId)) return;
    this.#reportViolation(
      'S4',
      `${machine} was asked for ${order.snapshotId}, but chose ${snapshotId} (${keyspace.sha256})`,
    );
  }

  #haveSameLineage(id: string, otherId: string): boolean {
    const lineage = this.#lineages.get(id);
    return id === otherId || (lineage !== undefined && lineage === this.#lineages.get(otherId));
  }

  #checkBeforeInstall(machine: SimulatedMachine, plan: BootstrapPlan): void {
    const { name, disk, identity } = machine;
    if (disk.staged?.planId !== plan.id) {
      this.#reportViolation(
        'S4',
        `${name} began installing plan ${plan.id} before its data was staged`,
      );
    }
    if (identity?.plan?.plan.id !== plan.id || identity.plan.stage !== 'launched') {
      this.#reportViolation(
        'S4',
        `${name} began installing plan ${plan.id} without agreeing to it`,
      );
    }
    const { replaces } = plan.snapshot ?? {};
    if (replaces !== undefined && this.#world().givenUp.has(replaces)) return;
    for (const holder of this.#world().machines) {
      if (!this.#holdsOldData(holder, plan)) continue;
      if (this.#world().wasRemovedFromLostCluster(holder.disk.kept)) {
        this.#world().accept('standby-with-old-data');
        continue;
      }
      const message = `${name} restores plan ${plan.id}, but ${holder.name} still has its data`;
      this.#reportViolation('S2', message);
    }
  }

  /**
   * Checks whether a disk has data of a member that its cluster still lists. Data that the plan
   * itself created does not count.
   */
  #holdsOldData({ disk }: SimulatedMachine, plan: BootstrapPlan): boolean {
    const { kept } = disk;
    if (kept === null || kept.clusterId === clusterOf(plan)) return false;
    // S29: new machines that claimed its shutdown record may replace a stopped cluster.
    if (isTakenOver(this.#world(), lineageOf(kept))) return false;
    const members = this.#world().etcd.clusters().get(kept.clusterId)?.members ?? [];
    return members.some(({ id }) => id === kept.memberId);
  }

  #checkInstalled({ name, disk }: SimulatedMachine, plan: BootstrapPlan): void {
    this.#plans.set(clusterOf(plan), plan);
    const { data } = disk;
    if (data === null) return void this.#reportViolation('S4', `${name} has installed nothing`);
    this.#checkOrigin(name, data, plan);
  }

  #checkOrigin(name: string, data: DataDir, plan: BootstrapPlan): void {
    const origin = restoredFrom(data);
    const matchesPlan =
      origin?.planId === plan.id && origin.keyspace.sha256 === plan.snapshot?.sha256;
    if (matchesPlan || this.#reported.has(data)) return;
    this.#reported.add(data);
    const found = origin === null ? 'nothing' : `${origin.keyspace.sha256} by ${origin.planId}`;
    this.#reportViolation(
      'S4',
      `${name} restored ${found}, but plan ${plan.id} specifies different content`,
    );
  }

  /** Must be called frequently. */
  check({ machines }: World): void {
    for (const machine of machines) {
      const { disk, name } = machine;
      if (disk.data !== null && !this.#seen.has(disk.data)) {
        this.#seen.set(disk.data, { machine, wiped: disk.wiped });
      }
      const plan = disk.data === null ? undefined : this.#plans.get(disk.data.clusterId);
      // A joining member has no data until the leader sends it the log.
      if (disk.data !== null && plan !== undefined && disk.data.log.length > 0) {
        this.#checkOrigin(name, disk.data, plan);
      }
    }
    for (const [data, { machine, wiped }] of this.#seen) {
      const { disk, name } = machine;
      if (disk.holds(data)) continue;
      this.#seen.delete(data);
      if (disk.wiped !== wiped) continue;
      this.#reportViolation('S3', `the data of member ${data.memberId} is gone from ${name}`);
    }
  }

  #machine(name: string): SimulatedMachine {
    const machine = this.#world().machines.find((one) => one.name === name);
    if (machine === undefined) throw new Error(`there is no machine ${name}`);
    return machine;
  }

  #reportViolation(rule: RuleId, message: string): void {
    this.violations.push({ rule, sentence: message, atMs: this.#world().time.nowMs() });
  }
}

function lastReading(entries: SimulatedE2dProcess['entries']): string | null {
  for (let at = entries.length - 1; at >= 0; at -= 1) {
    const event = entries[at]?.event;
    if (event?.type === 'store.read') return event['reading'].fact;
  }
  return null;
}
