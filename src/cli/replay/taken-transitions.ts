import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { charts } from '../../../machines/index.ts';
import { mapValues } from '../../../machines/runtime/chart-setup.ts';
import { checkpointOf, snapshotOf } from '../../../machines/runtime/checkpoint.ts';
import { nextStep, type Step } from '../../../machines/runtime/step.ts';
import type { ChartTransition } from '../../node/chart-model/chart.ts';
import { readTransitions, resolvedTransitions } from '../../node/chart-model/read-chart.ts';
import type { ReplayedStep } from '../../node/event-log/replay/run-fold.ts';
import { sameJson } from '../../node/event-log/replay/same-json.ts';

const markAction = 'replay.mark';

/**
 * Runs a replayed entry again, and returns the transitions that the charts take, in order. Returns
 * null if the step has another result, because replay followed an older release at this entry.
 */
export function transitionsTaken(replayed: ReplayedStep): readonly ChartTransition[] | null {
  const { before, entry } = replayed;
  if (before === null) return [];
  const marked = snapshotOf(checkpointOf(before), mapValues(charts, markedCopy) as typeof charts);
  const taken: ChartTransition[] = [];
  const step = nextStep(marked, entry.event, ({ type, params }) => {
    if (type === markAction) taken.push(params as ChartTransition);
  });
  return sameJson(outlineOf(step), outlineOf(replayed)) ? taken : null;
}

/** Leaves out the inputs of effects, because they can change while the transitions do not. */
function outlineOf({ snapshot, effects }: Step): unknown {
  return [snapshot.value, effects.map(({ kind, id }) => [kind, id])];
}

/** Returns a copy of a chart in which each transition has an action that reports it. */
function markedCopy(machine: AnyStateMachine): AnyStateMachine {
  const copy = machine.provide({});
  markTransitions(copy.root);
  return copy;
}

function markTransitions(state: AnyStateNode): void {
  const described = readTransitions(state);
  for (const [index, transition] of resolvedTransitions(state).entries()) {
    const mark = { type: markAction, params: described[index] };
    Object.assign(transition, { actions: [mark, ...transition.actions] });
  }
  for (const child of Object.values(state.states)) markTransitions(child);
}
