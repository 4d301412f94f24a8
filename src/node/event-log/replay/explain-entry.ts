import type { Decision } from '../../../../machines/lifecycle/decision.ts';
import { statePath } from '../../../../machines/state-path.ts';
import type { Entry } from '../entry.ts';
import type { ReplayedStep } from './run-fold.ts';
import { isPlainObject, sameJson } from './same-json.ts';

/** Everything that the log and the statechart say about a node's state at one entry. */
export interface Explanation {
  readonly seq: number;
  readonly atMs: number;
  readonly event: Entry['event'];
  /** Null at the start of a run. */
  readonly before: string | null;
  readonly after: string;
  /** The sequence number of the entry that entered the current state. */
  readonly stateSinceSeq: number;
  readonly decision: Decision | null;
  /** The sequence number of the entry that made the decision, as far back as the log reaches. */
  readonly decidedAtSeq: number;
  readonly effects: Entry['effects'];
  readonly changed: readonly ContextChange[];
}

/** A change of one value in the chart's context, as short JSON. */
export interface ContextChange {
  /** A path such as `pid`, or `identity.memberId` for a nested change. */
  readonly name: string;
  readonly before: string;
  readonly after: string;
}

/** Follows a run, so that it can explain its latest entry. */
export class Explainer {
  #state = { text: '', seq: 0 };
  #decision: { readonly value: Decision | null; readonly seq: number } = { value: null, seq: 0 };

  note({ entry, snapshot }: ReplayedStep): void {
    const text = statePath(snapshot.value);
    if (text !== this.#state.text) this.#state = { text, seq: entry.seq };
    const { decision } = snapshot.context;
    if (!sameJson(decision, this.#decision.value)) {
      this.#decision = { value: decision, seq: entry.seq };
    }
  }

  /** Explains the last entry passed to `note`. */
  explain({ entry, before, snapshot }: ReplayedStep): Explanation {
    return {
      seq: entry.seq,
      atMs: entry.atMs,
      event: entry.event,
      before: before === null ? null : statePath(before.value),
      after: statePath(snapshot.value),
      stateSinceSeq: this.#state.seq,
      decision: snapshot.context.decision,
      decidedAtSeq: this.#decision.seq,
      effects: entry.effects,
      changed: before === null ? [] : contextChanges(before.context, snapshot.context),
    };
  }
}

/** Explains an entry from the log alone, when it could not be replayed. */
export function explainRecorded(
  entry: Entry,
  before: string | null,
  stateSinceSeq = entry.seq,
): Explanation {
  const { seq, atMs, event, state, effects } = entry;
  const unknown = { decision: null, decidedAtSeq: seq, stateSinceSeq, changed: [] };
  return { seq, atMs, event, before, after: state, effects, ...unknown };
}

function contextChanges(before: object, after: object): readonly ContextChange[] {
  const old = new Map<string, unknown>(Object.entries(before));
  return Object.entries(after).flatMap(([name, now]) => changesIn(name, old.get(name), now));
}

function changesIn(name: string, before: unknown, after: unknown): readonly ContextChange[] {
  if (sameJson(before, after)) return [];
  if (!isPlainObject(before) || !isPlainObject(after)) {
    return [{ name, before: shortJson(before), after: shortJson(after) }];
  }
  const keys = new Set([...Object.keys(before), ...Object.keys(after)]);
  return [...keys]
    .filter((key) => !sameJson(before[key], after[key]))
    .map((key) => ({
      name: `${name}.${key}`,
      before: shortJson(before[key]),
      after: shortJson(after[key]),
    }));
}

const maxLength = 120;

function shortJson(value: unknown): string {
  const text = JSON.stringify(value) ?? 'nothing';
  return text.length <= maxLength ? text : `${text.slice(0, maxLength - 1)}…`;
}
