import { effect, observer } from '../runtime/declare.ts';
import type { ControlStep } from './next-step.ts';

export const controlStoreActors = {
  /** A command is deleted from the backup store before it is carried out. */
  followControl: effect<{ readonly step: ControlStep; readonly lineage: string }>(
    'Writes the control files in the backup store, or submits the request that they contain.',
  ),

  observeControl: observer<{ readonly lineage: string }>(
    'Reads the control files that other tools write to the backup store.',
  ),
};
