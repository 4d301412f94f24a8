// Reads a recorded event log (docs/development/event-log.md) into the steps that the page shows.

import type { Peer } from '../../../../machines/facts.ts';
import { actorEndOf } from '../../../../machines/runtime/actor-end.ts';
import type { Reason } from '../../../../machines/runtime/reason.ts';
import { delayNameOf, timerEvent } from '../../../../machines/runtime/timers.ts';
import {
  HeaderProblem,
  type JsonObject,
  parseHeader,
  parseLine,
  readableVersions,
} from '../../../node/event-log/line-syntax.ts';
import { isObject } from '../../../node/event-log/replay/same-json.ts';
import type { LogActor, LogFacts, LogStep, LogTimer, Step } from './step.ts';

/** A file cannot be shown. The message is written for the user. */
export class BadLog extends Error {}

export interface Log {
  readonly header: LogHeader;
  readonly steps: readonly LogStep[];
  /** Tells the user what is missing from the log, if anything is. */
  readonly note: string | null;
}

// The types below list the fields that the page reads. Only the outline of each line is validated.
// Nested values are trusted to follow the format version in the header.

interface LogHeader {
  readonly run: string;
  readonly node: string | null;
  /** The wall-clock time at which the segment was started. */
  readonly begunAt: string;
  /** The same instant on the monotonic clock. */
  readonly begunAtMs: number;
  readonly e2d: string;
  readonly charts?: { readonly node?: string };
  readonly checkpoint?: {
    readonly context?: Partial<LogFacts>;
    readonly children?: readonly string[];
  } | null;
}

interface LogEntry {
  readonly seq: number;
  readonly atMs: number;
  readonly event: LogEvent;
  readonly state: string;
  readonly effects: readonly LogEffect[];
}

interface LogRepeat {
  /** The sequence number of the entry that is repeated. */
  readonly again: number;
}

interface LogEvent {
  readonly type: string;
  readonly peers?: readonly Peer[];
  readonly observation?: LogFacts['observation'];
  readonly output?: { readonly identity?: { readonly name?: unknown } | null } | null;
}

type LogEffect =
  | {
      readonly kind: 'start';
      readonly id: string;
      readonly src: string;
      readonly input?: { readonly reason?: Reason } | null;
    }
  | { readonly kind: 'stop' | 'cancel'; readonly id: string }
  | ScheduleEffect;

interface ScheduleEffect {
  readonly kind: 'schedule';
  readonly id: string;
  readonly delayMs: number;
  readonly event: LogEvent;
}

const maxLogBytes = 400 * 1024 * 1024;

/** Returns the text of a file, decompressed if necessary. */
export async function readText(file: File): Promise<string> {
  if (file.size === 0) throw new BadLog(`${file.name} is empty.`);
  if (file.size > maxLogBytes) {
    throw new BadLog(`${file.name} is too large for this page. Open a single segment instead.`);
  }
  const start = new Uint8Array(await file.slice(0, 2).arrayBuffer());
  const isGzipped = start[0] === 0x1f && start[1] === 0x8b;
  if (!isGzipped) return file.text();
  try {
    const unpacked = file.stream().pipeThrough(new DecompressionStream('gzip'));
    return await new Response(unpacked).text();
  } catch {
    throw new BadLog(`Cannot decompress ${file.name}: it is truncated or damaged.`);
  }
}

/**
 * @param name the file name, for messages
 * @param text JSON lines: a header, then entries and repeats
 */
export function readLog(name: string, text: string): Log {
  const lines = text.split('\n');
  const header = readHeader(name, lines[0] ?? '');
  const reader = new LogReader(header);
  let note: string | null = null;
  for (let number = 1; number < lines.length; number += 1) {
    const line = lines[number];
    if (!line) continue;
    const entry = parseLine(line);
    if (isEntry(entry)) reader.take(entry);
    else if (isRepeat(entry)) reader.takeRepeat(entry);
    else if (number === lines.length - 1)
      note = `The last line of ${name} is truncated and was skipped.`;
    else throw new BadLog(`${name} is damaged: line ${number + 1} is not an event log entry.`);
  }
  if (reader.steps.length === 0) {
    note ??= `${name} has no entries yet.`;
  }
  return { header, steps: reader.steps, note };
}

function readHeader(name: string, line: string): LogHeader {
  const header = parseHeader(line);
  if (header instanceof HeaderProblem) {
    throw new BadLog(
      header.kind === 'version'
        ? `Cannot read ${name}: ${header.problem}, but this page reads only versions ` +
            `${readableVersions.join(' and ')}. Use the e2d that recorded it, or a newer one.`
        : `${name} is not an e2d event log: ${header.problem}.`,
    );
  }
  if (!hasStartTime(header)) {
    throw new BadLog(`${name} is damaged: its header has no start time.`);
  }
  return header;
}

function hasStartTime(header: JsonObject): header is JsonObject & LogHeader {
  const { begunAt, begunAtMs } = header;
  return Number.isFinite(Date.parse(String(begunAt))) && Number.isFinite(begunAtMs);
}

function isEntry(entry: unknown): entry is LogEntry {
  if (!isObject(entry)) return false;
  const { seq, atMs, state, event, effects } = entry;
  return (
    Number.isInteger(seq) &&
    Number.isFinite(atMs) &&
    typeof state === 'string' &&
    isObject(event) &&
    typeof event['type'] === 'string' &&
    Array.isArray(effects)
  );
}

function isRepeat(entry: unknown): entry is LogRepeat {
  return isObject(entry) && Number.isInteger(entry['seq']) && Number.isInteger(entry['again']);
}

/** Turns entries into steps, and tracks the facts, timers and actors after each of them. */
class LogReader {
  readonly steps: LogStep[] = [];
  readonly #header: LogHeader;
  #node: string | null;
  /** The previous state path. It is null before the first entry that follows a checkpoint. */
  #state: string | null;
  #facts: LogFacts;
  readonly #bySeq = new Map<number, LogStep>();
  readonly #timers = new Map<string, LogTimer>();
  readonly #actors = new Map<string, LogActor>();

  constructor(header: LogHeader) {
    this.#header = header;
    this.#node = header.node;
    const { checkpoint } = header;
    const context = checkpoint?.context ?? {};
    this.#state = isObject(checkpoint) ? null : '';
    this.#facts = {
      peers: Array.isArray(context.peers) ? context.peers : [],
      observation: context.observation ?? null,
      path: context.path ?? null,
    };
    for (const id of checkpoint?.children ?? [])
      this.#actors.set(id, { id, src: id, reason: null });
  }

  take({ seq, atMs, event, state, effects }: LogEntry): void {
    this.#updateFacts(event);
    this.#timers.delete(event.type);
    const ended = actorEndOf(event.type)?.id;
    if (ended !== undefined) this.#actors.delete(ended);
    const started = effects.flatMap((effect) => this.#applyEffect(effect, atMs));
    const delay = delayNameOf(event.type);
    const step: LogStep = {
      node: this.#node ?? this.#nameIn(event),
      run: this.#header.run,
      seq,
      atMs,
      wallMs: Date.parse(this.#header.begunAt) + atMs - this.#header.begunAtMs,
      event: delay === null ? event.type : timerEvent(delay).type,
      summary: summaryOf(event),
      from: this.#state ?? state,
      to: state,
      effects: started,
      decision: null,
      times: 1,
      facts: this.#facts,
      timers: [...this.#timers.values()],
      actors: [...this.#actors.values()],
    };
    this.steps.push(step);
    this.#bySeq.set(seq, step);
    this.#state = state;
  }

  /** A repeated event has no effects, so it only increases the count of the original step. */
  takeRepeat({ again }: LogRepeat): void {
    const first = this.#bySeq.get(again);
    if (first !== undefined) first.times += 1;
  }

  #nameIn(event: LogEvent): string {
    const name = event.output?.identity?.name;
    if (typeof name === 'string' && name !== '') {
      this.#node = name;
      for (const step of this.steps) step.node = name;
    }
    return this.#node ?? 'unnamed node';
  }

  #updateFacts(event: LogEvent): void {
    if (Array.isArray(event.peers)) this.#facts = { ...this.#facts, peers: event.peers };
    if (isObject(event.observation)) {
      this.#facts = { ...this.#facts, observation: event.observation };
    }
  }

  #applyEffect(effect: LogEffect, atMs: number): Step['effects'] {
    switch (effect.kind) {
      case 'start': {
        const reason = effect.input?.reason ?? null;
        this.#actors.set(effect.id, { id: effect.id, src: effect.src, reason, atMs });
        return [{ id: effect.id, reason }];
      }
      case 'stop':
        this.#actors.delete(effect.id);
        return [];
      case 'schedule':
        this.#timers.set(effect.event.type, timerOf(effect, atMs));
        return [];
      case 'cancel':
        for (const [key, timer] of this.#timers)
          if (timer.id === effect.id) this.#timers.delete(key);
        return [];
      default:
        return [];
    }
  }
}

/** A timer's id is its name. Format 1 adds the state: `xstate.after.<delay>.<state id>`. */
function timerOf({ id, delayMs }: ScheduleEffect, atMs: number): LogTimer {
  const [, name = id, state = ''] = /^xstate\.after\.([^.]+)\.(.+)$/.exec(id) ?? [];
  return { id, name, state, atMs, delayMs };
}

/** Summarizes an event in one line, and skips the fields that are too large for that. */
function summaryOf({ type, ...fields }: LogEvent): string {
  const parts = Object.entries(fields)
    .filter(([key]) => key !== 'atMs' && key !== 'actorId')
    .map(([key, value]) => summarizeField(key, value))
    .filter((part) => part !== null);
  return parts.join(', ');
}

function summarizeField(key: string, value: unknown): string | null {
  if (key === 'peers' && Array.isArray(value)) {
    const peers: readonly Peer[] = value;
    return peers.length === 0 ? 'no peers' : peers.map((p) => `${p.name} ${p.liveness}`).join(', ');
  }
  if (key === 'observation' && isObject(value)) {
    const { members, statuses } = value;
    const memberCount = Array.isArray(members) ? members.length : 0;
    return `${memberCount} members, ${Object.keys(statuses ?? {}).length} reachable`;
  }
  if (isObject(value)) {
    const text = value['sentence'] ?? value['message'] ?? value['kind'];
    return typeof text === 'string' ? `${key}: ${text}` : null;
  }
  return value === null || value === undefined ? null : `${key}: ${value}`;
}
