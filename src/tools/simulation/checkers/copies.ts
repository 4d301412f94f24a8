import type { ClusterId } from '../../../../machines/facts.ts';
import { shutdownDirectory } from '../../../cluster/backup/listing/shutdown-log.ts';
import { restoredFrom } from '../etcd/restored-data.ts';
import type { WorldEvent } from '../events.ts';
import { areConnected, expectedMachines, isClusterHealthy, isEtcdRunning } from '../health.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import { statusOf } from '../status-of.ts';
import type { World } from '../world.ts';
import { intactSnapshots } from './change-log.ts';
import type { Checker, Violation } from './checker.ts';
import { canRestore } from './liveness.ts';

/** The time that two healthy clusters have to notice that they share a backup store. */
const noticeMs = 120_000;
/** The time after which a restore that needs no operator must have begun. */
export const automaticRestoreMs = 60_000;

type Installed = Extract<WorldEvent, { readonly kind: 'installed' }>;

/**
 * Checks S33 for a copy that shares the backup store of its original. It watches the original's
 * world, and `ofCopy` watches the copy's. The simulated operator never wants the other side's data.
 *
 * Until both clusters have run for long enough, nothing in the backup store tells a copy from a
 * recovery at new addresses. Even then, nodes that remember their lineage, or have a label that the
 * copy lacks, must not restore the copy automatically.
 */
export class CopyChecker implements Checker {
  readonly violations: Violation[] = [];
  readonly ofCopy: Checker = { violations: [], happened: (event) => this.#happenedInCopy(event) };
  /** True once e2d knows that both clusters ran at the same time, or has had the time to. */
  isKnown = false;
  /** True once either side has restored the other's data, even if nothing could prevent it. */
  isDisplaced = false;
  readonly #original: World;
  readonly #copy: World;
  /** The etcd processes of the original that the copy could reach ever since it started. */
  #reachable: readonly { readonly machine: SimulatedMachine; readonly pid: number | undefined }[];
  readonly #copyKeys = new Set<string>();
  readonly #copyLineages = new Set<string>();
  #isCopyRestored = false;
  #hasOriginalForgotten = false;
  #bothHealthySinceMs: number | null = null;
  #restoreDueSinceMs: number | null = null;

  constructor(original: World, copy: World) {
    this.#original = original;
    this.#copy = copy;
    this.#reachable = original.machines.map((machine) => ({ machine, pid: machine.etcd?.pid }));
  }

  /** Must be called frequently. */
  check(original: World): void {
    this.#reachable = this.#reachable.filter(
      ({ machine, pid }) =>
        isEtcdRunning(machine) &&
        machine.etcd?.pid === pid &&
        this.#copy.machines.every((one) => areConnected(original, one, machine)),
    );
    this.#hasOriginalForgotten ||= expectedMachines(original).every(({ identity }) => !identity);
    if (this.isKnown) this.#checkRestoreBegins();
    else this.#checkWarnings();
  }

  happened(event: WorldEvent): void {
    if (event.kind === 'installed') this.#checkOriginalRestore(event);
    if (event.kind !== 'objectCreated' || !this.#isCopyShutdown(event.key)) return;
    if (this.#isOriginalAnonymous && this.#acceptUnnoticed()) return;
    this.#report(`the original claimed the copy's shutdown record with ${event.key}`);
  }

  #happenedInCopy(event: WorldEvent): void {
    if (event.kind === 'installed') this.#checkCopyRestore(event);
    if (event.kind === 'objectCreated') {
      this.#copyKeys.add(event.key);
      if (!event.key.startsWith(`${shutdownDirectory}/`) || this.#isCopyShutdown(event.key)) return;
      this.#report(`the copy wrote ${event.key}, which is about the original's shutdown`);
    }
    if (event.kind === 'objectRemoved' && !this.#copyKeys.has(event.key)) {
      this.#report(`the copy removed ${event.key}, which it had not written`);
    }
  }

  /** True if only their addresses, which are reused, link the nodes to the original. */
  get #isOriginalAnonymous(): boolean {
    const label = labelOf(this.#original);
    return this.#hasOriginalForgotten && (label === null || label === labelOf(this.#copy));
  }

  #acceptUnnoticed(): boolean {
    return !this.isKnown && this.#original.accept('unnoticed-copy');
  }

  #isCopyShutdown(key: string): boolean {
    const [directory, lineage = ''] = key.split('/');
    return directory === shutdownDirectory && this.#copyLineages.has(lineage);
  }

  #checkOriginalRestore({ machine, plan }: Installed): void {
    if (!this.#copy.clusterIds.includes(sourceOn(this.#original, machine))) return;
    this.isDisplaced = true;
    const isOrdered = plan.snapshot?.isOrdered === true;
    if ((isOrdered || this.#isOriginalAnonymous) && this.#acceptUnnoticed()) return;
    const how = isOrdered ? 'as e2d advised' : 'automatically';
    this.#report(`${machine} restored the copy's ${plan.snapshot?.id} for the original, ${how}`);
  }

  #checkCopyRestore({ machine, plan }: Installed): void {
    const source = sourceOn(this.#copy, machine);
    const isFirst = this.#copyLineages.size === 0;
    this.#copyLineages.add(plan.id);
    if (isFirst) this.#checkRefusal(machine, source);
    if (!this.#isCopyRestored || this.#copy.clusterIds.includes(source)) return;
    this.isDisplaced = true;
    if (this.#acceptUnnoticed()) return;
    this.#report(`${machine} restored the original's ${plan.snapshot?.id} for the copy`);
  }

  /** e2d can ask only at the addresses that the snapshots record. */
  #checkRefusal(name: string, source: ClusterId): void {
    const snapshots = snapshotsOf(this.#original, [source]);
    const isRecorded = ({ config }: SimulatedMachine) =>
      snapshots.every(({ record }) =>
        record.members.some(({ clientUrls }) => clientUrls.includes(config.urls.clientAdvertise)),
      );
    const answering = this.#reachable.find(
      ({ machine }) => machine.disk.data?.clusterId === source && isRecorded(machine),
    );
    if (answering === undefined) return;
    this.#report(
      `${name} restored a second cluster, although ${answering.machine.name} answered as the original`,
    );
  }

  #checkWarnings(): void {
    const [original, copy] = [this.#original, this.#copy];
    const nowMs = original.time.nowMs();
    this.#isCopyRestored ||= snapshotsOf(copy, copy.clusterIds).length > 0;
    const isCalm =
      this.#isCopyRestored && !original.store?.isFaulty && isUp(original) && isUp(copy);
    const sinceMs = this.#bothHealthySinceMs ?? nowMs;
    this.#bothHealthySinceMs = isCalm ? sinceMs : null;
    if (!isCalm) return;
    const silent = [original, copy].flatMap(expectedMachines).find((one) => !warns(one));
    this.isKnown = silent === undefined || nowMs - sinceMs >= noticeMs;
    if (!this.isKnown || silent === undefined) return;
    this.#report(
      `two clusters have shared the backup store for 2 min, but ${silent.name} does not warn`,
    );
  }

  /** Nodes that match only the original need no operator. A label that both use matches both. */
  #checkRestoreBegins(): void {
    const [original, copy] = [this.#original, this.#copy];
    const nowMs = original.time.nowMs();
    const isDue =
      original.machines.every(({ disk }) => disk.isEmpty) &&
      (labelOf(original) === null || labelOf(original) !== labelOf(copy)) &&
      canRestore(original, copy.clusterIds);
    const sinceMs = this.#restoreDueSinceMs ?? nowMs;
    this.#restoreDueSinceMs = isDue ? sinceMs : null;
    if (!isDue || nowMs - sinceMs < automaticRestoreMs) return;
    this.#report(
      'the nodes match only the original, but its intact backup was not restored',
      'liveness',
    );
  }

  #report(message: string, rule: Violation['rule'] = 'S33'): void {
    if (this.violations.some(({ sentence }) => sentence === message)) return;
    this.violations.push({ rule, sentence: message, atMs: this.#original.time.nowMs() });
  }
}

/** Returns the intact snapshots that were taken from these clusters, newest first. */
export function snapshotsOf({ store }: World, clusterIds: readonly ClusterId[]) {
  const snapshots = store === null ? [] : intactSnapshots(store);
  return snapshots.filter(({ keyspace }) => clusterIds.includes(keyspace.clusterId));
}

/** Returns the cluster whose data a machine has restored. */
function sourceOn({ machines }: World, name: string): ClusterId {
  const data = machines.find((one) => one.name === name)?.disk.data;
  return (data && restoredFrom(data)?.keyspace.clusterId) ?? '';
}

function labelOf({ machines }: World): string | null {
  return machines[0]?.config.gossipLabel ?? null;
}

function isUp(world: World): boolean {
  const isRunning = ({ e2dProcess }: SimulatedMachine) => e2dProcess?.time.isRunning === true;
  return expectedMachines(world).every(isRunning) && isClusterHealthy(world);
}

function warns(machine: SimulatedMachine): boolean {
  return statusOf(machine)?.warningKinds?.includes('shared-backup-store') === true;
}
