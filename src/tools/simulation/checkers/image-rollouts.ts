import type { ClusterId } from '../../../../machines/facts.ts';
import { clusterRecordKey } from '../../../adapters/etcd/e2d-keys/keys.ts';
import type { DriverEntry } from '../../../cluster/shared/effects.ts';
import { healAtMs } from '../draw.ts';
import { isClusterHealthy, isExpected, reportsHealthy } from '../health.ts';
import type { SimulatedE2dProcess } from '../simulated-e2d-process.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import type { World } from '../world.ts';
import type { Checker, Violation } from './checker.ts';
import { restartsWaitForDamage } from './damaged-members.ts';

/** The time that a healthy node gets to report its new image. */
const reportMs = 20_000;
/** The longest time without progress in a healthy cluster. A refused restart waits for a minute. */
const stallMs = 100_000;
/** After the faults, a member may still get the version of an earlier image, and then the last. */
const maxLateChanges = 2;

interface MachineHistory {
  /** The installed version, and earlier ones that the cluster may still believe it has. */
  believed: Set<string>;
  /** Since when it could have reported its image. */
  ableSinceMs: number;
  running: string | null;
  lateChanges: number;
}

/**
 * Checks that e2d requests a version only when all members have it (S23), that a complete rollout
 * ends with that version, and that neither requests nor members go back and forth.
 */
export class ImageRolloutChecker implements Checker {
  readonly violations: Violation[] = [];
  readonly #world: () => World;
  readonly #histories = new Map<SimulatedMachine, MachineHistory>();
  readonly #requests = new Map<ClusterId, { version: string; by: SimulatedE2dProcess }[]>();
  /** The processes that await the result of a request. A fault can deliver a result twice. */
  readonly #requesting = new Set<SimulatedE2dProcess>();
  #progressAtMs = healAtMs;

  constructor(world: () => World) {
    this.#world = world;
  }

  check(world: World): void {
    const nowMs = world.time.nowMs();
    if (nowMs > healAtMs && (!isClusterHealthy(world) || restartsWaitForDamage(world)))
      this.#progressAtMs = nowMs;
    for (const machine of world.machines) {
      const history = this.#historyOf(machine);
      const installed = machine.image?.installed ?? '';
      const isHindered = machine.answersLost + machine.answersLate + machine.diskDelayMs > 0;
      if (isHindered || !reportsHealthy(machine) || isFull(machine)) history.ableSinceMs = nowMs;
      if (nowMs - history.ableSinceMs > reportMs) history.believed.clear();
      history.believed.add(installed);
      const running = machine.image?.running ?? null;
      if (running === history.running) continue;
      history.running = running;
      if (nowMs <= healAtMs) continue;
      this.#progressAtMs = nowMs;
      if (machine.image?.isFirstLaunch) continue;
      history.lateChanges += 1;
      if (history.lateChanges <= maxLateChanges) continue;
      this.#report('liveness', `etcd on ${machine.name} keeps changing its version`);
    }
  }

  stepped(e2dProcess: SimulatedE2dProcess, { event, effects }: DriverEntry): void {
    const clusterId = e2dProcess.machine.disk.data?.clusterId ?? '';
    for (const effect of effects) {
      if (effect.kind !== 'start' || effect.src !== 'requestInstalled') continue;
      this.#requesting.add(e2dProcess);
      this.#checkInstalled(clusterId, Object(effect.input).version);
    }
    if (event.type !== 'xstate.done.actor.requestInstalled') return;
    if (!this.#requesting.delete(e2dProcess)) return;
    const { version, refusal } = event['output'];
    if (refusal === null) this.#checkRepetition(clusterId, version, e2dProcess);
  }

  finish(world: World): void {
    const { machines, time, etcd } = world;
    const installed = machines[0]?.image?.installed;
    const isComplete = machines.every(
      (one) => one.image?.installed === installed && isExpected(world, one),
    );
    if (!isComplete || time.nowMs() - this.#progressAtMs < stallMs) return;
    const behind = machines.filter(({ image }) => image?.running !== installed);
    for (const { name, image } of behind) {
      this.#report('liveness', `all have etcd ${installed}, but ${name} runs ${image?.running}`);
    }
    const record = etcd.durable(machines[0]?.disk.data?.clusterId ?? '').get(clusterRecordKey);
    if (behind.length === 0 && record?.includes('wantedSettings')) {
      this.#report('liveness', `all members run etcd ${installed}, but a request is unfinished`);
    }
  }

  #checkInstalled(clusterId: ClusterId, version: string): void {
    const { etcd, machines } = this.#world();
    const members = etcd.clusters().get(clusterId)?.members ?? [];
    for (const machine of machines) {
      const isMember = members.some(({ id }) => id === machine.disk.data?.memberId);
      if (!isMember || this.#historyOf(machine).believed.has(version)) continue;
      this.#report('S23', `etcd ${version} was requested, but ${machine.name} does not have it`);
    }
  }

  /** Two nodes may make the same request at once. Otherwise each rollout allows one request. */
  #checkRepetition(clusterId: ClusterId, version: string, by: SimulatedE2dProcess): void {
    const requests = this.#requests.get(clusterId) ?? [];
    const last = requests.at(-1);
    if (last?.version === version && last.by !== by) return;
    this.#requests.set(clusterId, [...requests, { version, by }]);
    const counts = this.#world().machines.map(({ image }) => image?.replacements ?? 0);
    if (requests.length < Math.max(...counts)) return;
    this.#report('liveness', `etcd ${version} was requested without another rollout`);
  }

  #historyOf(machine: SimulatedMachine): MachineHistory {
    const history = this.#histories.get(machine) ?? {
      believed: new Set<string>(),
      ableSinceMs: 0,
      running: null,
      lateChanges: 0,
    };
    this.#histories.set(machine, history);
    return history;
  }

  #report(rule: Violation['rule'], sentence: string): void {
    this.violations.push({ rule, sentence, atMs: this.#world().time.nowMs() });
  }
}

/** A full database rejects the report. */
function isFull({ e2dProcess }: SimulatedMachine): boolean {
  return (e2dProcess?.node.driver.snapshot.context.probe?.alarms.length ?? 0) > 0;
}
