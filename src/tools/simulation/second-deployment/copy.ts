import { E2dError, textWithRemedy } from '../../../base/errors/e2d-error.ts';
import type { Checker, Violation } from '../checkers/checker.ts';
import { CheckerSet } from '../checkers/checker-set.ts';
import { automaticRestoreMs, CopyChecker, snapshotsOf } from '../checkers/copies.ts';
import { MinimalLossChecker } from '../checkers/minimal-loss.ts';
import { EffectReasonChecker } from '../checkers/reasons.ts';
import { ReplayChecker } from '../checkers/replay.ts';
import { ShutdownChecker } from '../checkers/shutdowns.ts';
import { Client } from '../client.ts';
import { servingClusters } from '../health.ts';
import { combineCleanups, noop } from '../injection.ts';
import { runE2d } from '../operator/commands.ts';
import { recoveryFaults } from '../recovery-faults.ts';
import { isOneHealthyCluster, repair } from '../repair.ts';
import { type ClusterSettings, World } from '../world.ts';
import type { CopyPlan, Loss } from './plan.ts';
import {
  runFor,
  runToEnd,
  runUntil,
  type SecondOutcome,
  type SecondResult,
  type Stage,
} from './stage.ts';

/** The time for an idle original to store its last writes. */
const lastBackupMs = 35_000;
const restoreAttempts = 6;
const retryIntervalMs = 8_000;
/** Enough for the longest fault, the recovery from it, and the time to notice a copy. */
const longestOverlapMs = 300_000;
/** The time for a restored cluster to take a snapshot and resume its backup. */
const settleMs = 20_000;

/** Starts a copy on the original's backup store, and then loses all disks of either cluster. */
export async function runCopy(plan: CopyPlan, stage: Stage): Promise<SecondResult> {
  stage.client.isIdle = plan.isOriginalIdle;
  if (plan.isOriginalIdle) await runFor(stage.world, lastBackupMs);
  return new CopyRun(plan, stage).run();
}

class CopyRun {
  readonly #plan: CopyPlan;
  readonly #stage: Stage;
  readonly #copy: World;
  readonly #checker: CopyChecker;
  readonly #copyCheckers = new CheckerSet([]);
  readonly #leastLoss: MinimalLossChecker;
  readonly #log: string[] = [];
  readonly #violations: Violation[] = [];

  constructor(plan: CopyPlan, stage: Stage) {
    const { world, seed, draft, trace } = stage;
    this.#plan = plan;
    this.#stage = stage;
    const settings = { ...settingsOf(plan, draft), original: world };
    this.#copy = new World(~seed, settings, [trace, this.#copyCheckers]);
    this.#checker = new CopyChecker(world, this.#copy);
    this.#leastLoss = new MinimalLossChecker(() => world);
  }

  async run(): Promise<SecondResult> {
    const { checkers, safety, coverage } = this.#stage;
    const copy = this.#copy;
    const ofCopy: readonly Checker[] = [
      this.#checker.ofCopy,
      new ShutdownChecker(() => copy),
      new EffectReasonChecker(),
      new ReplayChecker(coverage),
    ];
    checkers.watchWith([this.#checker, ...safety, this.#leastLoss]);
    this.#copyCheckers.watchWith(ofCopy);
    const outcome = await this.#play();
    for (const checker of ofCopy) checker.finish?.(copy);
    const violations = [...this.#copyCheckers.violations, ...this.#violations];
    return { outcome, log: this.#log, violations };
  }

  async #play(): Promise<SecondOutcome> {
    const { world, schedule, client, safety } = this.#stage;
    const calmAtMs = schedule.add(this.#plan.faults);
    const isRestored = await this.#restoreCopy();
    if (isRestored) await this.#overlap();
    await world.time.runUntil(calmAtMs);
    if (isRestored && this.#plan.stops) await this.#stopCopy();
    if (!isRestored) await this.#recover(world);
    for (const loss of isRestored ? this.#plan.losses : []) {
      await this.#lose(loss);
      // The other checkers cannot judge a cluster that has the other side's data.
      if (this.#checker.isDisplaced) return 'displaced';
    }
    // An idle cluster takes no snapshots, which the checkers expect of a healthy one.
    if (client.isIdle) await this.#resumeWrites();
    for (const checker of safety) checker.finish?.(world);
    return isRestored ? 'copied' : 'refused';
  }

  /** Returns true once the copy serves and has a snapshot of its own. */
  async #restoreCopy(): Promise<boolean> {
    const [{ world }, copy, { reaches }] = [this.#stage, this.#copy, this.#plan];
    const reconnect = reaches === 'always' ? noop : disconnect(world, copy);
    for (const machine of copy.machines) machine.startE2d();
    const hasData = () => copy.machines.some(({ disk }) => !disk.isEmpty);
    for (let attempt = 0; attempt < restoreAttempts; attempt += 1) {
      if (await runUntil(world, hasData, retryIntervalMs)) break;
      // Earlier faults can leave a backup store in which `latest` is ambiguous or damaged.
      const [newest] =
        attempt < restoreAttempts / 2 ? [] : snapshotsOf(world, servingClusters(world));
      await runToEnd(world, this.#runRestore(newest?.id ?? 'latest'));
    }
    if (!hasData()) {
      for (const machine of copy.machines) machine.powerOff();
      return false;
    }
    if (reaches === 'after-restore') reconnect();
    new Client(copy, copy.random.fork(), 'copy');
    await runUntil(world, () => snapshotsOf(copy, copy.clusterIds).length > 0, longestOverlapMs);
    return true;
  }

  async #runRestore(point: string): Promise<void> {
    const [machine] = this.#copy.machines;
    if (machine === undefined) return;
    const refusal = await runE2d(this.#copy, machine, ['restore', point]).then(
      () => '',
      (error: unknown) => {
        if (error instanceof E2dError) return `: ${textWithRemedy(error)}`;
        throw error;
      },
    );
    const line = `e2d restore ${point} on ${machine.name}${refusal}`;
    if (!this.#log.includes(line)) this.#log.push(line);
    this.#note(`operator: ${line}`);
  }

  async #overlap(): Promise<void> {
    const [{ world }, { overlapMs, prunesAncestors }] = [this.#stage, this.#plan];
    if (overlapMs !== null) return runFor(world, overlapMs);
    await runUntil(world, () => this.#checker.isKnown, longestOverlapMs);
    // Ancestors are pruned only after a restore test.
    await runFor(world, prunesAncestors ? 2 * settleMs : settleMs / 2);
  }

  async #stopCopy(): Promise<void> {
    this.#note('the copy stops');
    const { machines } = this.#copy;
    for (const machine of machines) machine.stopService(false);
    await runUntil(this.#copy, () => machines.every((one) => one.e2dProcess === null), 60_000);
  }

  async #lose({ of, strength }: Loss): Promise<void> {
    const { world, client } = this.#stage;
    const lost = of === 'copy' ? this.#copy : world;
    this.#note(`the ${of} loses all disks`);
    const fault = { atMs: 0, forMs: 2_000, machines: [0], strength };
    const start = recoveryFaults['total-loss'](lost, fault);
    await runFor(world, fault.forMs);
    start?.();
    if (lost === world) client.isIdle = false;
    await this.#recover(lost);
  }

  async #recover(lost: World): Promise<void> {
    const isOver = () => isOneHealthyCluster(lost) || this.#checker.isDisplaced;
    if (await runUntil(lost, isOver, automaticRestoreMs + 5_000)) {
      if (!this.#checker.isDisplaced) await runFor(lost, settleMs);
      return;
    }
    const { log, violations } = await repair(lost, (line) => this.#note(line));
    this.#log.push(...log);
    this.#violations.push(...violations);
    if (lost !== this.#copy && !this.#checker.isDisplaced) this.#leastLoss.finish(lost);
  }

  async #resumeWrites(): Promise<void> {
    this.#stage.client.isIdle = false;
    await runFor(this.#stage.world, lastBackupMs);
  }

  #note(line: string): void {
    this.#stage.trace.note(this.#stage.world, line);
  }
}

/** The copy prunes as early as it can, and stops its etcd with e2d. */
function settingsOf(plan: CopyPlan, draft: ClusterSettings): ClusterSettings {
  const { gossipLabel: _, snapshots, ...shared } = draft;
  const { size, gossipLabel, prunesAncestors } = plan;
  return {
    ...shared,
    size,
    onExit: 'stop-etcd',
    ...(gossipLabel === undefined ? {} : { gossipLabel }),
    snapshots: snapshots && {
      ...snapshots,
      intervalMs: 10_000,
      verifyIntervalMs: 20_000,
      keepAllMs: 10_000,
      keepCount: 2,
      prunesAncestors,
    },
  };
}

/** Cuts all links between two deployments. Returns a function that restores them. */
function disconnect(one: World, other: World): () => void {
  const hostsOf = ({ machines }: World) => machines.map(({ address }) => address);
  const [here, there] = [hostsOf(one), hostsOf(other)];
  return combineCleanups(one.links.cut(here, there), one.links.cut(there, here));
}
