import type { ErrorInfo } from '../../../machines/facts.ts';
import type { OwnProbe } from '../../../machines/probe-facts.ts';
import { statePath, withoutRegions } from '../../../machines/state-path.ts';
import type { DriverEntry } from '../../cluster/shared/effects.ts';
import type { StatusInputs } from './status.ts';
import { etcdFinding, quorumFinding } from './verdicts.ts';

/** Tracks when the chart entered its states, when its findings changed, and when it last failed. */
export class StateSince {
  readonly #now: () => number;
  #state = { text: '', atMs: 0 };
  /** The state as displayed, without its parallel regions, which may change more often. */
  #stage = { text: '', atMs: 0 };
  #quorum = { text: '', atMs: 0 };
  #etcd = { text: '', atMs: 0 };
  #lastProbe: { probe: OwnProbe | null; atMs: number } = { probe: null, atMs: 0 };
  #lastError: { fault: ErrorInfo | null; atMs: number } = { fault: null, atMs: 0 };

  constructor(now: () => number) {
    this.#now = now;
  }

  note({ snapshot, atMs }: Pick<DriverEntry, 'snapshot' | 'atMs'>): void {
    const { fault, probe } = snapshot.context;
    if (fault !== this.#lastError.fault) this.#lastError = { fault, atMs };
    if (probe !== this.#lastProbe.probe) this.#lastProbe = { probe, atMs };
    const [quorum, etcd] = [stateOf(quorumFinding(snapshot)), stateOf(etcdFinding(snapshot))];
    if (quorum !== this.#quorum.text) this.#quorum = { text: quorum, atMs };
    if (etcd !== this.#etcd.text) this.#etcd = { text: etcd, atMs };
    const state = statePath(snapshot.value);
    if (state === this.#state.text) return;
    this.#state = { text: state, atMs };
    const stage = withoutRegions(state);
    if (stage !== this.#stage.text) this.#stage = { text: stage, atMs };
  }

  /** Returns the ages for a status report. The failure is the last one that the chart remembers. */
  ages(): Pick<
    StatusInputs,
    'stateSinceMs' | 'quorumSinceMs' | 'etcdSinceMs' | 'probeAgeMs' | 'lastErrorAgeMs'
  > {
    return {
      stateSinceMs: this.#since(this.#stage.atMs),
      quorumSinceMs: this.#since(this.#quorum.atMs),
      etcdSinceMs: this.#since(this.#etcd.atMs),
      probeAgeMs: this.#since(this.#lastProbe.atMs),
      lastErrorAgeMs: this.#since(this.#lastError.atMs),
    };
  }

  #since(atMs: number): number {
    return Math.max(0, Math.round(this.#now() - atMs));
  }
}

/** A change from one error to another does not end the time without an answer. */
function stateOf(finding: string | object): string {
  return typeof finding === 'string' ? finding : 'unknown';
}
