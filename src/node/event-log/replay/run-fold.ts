import { type Checkpoint, snapshotOf } from '../../../../machines/runtime/checkpoint.ts';
import type { NodeSnapshot } from '../../../../machines/runtime/snapshot.ts';
import type { Step } from '../../../../machines/runtime/step.ts';
import type { Entry, Header } from '../entry.ts';
import { isContext } from './settings-shape.ts';

/** A replayed entry, with the charts before and after it. */
export interface ReplayedStep extends Step {
  readonly entry: Entry;
  /** Null before the first entry of a run. */
  readonly before: NodeSnapshot | null;
}

/** @throws Error if the checkpoint does not fit the current charts. */
export function restoreCheckpoint(checkpoint: NonNullable<Header['checkpoint']>): NodeSnapshot {
  const { context } = checkpoint;
  if (!isContext(context)) throw new Error('required context fields are missing');
  return snapshotOf({ ...checkpoint, context } as Checkpoint);
}
