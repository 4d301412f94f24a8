// Describes states and steps in plain words, without their internal names.

import { capitalize } from '../../../../machines/phrases.ts';
import { plainName } from '../../../../machines/plain-names.ts';
import type { ChartDescription, StateDescription } from '../protocol.ts';
import { eventName, splitCamelCase } from './format-text.ts';
import { leavesOf, type StatesIn, shortId, statesInCharts, supervisor } from './state-path.ts';
import type { Step } from './step.ts';

export class Descriptions {
  readonly states = new Map<string, StateDescription>();
  readonly statesIn: StatesIn;

  constructor({ charts, statesByPublicId }: ChartDescription) {
    this.statesIn = statesInCharts(statesByPublicId);
    const register = (state: StateDescription): void => {
      this.states.set(state.id, state);
      state.states.forEach(register);
    };
    charts.forEach(register);
  }

  /** Drops the name of a chart, with which some descriptions begin. */
  ofState(id: string): string {
    const description = this.states.get(id)?.description ?? splitCamelCase(shortId(id));
    return capitalize(description.replace(/^[a-z-]+: /, ''));
  }

  /** Returns a state that a step entered, or else what the step decided or started. */
  ofStep({ from, to, decision, effects: [effect], event }: Step): string {
    const before = this.statesIn(from);
    const [first, second] = leavesOf(this.statesIn(to)).filter((id) => !before.includes(id));
    // A path's own state says more than the supervisor's. A member enters too many to choose one.
    const isPath = first?.startsWith(`${supervisor}.`) && shortId(first) !== 'active.running';
    const entered = isPath ? (second ?? first) : first;
    if (entered !== undefined) return this.ofState(entered);
    const started = effect && `started: ${splitCamelCase(plainName(effect.id))}`;
    return capitalize(decision?.reason ?? effect?.reason?.sentence ?? started ?? eventName(event));
  }
}
