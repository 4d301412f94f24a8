import type { Violation } from '../checkers/checker.ts';
import { ReplayChecker } from '../checkers/replay.ts';
import { Coverage } from '../coverage.ts';
import { endOfFaults } from '../drawn-fault.ts';
import type { ScenarioResult } from '../run-scenario.ts';
import { classify, judge } from '../verdict.ts';
import { acceptLoss } from './accept-loss.ts';
import type { BackupChecker, Report } from './checkers/backup-checker.ts';
import { CatchUpChecker } from './checkers/catch-up.ts';
import { CrashLoopChecker } from './checkers/crash-loop.ts';
import { DamagedMembersChecker } from './checkers/damaged-members.ts';
import { ExactPointsChecker } from './checkers/exact-points.ts';
import { LostDataChecker } from './checkers/lost-data.ts';
import { OneHistoryChecker } from './checkers/one-history.ts';
import { OtherClustersChecker } from './checkers/other-clusters.ts';
import { DamageOperator } from './damage-operator.ts';
import { backupFaults } from './faults.ts';
import { noteHiddenRevert } from './hidden-revert.ts';
import type { BackupFault, BackupScenario } from './scenario.ts';
import { endMs, healAtMs, repairEndMs } from './timing.ts';
import { BackupWorld } from './world.ts';

export interface BackupResult extends ScenarioResult {
  /** The number of lineages that were started. */
  readonly lineages: number;
  /** The number of points that were restored and compared with the cluster. */
  readonly restoredPoints: number;
}

const checkEveryMs = 10_000;

/** Runs a scenario of `e2d backup`, and checks the result. It stops once it is unsafe. */
export async function runBackupScenario(scenario: BackupScenario): Promise<BackupResult> {
  const { seed, backup, faults, isShort } = scenario;
  const world = new BackupWorld(seed, backup);
  const { time, trace } = world;
  const violations: Violation[] = [];
  const report: Report = (rule, sentence) => {
    violations.push({ rule, sentence, atMs: time.nowMs() });
  };
  const points = new ExactPointsChecker(world, report);
  const damage = new DamagedMembersChecker(world, report);
  const otherClusters = new OtherClustersChecker(world, report);
  const operator = new DamageOperator(world);
  const checkers: readonly BackupChecker[] = [
    new OneHistoryChecker(world, report),
    points,
    damage,
    new LostDataChecker(world, report),
    otherClusters,
    new CrashLoopChecker(world, report),
    new CatchUpChecker(world, report, otherClusters),
  ];
  world.onStoreChange = (change, writer) => {
    noteHiddenRevert(change, world);
    for (const checker of checkers) checker.onStoreChange?.(change, writer);
  };
  const injected = scheduleFaults(world, faults);
  const faultsEndMs = endOfFaults(faults);
  if (isShort) world.original.lastWriteMs = faultsEndMs + checkEveryMs;
  const isSafe = () => violations.every((one) => classify(one).kind !== 'safety');
  const isAboutDamage = () => time.nowMs() < repairEndMs && (damage.isUnnamed || operator.isBusy);
  while ((time.nowMs() < endMs || isAboutDamage()) && isSafe()) {
    const nextMs = time.nowMs() + checkEveryMs;
    if (isShort && time.nowMs() < faultsEndMs && faultsEndMs <= nextMs) {
      // This is what an operator would restore from, before e2d has repaired anything.
      await time.runUntil(faultsEndMs);
      await points.checkSample();
    }
    await time.runUntil(nextMs);
    for (const checker of checkers) await checker.check?.();
    if (time.nowMs() > (isShort ? faultsEndMs : healAtMs)) {
      await operator.act();
      await acceptLoss(world);
    }
    if (isShort && (await isSettled(world, otherClusters))) {
      await points.checkSample();
      break;
    }
  }
  if (isSafe()) for (const checker of checkers) await checker.finish?.();
  const coverage = new Coverage();
  const replay = new ReplayChecker(coverage);
  replay.finish(world);
  const isWell = violations.length === 0;
  return {
    seed,
    isBackup: true,
    size: backup.size,
    traceHash: trace.digest(),
    ...judge([...violations, ...replay.violations], world.knownRisks),
    faults: injected,
    virtualMs: time.nowMs(),
    steps: trace.steps,
    acknowledged: world.original.acknowledged,
    isWell,
    stands: [],
    outcome: isWell ? 'healed' : 'unhealthy',
    remedies: [],
    tail: trace.tail,
    coverage: coverage.data(),
    lineages: world.lineages.size,
    restoredPoints: points.restoredCount,
  };
}

/** Tells whether the client has stopped writing, and the backup has caught up. */
async function isSettled(
  world: BackupWorld,
  otherClusters: OtherClustersChecker,
): Promise<boolean> {
  if (world.time.nowMs() <= world.original.lastWriteMs) return false;
  const problems: string[] = [];
  await new CatchUpChecker(world, (rule) => void problems.push(rule), otherClusters).finish();
  return problems.length === 0;
}

/** Returns the number of injected faults of each kind, which grows during the run. */
function scheduleFaults(world: BackupWorld, faults: readonly BackupFault[]) {
  const { time, trace, activeFaults } = world;
  const injected: Partial<Record<string, number>> = {};
  const start = (fault: BackupFault) => {
    const { kind, atMs, forMs } = fault;
    const end = backupFaults[kind].inject(world, fault);
    trace.note(world, `fault ${kind}${end === null ? ': not now' : ''}`);
    if (end === null) return;
    injected[kind] = (injected[kind] ?? 0) + 1;
    activeFaults.push(kind);
    world.faultsChangedMs = time.nowMs();
    const finish = () => {
      activeFaults.splice(activeFaults.indexOf(kind), 1);
      world.faultsChangedMs = time.nowMs();
      trace.note(world, `end of ${kind}`);
      end();
    };
    time.setTimeout(finish, Math.min(forMs, healAtMs - atMs));
  };
  for (const fault of faults) time.setTimeout(() => start(fault), fault.atMs);
  return injected;
}
