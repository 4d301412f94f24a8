import type { Observable } from 'rxjs';
import type { AnyEventObject } from 'xstate';
import type { NodeEffects, NodeObservers } from '../../../machines/effects.ts';
import type { NodeEvent } from '../../../machines/node/events.ts';
import type { Step } from '../../../machines/runtime/step.ts';

/**
 * The implementation of each effect. The signal is aborted when the chart leaves the state that
 * asked for the effect.
 */
export type Effects = {
  readonly [Name in keyof NodeEffects]: (
    input: NodeEffects[Name]['input'],
    signal: AbortSignal,
  ) => Promise<NodeEffects[Name]['output']>;
};

/**
 * The implementation of each observer, as a stream of events. The driver unsubscribes when the
 * chart leaves the state that listens.
 */
export type Observers = {
  readonly [Name in keyof NodeObservers]: (input: NodeObservers[Name]) => Observable<NodeEvent>;
};

/** One step of the chart: the event, and the state and the effects that followed from it. */
export interface DriverEntry extends Step {
  readonly seq: number;
  readonly atMs: number;
  readonly event: AnyEventObject;
}
