import { requestResize } from '../../../adapters/etcd/e2d-keys/cluster-requests.ts';
import { DataKeptChecker } from '../checkers/data-kept.ts';
import { EffectReasonChecker } from '../checkers/reasons.ts';
import { SplitChecker, splitNoticeMs } from '../checkers/splits.ts';
import { expectedMachines, reportsHealthy, servingClusters, votersOf } from '../health.ts';
import { combineCleanups } from '../injection.ts';
import { clearClusterState } from '../operator/actions.ts';
import { isOneHealthyCluster, repair } from '../repair.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import type { World } from '../world.ts';
import type { OldVolumesPlan } from './plan.ts';
import { notStarted, runFor, runToEnd, runUntil, type SecondResult, type Stage } from './stage.ts';

const operatorAddress = '10.0.9.3';
const stepLimitMs = 120_000;
const gracePeriodMs = 30_000;
/** How long the checker judges the split, so that it also sees a readiness that flaps. */
const judgedMs = 15_000;

/**
 * Does what Helm does to a release that is cut down to one pod, loses that pod's volume, and grows
 * again. Kubernetes has kept the other volumes.
 */
export async function runOldVolumes(plan: OldVolumesPlan, stage: Stage): Promise<SecondResult> {
  const { world, checkers, schedule, trace } = stage;
  const [first, ...others] = world.machines;
  if (first === undefined || expectedMachines(world).length <= others.length) return notStarted;
  // The other checkers allow one cluster only, and here an operator creates a second one.
  const always = [new DataKeptChecker(), new EffectReasonChecker()];
  checkers.watchWith(always);
  if (plan.wasShrunk && !(await shrinkTo(world, first))) return notStarted;
  const startOthers = await stopPods(world, plan.wasShrunk ? others : world.machines, first);
  if (!(await startNewCluster(world, first))) return notStarted;
  if (!(await resize(world, first, world.machines))) return notStarted;
  first.scaledSize = null;
  trace.note(world, 'the old volumes return');
  startOthers();
  const calmAtMs = schedule.add(plan.faults);
  const splits = new SplitChecker(calmAtMs);
  checkers.watchWith([splits, ...always]);
  await world.time.runUntil(calmAtMs + splitNoticeMs + judgedMs);
  checkers.watchWith(always);
  const outcome = splits.sides.size > 0 ? 'split' : 'no-split';
  if (isOneHealthyCluster(world)) return { outcome, log: [], violations: [] };
  const { log, violations } = await repair(world, (line) => trace.note(world, line));
  return { outcome, log, violations };
}

async function shrinkTo(world: World, first: SimulatedMachine): Promise<boolean> {
  const [clusterId = ''] = servingClusters(world);
  const isAlone = () => votersOf(world, clusterId).ids.join() === first.disk.data?.memberId;
  return (await resize(world, first, [first])) && runUntil(world, isAlone, stepLimitMs);
}

/** Runs `e2d cluster set --size --keep` on a machine. Returns false if that fails. */
function resize(
  world: World,
  { config, disk }: SimulatedMachine,
  kept: readonly SimulatedMachine[],
): Promise<boolean> {
  const etcd = world.etcd.endpoint(operatorAddress, config.urls.clientAdvertise);
  const members = world.etcd.clusters().get(disk.data?.clusterId ?? '')?.members ?? [];
  const surplus = members.filter(({ id }) => kept.every((one) => one.disk.data?.memberId !== id));
  const request = { by: 'helm', size: kept.length, surplus, at: new Date(world.time.nowMs()) };
  const isDone = requestResize(etcd, request, { timeoutMs: 5_000 }).then(
    () => true,
    () => false,
  );
  return runToEnd(world, isDone).finally(() => etcd.close());
}

/** Stops e2d, and then all that is left of each pod. Returns a function that starts the others. */
async function stopPods(
  world: World,
  pods: readonly SimulatedMachine[],
  first: SimulatedMachine,
): Promise<() => void> {
  const releases = pods.map((pod) => pod.stopService(false));
  await runUntil(world, () => pods.every(({ e2dProcess }) => e2dProcess === null), gracePeriodMs);
  const starts = world.machines.filter((pod) => pod !== first).map((pod) => pod.powerOff());
  for (const release of releases) release();
  return combineCleanups(...starts);
}

async function startNewCluster(world: World, first: SimulatedMachine): Promise<boolean> {
  const start = first.powerOff();
  world.recordDiskLoss(first);
  first.disk.wipe();
  clearClusterState(first);
  first.scaledSize = 1;
  start();
  const isServing = await runUntil(world, () => reportsHealthy(first), stepLimitMs);
  // The new cluster writes its record, and gets writes of its own.
  await runFor(world, 10_000);
  return isServing;
}
