import type { ErrorInfo } from '../../../machines/facts.ts';
import { statePath, withoutRegions } from '../../../machines/state-path.ts';
import type { DriverEntry } from '../../runtime/effects.ts';
import type { StatusInputs } from './status.ts';

/** Tracks when the chart entered its states, and when it last failed. */
export class StateSince {
  readonly #now: () => number;
  #state = { text: '', atMs: 0 };
  /** The state as displayed, without its parallel regions, which may change more often. */
  #stage = { text: '', atMs: 0 };
  #quorum = { text: '', atMs: 0 };
  #lastError: { fault: ErrorInfo | null; atMs: number } = { fault: null, atMs: 0 };

  constructor(now: () => number) {
    this.#now = now;
  }

  note({ snapshot, atMs }: Pick<DriverEntry, 'snapshot' | 'atMs'>): void {
    const { fault } = snapshot.context;
    if (fault !== this.#lastError.fault) this.#lastError = { fault, atMs };
    const state = statePath(snapshot.value);
    if (state === this.#state.text) return;
    this.#state = { text: state, atMs };
    const stage = withoutRegions(state);
    if (stage !== this.#stage.text) this.#stage = { text: stage, atMs };
    const quorum = /quorum\.(\w+)/.exec(state)?.[1] ?? '';
    if (quorum !== this.#quorum.text) this.#quorum = { text: quorum, atMs };
  }

  /** Returns the ages for a status report. The failure is the last one that the chart remembers. */
  ages(): Pick<StatusInputs, 'stateSinceMs' | 'quorumSinceMs' | 'lastErrorAgeMs'> {
    return {
      stateSinceMs: this.#since(this.#stage.atMs),
      quorumSinceMs: this.#since(this.#quorum.atMs),
      lastErrorAgeMs: this.#since(this.#lastError.atMs),
    };
  }

  #since(atMs: number): number {
    return Math.max(0, Math.round(this.#now() - atMs));
  }
}
