import { retriesDamagedBackup } from '../../node/reports/waiting-for.ts';
import { durationMs, healAtMs } from './draw.ts';
import { expectedMachines } from './health.ts';
import { isOneHealthyCluster } from './repair.ts';
import { statusOf } from './status-of.ts';
import type { World } from './world.ts';

const stepMs = 1_000;
/** How long each outlook must last. In 6 s, a restored cluster accepts writes and backs them up. */
const settledMs = { healthy: 6_000, 'needs-operator': 6_000, 'offers-remedy': 30_000 };

/**
 * Runs the world past its faults, until the cluster stays healthy or keeps asking for an operator.
 * Returns false if neither happens in the time that a full run has to heal.
 */
export async function runUntilSettled(world: World, faultsEndMs: number): Promise<boolean> {
  const { time } = world;
  await time.runUntil(faultsEndMs);
  for (let sameMs = 0; time.nowMs() < faultsEndMs + durationMs - healAtMs;) {
    const [outlook, pids] = [outlookOf(world), world.etcdPids.join()];
    if (outlook !== null && sameMs >= settledMs[outlook]) return true;
    await time.runUntil(time.nowMs() + stepMs);
    sameMs = outlookOf(world) === outlook && world.etcdPids.join() === pids ? sameMs + stepMs : 0;
  }
  return false;
}

function outlookOf(world: World): keyof typeof settledMs | null {
  if (isOneHealthyCluster(world)) return 'healthy';
  const reports = expectedMachines(world).map((machine) => statusOf(machine));
  if (!reports.every((report) => report?.waitingFor)) return null;
  // The next attempt of a restore may still succeed.
  const isFinal = reports.some(
    (report) => report?.needsOperator && !retriesDamagedBackup(report.waitingFor),
  );
  if (isFinal) return 'needs-operator';
  return reports.some((report) => report?.waitingFor?.remedies?.length) ? 'offers-remedy' : null;
}
