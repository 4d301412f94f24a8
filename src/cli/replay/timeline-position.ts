import { parseDurationMs } from '../../base/config/durations.ts';
import type { Kind } from '../../base/config/kinds.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { Timeline, TimelineEntry } from '../../node/event-log/replay/timeline.ts';

/** A position on the timeline, as the user wrote it. */
export type PositionSpec =
  /** An entry of the run with this label. The label may be null if there is only one run. */
  | { readonly kind: 'entry'; readonly label: string | null; readonly seq: number }
  | { readonly kind: 'wall'; readonly wallMs: number }
  /** Milliseconds since midnight, in UTC. */
  | { readonly kind: 'clock'; readonly dayMs: number }
  /** Milliseconds since the log's first entry. */
  | { readonly kind: 'offset'; readonly offsetMs: number };

/** A `PositionSpec` resolved against the timeline of the loaded logs. */
export type TimelinePosition =
  { readonly label: string; readonly seq: number } | { readonly wallMs: number };

/** The value of a flag that names a position on the timeline, such as `--until`. */
export const moment: Kind<PositionSpec> = {
  allowed:
    'a sequence number such as 120 or NODE:120, a time in UTC such as 2026-01-31T10:00:00Z or ' +
    "10:00:00, or a duration from the log's start such as 90s",
  placeholder: 'SEQ|TIME',
  parse: parsePosition,
};

const dayMs = 86_400_000;

function parsePosition(text: string): PositionSpec | undefined {
  const clock = /^(\d\d?):(\d\d)(?::(\d\d(?:\.\d+)?))?$/.exec(text);
  if (clock !== null) {
    const [hours, minutes, seconds] = clock.slice(1).map((part) => Number(part ?? 0));
    const isTime = Number(hours) < 24 && Number(minutes) < 60 && Number(seconds) < 60;
    if (!isTime) return undefined;
    const inDayMs = ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1000;
    return { kind: 'clock', dayMs: inDayMs };
  }
  const entry = /^(?:([A-Za-z0-9][\w.#-]*):)?(\d{1,15})$/.exec(text);
  if (entry !== null) {
    const seq = Number(entry[2]);
    return seq === 0 ? undefined : { kind: 'entry', label: entry[1] ?? null, seq };
  }
  if (/^\d{4}-\d\d-\d\d(T|$)/.test(text)) {
    const hasZone = /T.*(Z|[+-]\d\d:?\d\d)$/.test(text) || !text.includes('T');
    const wallMs = Date.parse(hasZone ? text : `${text}Z`);
    return Number.isNaN(wallMs) ? undefined : { kind: 'wall', wallMs };
  }
  const offsetMs = parseDurationMs(text);
  return offsetMs === undefined ? undefined : { kind: 'offset', offsetMs };
}

/** @throws E2dError `E2D_NO_SUCH_ENTRY` if the entry matches no run, or more than one. */
export function resolvePosition(
  spec: PositionSpec,
  { runs, beginsAtMs }: Timeline,
): TimelinePosition {
  const startMs = beginsAtMs ?? 0;
  switch (spec.kind) {
    case 'wall':
      return { wallMs: spec.wallMs };
    case 'offset':
      return { wallMs: startMs + spec.offsetMs };
    case 'clock': {
      const wallMs = startMs - (startMs % dayMs) + spec.dayMs;
      // A time of day before the log's start must refer to the next day.
      return { wallMs: wallMs < startMs - (startMs % 1000) ? wallMs + dayMs : wallMs };
    }
    case 'entry': {
      const { label, seq } = spec;
      const found = runs.filter((run) => label === null || run.label === label);
      const [only] = found;
      if (only !== undefined && found.length === 1) return { label: only.label, seq };
      throw unknownRunError(
        label,
        seq,
        runs.map((run) => run.label),
      );
    }
  }
}

export function isAfter(
  position: TimelinePosition,
  { run, entry, wallMs }: TimelineEntry,
): boolean {
  return 'seq' in position
    ? run.label === position.label && entry.seq > position.seq
    : wallMs > position.wallMs;
}

export function isReached(
  position: TimelinePosition,
  { run, entry, wallMs }: TimelineEntry,
): boolean {
  return 'seq' in position
    ? run.label === position.label && entry.seq >= position.seq
    : wallMs >= position.wallMs;
}

function unknownRunError(label: string | null, seq: number, labels: readonly string[]): E2dError {
  const message =
    labels.length === 0
      ? `Cannot find entry ${seq}: these logs have no entries.`
      : label === null
        ? `Entry ${seq} is ambiguous, because the logs contain ${labels.length} runs: ` +
          `${labels.join(', ')}.`
        : `Cannot find the run ${label}. These logs contain ${labels.join(', ')}.`;
  return new E2dError(message, {
    code: 'E2D_NO_SUCH_ENTRY',
    remedy:
      labels.length === 0
        ? 'Pass the logs of a node that has been started at least once.'
        : `Name the run, as in ${labels[0]}:${seq}, or pass a time.`,
  });
}

/** Returns the error for an entry or time that is not in the logs. */
export function noSuchEntryError(position: TimelinePosition, last: TimelineEntry | null): E2dError {
  const wanted =
    'seq' in position
      ? `no entry ${position.seq} of ${position.label}`
      : `no entry at ${new Date(position.wallMs).toISOString()}`;
  const end = last === null ? '' : `. They end with entry ${last.entry.seq} of ${last.run.label}`;
  const when = last === null ? '' : ` at ${new Date(last.wallMs).toISOString()}`;
  return new E2dError(`These logs have ${wanted}${end}${when}.`, {
    code: 'E2D_NO_SUCH_ENTRY',
    remedy: 'Run "e2d replay --states FILE..." to list the entries at which the state changed.',
  });
}
