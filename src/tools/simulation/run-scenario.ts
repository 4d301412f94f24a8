import { Scaler } from './auto-scaling/scaler.ts';
import { AcknowledgedWrites } from './checkers/acknowledged-writes.ts';
import { BackgroundTasksChecker } from './checkers/background-tasks.ts';
import { BackupLifetimeChecker } from './checkers/backup-lifetime.ts';
import { BackupRetentionChecker } from './checkers/backup-retention.ts';
import { ChangeLogChecker } from './checkers/change-log.ts';
import type { Checker } from './checkers/checker.ts';
import { CheckerSet } from './checkers/checker-set.ts';
import { DamagedMembersChecker } from './checkers/damaged-members.ts';
import { DataKeptChecker } from './checkers/data-kept.ts';
import { ImageRolloutChecker } from './checkers/image-rollouts.ts';
import { LifecycleHookChecker } from './checkers/lifecycle-hooks.ts';
import { LivenessChecker } from './checkers/liveness.ts';
import { MembershipChecker } from './checkers/member-changes.ts';
import { MinimalLossChecker } from './checkers/minimal-loss.ts';
import { NewLineageChecker } from './checkers/new-lineage.ts';
import { SingleLineageChecker } from './checkers/one-lineage.ts';
import { EffectReasonChecker } from './checkers/reasons.ts';
import { ReplayChecker } from './checkers/replay.ts';
import { RestoredStateChecker } from './checkers/restored-state.ts';
import { RestoreChecker } from './checkers/restores.ts';
import { ServedWritesChecker } from './checkers/served-writes.ts';
import { ShutdownChecker } from './checkers/shutdowns.ts';
import { UnrelatedClusterChecker } from './checkers/unrelated-cluster.ts';
import { Client } from './client.ts';
import { Coverage, type CoverageData } from './coverage.ts';
import { durationMs, type Scenario } from './draw.ts';
import { FaultSchedule } from './fault-schedule.ts';
import { repairDamage } from './operator/repair-damage.ts';
import { isOneHealthyCluster, type Repair, repair } from './repair.ts';
import { runSecondDeployment } from './second-deployment/run.ts';
import type { SecondOutcome } from './second-deployment/stage.ts';
import { runUntilSettled } from './settle.ts';
import { Trace } from './trace.ts';
import { type Judgement, judge } from './verdict.ts';
import { type ClusterSettings, World } from './world.ts';

/**
 * How a run ended:
 * - `healed`: the cluster became healthy without an operator
 * - `repaired`: it became healthy after an operator followed the remedies in status
 * - `nothing-left`: the same, but no disk was readable and no backup was usable
 * - `unhealthy`: it did not become healthy, which is a violation unless a known risk has no remedy
 */
export type Outcome = 'healed' | 'repaired' | 'nothing-left' | 'unhealthy';

/** The result of the run of one seed. */
export interface ScenarioResult extends Judgement {
  readonly seed: number;
  /** Set if the seed is one of `e2d simulate --backup`. */
  readonly isBackup?: true;
  /** Set for a pair of faults. `missed` has the kinds of fault that had no effect. */
  readonly pair?: { readonly name: string; readonly missed: readonly string[] };
  readonly size: number;
  /** A hash of everything that happened. The same seed gives the same hash on every machine. */
  readonly traceHash: string;
  /** The number of injected faults of each kind. */
  readonly faults: Readonly<Partial<Record<string, number>>>;
  readonly virtualMs: number;
  /** The number of steps that all charts have taken. */
  readonly steps: number;
  readonly acknowledged: number;
  /** True if the whole cluster was healthy before an operator acted. */
  readonly isWell: boolean;
  /** The name, state and blocker of each node that was unhealthy then. */
  readonly stands: readonly string[];
  readonly outcome: Outcome;
  /** How the second deployment ended. Absent if the scenario has none. */
  readonly second?: SecondOutcome;
  /** What the operator did, and what e2d refused. */
  readonly remedies: readonly string[];
  /** The last transitions before the first violation, or before the end. */
  readonly tail: readonly string[];
  readonly coverage: CoverageData;
}

/** Runs a scenario and checks the result. */
export async function runScenario(
  scenario: Scenario,
  { observer }: { readonly observer?: Checker } = {},
): Promise<ScenarioResult> {
  const { seed, faults } = scenario;
  const hasImages = faults.some(({ kind }) => kind === 'image-replaced');
  const draft = hasImages ? followingImages(scenario.draft) : scenario.draft;
  const trace = new Trace();
  const coverage = new Coverage();
  const liveness = new LivenessChecker();
  const leastLoss = new MinimalLossChecker(() => world);
  const safety = safetyCheckers(draft, () => world);
  const replay = new ReplayChecker(coverage);
  const rollouts = hasImages ? [new ImageRolloutChecker(() => world)] : [];
  const checkers = new CheckerSet([...safety, ...rollouts, replay, liveness, leastLoss]);
  const world: World = new World(seed, draft, [trace, checkers]);
  world.hasCertificates = faults.some(({ kind }) => kind === 'authority-change');
  const schedule = new FaultSchedule(world, trace, () => checkers.check(world));
  const faultsEndMs = schedule.add(faults);
  if (observer) checkers.add(observer);
  const client = new Client(world, world.random.fork());
  for (const machine of world.machines) {
    world.time.setTimeout(() => machine.startE2d(), world.random.integer(0, 2_000));
  }
  const note = (line: string) => trace.note(world, line);
  const scaler = scenario.group && new Scaler(world, scenario.group, note);
  const hooks = scaler && new LifecycleHookChecker(world, scaler);
  if (hooks) checkers.add(hooks);
  const endTailAtViolation = () => {
    if (checkers.violations.length > 0) trace.endTail();
  };
  checkers.keepChecking(world, endTailAtViolation);
  const isSettled = scenario.isShort && (await runUntilSettled(world, faultsEndMs));
  if (!isSettled) await liveness.runToEnd(world, durationMs);
  await scaler?.runToEnd();
  for (const checker of [...safety, ...rollouts, liveness]) checker.finish?.(world);
  if (!world.isBeyondRemedy) hooks?.finish();
  endTailAtViolation();
  const repaired = isOneHealthyCluster(world) ? null : await repair(world, note);
  if (repaired !== null) for (const checker of [...safety, leastLoss]) checker.finish?.(world);
  const damage = scenario.isShort ? null : await repairDamage(world, note);
  if (damage !== null) for (const checker of safety) checker.finish?.(world);
  const repairs = [repaired, damage].filter((one) => one !== null);
  const found = () => [...checkers.violations, ...repairs.flatMap((one) => one.violations)];
  const stage = { world, seed, draft, client, trace, coverage, schedule, checkers, safety };
  const second =
    scenario.second && found().length === 0 && !world.isBeyondRemedy
      ? await runSecondDeployment(scenario.second, stage)
      : null;
  replay.finish({ time: world.time, machines: [...world.destroyed, ...world.machines] });
  const violations = [...found(), ...(second?.violations ?? [])];
  trace.note(world, `${client.acknowledged} acknowledged, ${client.failures} not`);
  return {
    seed,
    size: draft.size,
    traceHash: trace.digest(),
    ...judge(violations, world.knownRisks),
    faults: schedule.injected,
    virtualMs: world.time.nowMs(),
    steps: trace.steps,
    acknowledged: client.acknowledged,
    isWell: liveness.isWell,
    stands: liveness.stands,
    outcome: outcomeOf(repaired, leastLoss),
    ...(second && { second: second.outcome }),
    remedies: [...repairs.flatMap(({ log }) => log), ...(second?.log ?? [])],
    tail: trace.tail,
    coverage: coverage.data(),
  };
}

function followingImages(draft: ClusterSettings): ClusterSettings {
  return { ...draft, options: { ...draft.options, 'etcd-follow-installed': true } };
}

function safetyCheckers(draft: ClusterSettings, world: () => World): readonly Checker[] {
  return [
    new AcknowledgedWrites(),
    new SingleLineageChecker(),
    new MembershipChecker(draft, world),
    new DataKeptChecker(),
    new RestoreChecker(world),
    new BackupRetentionChecker(world),
    new ShutdownChecker(world),
    new RestoredStateChecker(world),
    new DamagedMembersChecker(world),
    new ChangeLogChecker(world),
    new BackupLifetimeChecker(world),
    new NewLineageChecker(),
    new EffectReasonChecker(),
    new UnrelatedClusterChecker(world),
    new ServedWritesChecker(),
    new BackgroundTasksChecker(world),
  ];
}

function outcomeOf(repaired: Repair | null, { wasNothingLeft }: MinimalLossChecker): Outcome {
  if (repaired === null) return 'healed';
  if (!repaired.isHealthy) return 'unhealthy';
  return wasNothingLeft ? 'nothing-left' : 'repaired';
}
