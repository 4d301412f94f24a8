import { isUnderWay } from '../../../machines/certificates/progress.ts';
import type { Violation } from './checkers/checker.ts';
import { describeNode } from './checkers/liveness.ts';
import { expectedMachines, isHealthyAndReported, servingClusters } from './health.ts';
import { Operator } from './operator/operator.ts';
import { statusOf } from './status-of.ts';
import type { World } from './world.ts';

/** The time that the operator gets to repair a cluster. */
const repairLimitMs = 300_000;
/** A repaired cluster must stay healthy for this long, which is enough to resume its backups. */
const stableMs = 20_000;
const stepMs = 1_000;

/** The result of the simulated operator's attempt to repair a cluster. */
export interface Repair {
  readonly isHealthy: boolean;
  /** What the operator did, and what e2d refused. */
  readonly log: readonly string[];
  readonly violations: readonly Violation[];
}

export function isOneHealthyCluster(world: World): boolean {
  return isHealthyAndReported(world) && servingClusters(world).length === 1;
}

/** S28: lets an operator follow the remedies in status, and checks that the cluster recovers. */
export async function repair(world: World, onLogLine: (line: string) => void): Promise<Repair> {
  if (world.isBeyondRemedy) return { isHealthy: false, log: [], violations: [] };
  const { time } = world;
  const violations = waitsWithoutRemedy(world);
  const operator = new Operator(world, onLogLine);
  world.happened({ kind: 'operatorArrived' });
  let failure: { readonly cause: unknown } | null = null;
  operator.work().catch((cause: unknown) => {
    failure = { cause };
  });
  const deadlineMs = time.nowMs() + repairLimitMs;
  for (let healthyMs = 0; time.nowMs() < deadlineMs;) {
    const pids = etcdPids(world);
    await time.runUntil(time.nowMs() + stepMs);
    if (failure !== null) throw new Error('The simulated operator failed.', failure);
    // A planned restart of etcd is shorter than a step.
    const isStable = isOneHealthyCluster(world) && etcdPids(world) === pids;
    healthyMs = isStable ? healthyMs + stepMs : 0;
    const isRotating = world.rotationPhase !== null && isUnderWay(world.rotationPhase);
    if (healthyMs >= (isRotating ? 6 : 1) * stableMs) break;
  }
  operator.leave();
  const { log } = operator;
  if (isOneHealthyCluster(world)) return { isHealthy: true, log, violations };
  const what = log.length === 0 ? 'no node names a usable remedy' : 'the remedies did not work';
  const message = `${what}: ${expectedMachines(world).map(describeNode).join('; ')}`;
  return { isHealthy: false, log, violations: [...violations, violationAt(world, message)] };
}

function etcdPids({ machines }: World): string {
  return machines.map(({ etcd }) => etcd?.pid).join();
}

function waitsWithoutRemedy(world: World): readonly Violation[] {
  return expectedMachines(world).flatMap((machine) => {
    const report = statusOf(machine);
    if (report?.needsOperator !== true || report.waitingFor?.remedies?.length) return [];
    return violationAt(
      world,
      `an operator is needed, but there is no remedy: ${describeNode(machine)}`,
    );
  });
}

function violationAt({ time }: World, message: string): Violation {
  return { rule: 'S28', sentence: message, atMs: time.nowMs() };
}
