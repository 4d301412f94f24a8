import type { ControlVerdict } from './next-step.ts';

export interface ControlStoreFacts {
  /** What the control files ask for. Undefined if this node has not read them. */
  readonly control: ControlVerdict | undefined;
}
