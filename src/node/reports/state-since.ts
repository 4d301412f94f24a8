import type { StateValue } from 'xstate';
import type { Fault } from '../../../machines/facts.ts';
import { statePath, withoutRegions } from '../../../machines/state-path.ts';
import type { DriverEntry } from '../../runtime/driver.ts';
import type { StatusInputs } from './status.ts';

/** The times since which the chart has been in its states, and that of its last failure. */
export class StateSince {
  readonly #now: () => number;
  #state = { text: '', atMs: 0 };
  /** The state as a person is told it, without its parallel regions, which may change meanwhile. */
  #stage = { text: '', atMs: 0 };
  #quorum = { text: '', atMs: 0 };
  #fault: { fault: Fault | null; atMs: number } = { fault: null, atMs: 0 };
  #active: ReadonlyMap<string, number> = new Map();

  constructor(now: () => number) {
    this.#now = now;
  }

  note({ snapshot, atMs }: Pick<DriverEntry, 'snapshot' | 'atMs'>): void {
    const { fault } = snapshot.context;
    if (fault !== this.#fault.fault) this.#fault = { fault, atMs };
    const state = statePath(snapshot.value);
    if (state === this.#state.text) return;
    this.#state = { text: state, atMs };
    const stage = withoutRegions(state);
    if (stage !== this.#stage.text) this.#stage = { text: stage, atMs };
    const quorum = /quorum\.(\w+)/.exec(state)?.[1] ?? '';
    if (quorum !== this.#quorum.text) this.#quorum = { text: quorum, atMs };
    const before = this.#active;
    this.#active = new Map(
      ['', ...pathsIn(snapshot.value)].map((path) => [path, before.get(path) ?? atMs]),
    );
  }

  /** Returns the times for a status report. The failure is the last that the chart remembers. */
  ages(): Pick<StatusInputs, 'stateSinceMs' | 'quorumSinceMs' | 'faultAgeMs'> {
    return {
      stateSinceMs: this.#since(this.#stage.atMs),
      quorumSinceMs: this.#since(this.#quorum.atMs),
      faultAgeMs: this.#since(this.#fault.atMs),
    };
  }

  /**
   * Returns for how long a state has been active, by its path, such as `active.running`; the path
   * of the chart itself is ''.
   */
  activeMs(path: string): number {
    return this.#since(this.#active.get(path) ?? this.#state.atMs);
  }

  #since(atMs: number): number {
    return Math.max(0, Math.round(this.#now() - atMs));
  }
}

/** The paths of all states that a state value names, parents included. */
function pathsIn(value: StateValue, prefix = ''): readonly string[] {
  if (typeof value === 'string') return [`${prefix}${value}`];
  return Object.entries(value).flatMap(([name, below]) => [
    `${prefix}${name}`,
    ...(below === undefined ? [] : pathsIn(below, `${prefix}${name}.`)),
  ]);
}
