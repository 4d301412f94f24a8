import { type Checkpoint, snapshotOf } from '../../../machines/runtime/checkpoint.ts';
import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import {
  firstStep,
  type Step,
} from '../../../machines/runtime/step.ts';
import type { Entry, Header } from '../entry.ts';
import { isContext } from './settings-shape.ts';

/** A replayed entry, with the charts before and after it. */
export interface Folded extends Step {
  readonly entry: Entry;
  /** Null before the first entry of a run. */
  readonly before: NodeSnapshot | null;
}

/**
 * Restores the charts from the checkpoint in a header. Context fields that were added after it was
 * recorded get their initial values. @throws Error if the checkpoint does not fit the charts.
 */
export function restoreCheckpoint(checkpoint: NonNullable<Header['checkpoint']>): NodeSnapshot {
  const { context } = checkpoint;
  if (!isContext(context)) throw new Error('required context fields are missing');
  const initial = firstStep(context.settings).snapshot.context;
  return snapshotOf({ ...checkpoint, context: { ...initial, ...context } } as Checkpoint);
}
