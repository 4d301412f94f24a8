import { AcknowledgedWrites } from './checkers/acknowledged-writes.ts';
import { BackgroundTasksChecker } from './checkers/background-tasks.ts';
import { BackupLifetimeChecker } from './checkers/backup-lifetime.ts';
import { BackupRetentionChecker } from './checkers/backup-retention.ts';
import { ChangeLogChecker } from './checkers/change-log.ts';
import type { Checker, Violation } from './checkers/checker.ts';
import { DataKeptChecker } from './checkers/data-kept.ts';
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
import { durationMs, healAtMs, type Scenario } from './draw.ts';
import { type Fault, type FaultKind, inject } from './faults.ts';
import { isOneHealthyCluster, type Repair, repair } from './repair.ts';
import { Trace } from './trace.ts';
import { type ClusterSettings, World, type WorldWatcher } from './world.ts';

/**
 * How a run ended:
 * - `healed`: the cluster became healthy without an operator
 * - `repaired`: it became healthy after an operator followed the remedies in status
 * - `nothing-left`: the same, but no disk was readable and no backup was usable
 * - `unhealthy`: it did not become healthy, which is a violation
 */
export type Outcome = 'healed' | 'repaired' | 'nothing-left' | 'unhealthy';

/** The result of the run of one seed. */
export interface ScenarioResult {
  readonly seed: number;
  readonly size: number;
  /** A hash of everything that happened. The same seed gives the same hash on every machine. */
  readonly traceHash: string;
  readonly violations: readonly Violation[];
  /** The number of injected faults of each kind. */
  readonly faults: Readonly<Partial<Record<FaultKind, number>>>;
  readonly virtualMs: number;
  /** The number of steps that all charts have taken. */
  readonly steps: number;
  readonly acknowledged: number;
  /** True if the whole cluster was healthy before an operator acted. */
  readonly isWell: boolean;
  /** The name, state and blocker of each node that was unhealthy then. */
  readonly stands: readonly string[];
  readonly outcome: Outcome;
  /** What the operator did, and what e2d refused. */
  readonly remedies: readonly string[];
  /** The last transitions, one per line. */
  readonly tail: readonly string[];
  readonly coverage: CoverageData;
}

const checkIntervalMs = 250;

/** Runs a scenario and checks the result. */
export async function runScenario(scenario: Scenario): Promise<ScenarioResult> {
  const { seed, draft, faults } = scenario;
  const trace = new Trace();
  const coverage = new Coverage();
  const liveness = new LivenessChecker();
  const leastLoss = new MinimalLossChecker(() => world);
  const safety = safetyCheckers(draft, () => world);
  const replay = new ReplayChecker(coverage);
  const checkers: readonly Checker[] = [...safety, replay, liveness, leastLoss];
  const world = new World(seed, draft, [trace, watcherOf(checkers)]);
  world.hasCertificates = faults.some(({ kind }) => kind === 'authority-change');
  const injected = scheduleFaults(world, faults, trace);
  const client = new Client(world, world.random.fork());
  for (const machine of world.machines) {
    world.time.setTimeout(() => machine.startE2d(), world.random.integer(0, 2_000));
  }
  const check = () => {
    for (const checker of checkers) checker.check?.(world);
    world.time.setTimeout(check, checkIntervalMs);
  };
  check();
  await world.time.runUntil(durationMs);
  for (const checker of [...safety, liveness]) checker.finish?.(world);
  const note = (line: string) => trace.note(world, line);
  const repaired = isOneHealthyCluster(world) ? null : await repair(world, note);
  if (repaired !== null) for (const checker of [...safety, leastLoss]) checker.finish?.(world);
  replay.finish(world);
  const violations = [...checkers, ...(repaired ? [repaired] : [])].flatMap(
    (one) => one.violations,
  );
  trace.note(world, `${client.acknowledged.length} acknowledged, ${client.failures} not`);
  return {
    seed,
    size: draft.size,
    traceHash: trace.digest(),
    violations: deduplicate(violations),
    faults: injected,
    virtualMs: world.time.nowMs(),
    steps: trace.steps,
    acknowledged: client.acknowledged.length,
    isWell: liveness.isWell,
    stands: liveness.stands,
    outcome: outcomeOf(repaired, leastLoss),
    remedies: repaired?.log ?? [],
    tail: trace.tail,
    coverage: coverage.data(),
  };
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
    new ChangeLogChecker(world),
    new BackupLifetimeChecker(world),
    new NewLineageChecker(),
    new EffectReasonChecker(),
    new UnrelatedClusterChecker(),
    new ServedWritesChecker(),
    new BackgroundTasksChecker(world),
  ];
}

function outcomeOf(repaired: Repair | null, { wasNothingLeft }: MinimalLossChecker): Outcome {
  if (repaired === null) return 'healed';
  if (!repaired.isHealthy) return 'unhealthy';
  return wasNothingLeft ? 'nothing-left' : 'repaired';
}

/** The safety checkers judge the world before and after a repair, and may find a problem twice. */
function deduplicate(violations: readonly Violation[]): readonly Violation[] {
  return violations.filter(
    ({ sentence }, at) => violations.findIndex((one) => one.sentence === sentence) === at,
  );
}

/**
 * Schedules the start and end of each fault. All faults end by the healing time. Returns live
 * counts of the injected faults, by kind.
 */
function scheduleFaults(
  world: World,
  faults: readonly Fault[],
  trace: Trace,
): Partial<Record<FaultKind, number>> {
  const injected: Partial<Record<FaultKind, number>> = {};
  for (const fault of faults) {
    world.time.setTimeout(() => {
      const end = inject(world, fault);
      const machines = fault.machines.map((index) => world.machines[index]?.name).join(', ');
      trace.note(world, `fault ${fault.kind} of ${machines}${end === null ? ': not now' : ''}`);
      if (end === null) return;
      injected[fault.kind] = (injected[fault.kind] ?? 0) + 1;
      const forMs = Math.min(fault.forMs, healAtMs - fault.atMs);
      world.time.setTimeout(() => {
        trace.note(world, `end of ${fault.kind} of ${machines}`);
        end();
      }, forMs);
    }, fault.atMs);
  }
  return injected;
}

function watcherOf(checkers: readonly Checker[]): WorldWatcher {
  return {
    onProcessStart: (e2dProcess) => {
      for (const checker of checkers) checker.onProcessStart?.(e2dProcess);
    },
    stepped: (e2dProcess, entry) => {
      for (const checker of checkers) checker.stepped?.(e2dProcess, entry);
    },
    happened: (event) => {
      for (const checker of checkers) checker.happened?.(event);
    },
    configChanged: (event) => {
      for (const checker of checkers) checker.configChanged?.(event);
    },
  };
}
