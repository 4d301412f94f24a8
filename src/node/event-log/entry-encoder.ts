import type { AnyEventObject } from 'xstate';
import type { Step } from '../../../machines/runtime/step.ts';
import { statePath } from '../../../machines/state-path.ts';
import type { Entry, Repeat } from './entry.ts';
import { HashChain } from './hash-chain.ts';

/** One statechart step, as the driver passes it. `atMs` is monotonic. */
export interface RecordedStep extends Step {
  readonly seq: number;
  readonly atMs: number;
  readonly event: AnyEventObject;
}

/** The latest entry of one type of event. */
interface LatestEntry {
  readonly seq: number;
  /** The event's JSON without its time. */
  readonly text: string;
  readonly state: string;
  readonly actor: string;
}

/** Turns the steps of one segment into lines. A step that repeats an earlier one is shortened. */
export class EntryEncoder {
  readonly #latest = new Map<string, LatestEntry>();
  readonly #chain: HashChain;

  /** @param headerText the first line of the segment, without the line break */
  constructor(headerText: string) {
    this.#chain = new HashChain(headerText);
  }

  /** Returns a line without its line break. @throws TypeError if the event is not plain data. */
  encode(step: RecordedStep): string {
    return this.#chain.seal(this.#lineOf(step));
  }

  #lineOf({ seq, atMs, actor, event, snapshot, effects }: RecordedStep): Entry | Repeat {
    const state = statePath(snapshot.value);
    const text = textWithoutTime(event);
    const latest = this.#latest.get(event.type);
    const isRepeat =
      effects.length === 0 &&
      latest?.text === text &&
      latest.state === state &&
      latest.actor === actor;
    if (isRepeat) return repeatOf(event, { seq, atMs, again: latest.seq });
    if (text === null) this.#latest.delete(event.type);
    else this.#latest.set(event.type, { seq, text, state, actor });
    return { seq, atMs, actor, event, state, effects: [...effects] };
  }
}

/** Expands a repeat line into a full entry. */
export function expandRepeat({ actor, event, state }: Entry, repeat: Repeat): Entry {
  const { seq, atMs, eventAtMs, tampered } = repeat;
  const repeatedEvent = 'atMs' in event ? { ...event, atMs: eventAtMs ?? atMs } : event;
  return {
    seq,
    atMs,
    actor,
    event: repeatedEvent,
    state,
    effects: [],
    ...(tampered && { tampered }),
  };
}

function repeatOf(event: AnyEventObject, repeat: Repeat): Repeat {
  const at = event['atMs'];
  return at === undefined || at === repeat.atMs ? repeat : { ...repeat, eventAtMs: at };
}

/** Returns the event's JSON without its time; null when that time could not be restored exactly. */
function textWithoutTime(event: AnyEventObject): string | null {
  if (!('atMs' in event)) return JSON.stringify(event);
  const { atMs } = event;
  return Number.isSafeInteger(atMs) && atMs >= 0 ? JSON.stringify({ ...event, atMs: 0 }) : null;
}
