import type { StatusReport } from '../../../../machines/status-report.ts';
import type { E2dError } from '../../../base/errors/e2d-error.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';

/** A machine, and what `e2d status` prints there. */
export interface Node {
  readonly machine: SimulatedMachine;
  readonly report: StatusReport;
}

/** Ranks steps by how much they can discard. The operator takes the least risky of any node. */
export const risks = {
  none: 0,
  /** Uses the point that a failed restore named, after the operator had chosen that backup. */
  next: 1,
  /** Keeps the source that e2d proposes. */
  proposed: 2,
  /** Uses a source that a refusal named instead of the proposed one. */
  suggested: 3,
  /** Uses a source that the operator picked. */
  picked: 4,
  replaceMachine: 5,
  reset: 6,
  abandonBackup: 7,
} as const;

/** One concrete thing that the operator can try. */
export interface Step {
  /** Identifies the step, and describes it in the output. */
  readonly text: string;
  readonly risk: number;
  /** Performs the step. Throws `E2dError` if e2d refuses. */
  readonly take: () => Promise<void>;
  /** Returns the steps that an error suggests instead. */
  readonly instead?: (error: E2dError) => Promise<readonly Step[]>;
}
