import type { NodeSnapshot } from '../../machines/runtime/step.ts';
import type { StatusReport } from '../../machines/status-report.ts';
import { statusReport } from '../node/reports/status.ts';
import type { SimulatedMachine } from './simulated-machine.ts';

/** Returns what `e2d status --json` prints on a machine; null if e2d does not run there. */
export function statusOf({ life }: SimulatedMachine, earlier?: NodeSnapshot): StatusReport | null {
  if (life === null) return null;
  return statusReport(earlier ?? life.node.driver.snapshot, {
    processId: 0,
    stateSinceMs: 0,
    faultAgeMs: 0,
    quorumSinceMs: 0,
    certificates: [],
    search: null,
    room: null,
    warnings: [],
    clock: life.time,
  });
}
