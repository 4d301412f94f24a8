import { isUnderWay } from '../../../../machines/certificates/progress.ts';
import type { ClientEndpoint } from '../../../../machines/k8s-endpoints/facts.ts';
import { clusterRecordKey } from '../../../adapters/etcd/e2d-keys/keys.ts';
import { metaKey } from '../../../cluster/backup/listing/layout.ts';
import type { WorldEvent } from '../events.ts';
import { expectedClusterId, isClusterHealthy, isExpected } from '../health.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import { directoryOf } from '../store/stored-snapshot.ts';
import type { World } from '../world.ts';
import type { Checker, Violation } from './checker.ts';
import { restartsWaitForDamage } from './damaged-members.ts';

/**
 * The maximum age of the newest snapshot, in snapshot intervals. `takeoverMs` is added for another
 * node to take over.
 */
const maxMissedIntervals = 2;
const takeoverMs = 90_000;

/**
 * Checks that a healthy cluster has its cluster record, takes snapshots regardless of which node is
 * down, and finishes a CA rotation.
 */
export class BackgroundTasksChecker implements Checker {
  readonly violations: Violation[] = [];
  readonly #world: () => World;
  #lastSnapshotMs = 0;
  #endpoints: readonly ClientEndpoint[] = [];

  constructor(world: () => World) {
    this.#world = world;
  }

  happened(event: WorldEvent): void {
    if (event.kind === 'endpointsPublished') this.#endpoints = event.endpoints;
    if (event.kind !== 'objectCreated' || event.key !== metaKey(directoryOf(event.key))) return;
    this.#lastSnapshotMs = this.#world().time.nowMs();
  }

  finish(world: World): void {
    if (!isClusterHealthy(world)) return;
    const clusterId = expectedClusterId(world) ?? '';
    if (!world.etcd.durable(clusterId).has(clusterRecordKey)) {
      this.#reportViolation(world, `${clusterRecordKey} is missing and was not written again`);
    }
    const ready = this.#endpoints
      .filter(({ isReady }) => isReady)
      .map(({ clientUrl }) => clientUrl);
    const isReady = ({ config }: SimulatedMachine) => ready.includes(config.urls.clientAdvertise);
    const running = world.machines.filter(({ etcd }) => etcd?.isRunning);
    if (
      !running.filter((one) => isExpected(world, one)).every(isReady) ||
      running.filter(isReady).length < ready.length
    ) {
      const published = ready.join(', ') || 'nowhere';
      this.#reportViolation(
        world,
        `the cluster is healthy, but Kubernetes clients are sent to ${published}`,
      );
    }
    const phase = world.rotationPhase;
    const risk = world.machines.some(hasLostE2d) ? 'node-gone' : null;
    const isOverdue = phase !== null && isUnderWay(phase) && !restartsWaitForDamage(world);
    if (isOverdue && !world.accept(risk)) {
      this.#reportViolation(
        world,
        `the cluster is healthy, but its CA rotation is still in phase ${phase}`,
      );
    }
    const [{ config } = { config: null }] = world.machines;
    if (config?.snapshots == null) return;
    const ageMs = world.time.nowMs() - this.#lastSnapshotMs;
    const { intervalMs, backupDelayMs, fullIntervalMs } = config.snapshots;
    const fullSnapshotGapMs = backupDelayMs === null ? 0 : fullIntervalMs;
    if (ageMs <= fullSnapshotGapMs + maxMissedIntervals * intervalMs + takeoverMs) return;
    const seconds = Math.round(ageMs / 1_000);
    this.#reportViolation(
      world,
      `the cluster is healthy, but its newest snapshot is ${seconds} s old`,
    );
  }

  #reportViolation({ time }: World, message: string): void {
    this.violations.push({ rule: 'liveness', sentence: message, atMs: time.nowMs() });
  }
}

/**
 * Checks whether a machine has lost its e2d permanently. That blocks a CA rotation, which needs
 * every member.
 */
function hasLostE2d({ isGone, isE2dGone }: SimulatedMachine): boolean {
  return isGone || isE2dGone;
}
