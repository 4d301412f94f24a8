import type { DrawnFault } from './drawn-fault.ts';
import type { SimulatedMachine } from './simulated-machine.ts';
import type { World } from './world.ts';

/** Starts a fault. Returns a function that ends it, or null if the fault is not possible now. */
export type Inject = (world: World, fault: DrawnFault) => (() => void) | null;

export const noop = () => undefined;

/** Returns the target of a fault that affects one machine. */
export function targetMachine(
  { machines }: World,
  { machines: [first = 0] }: DrawnFault,
): SimulatedMachine {
  const machine = machines[first % machines.length];
  if (machine === undefined) throw new Error(`there is no machine ${first}`);
  return machine;
}

export function combineCleanups(...cleanups: readonly (() => void)[]): () => void {
  return () => {
    for (const cleanup of cleanups) cleanup();
  };
}
