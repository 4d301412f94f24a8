import { z } from 'zod';
import { jsonOrNull } from '../../../base/errors/json-or-null.ts';
import { sanitize } from '../../../base/errors/sanitize.ts';

/** A line of etcd's log that may explain its exit. */
export interface ExitLogLine {
  /** The message, error and other fields as one line, for matching and for display. */
  readonly text: string;
  readonly fatal: boolean;
}

const logLine = z.looseObject({ level: z.string(), msg: z.string(), error: z.string().optional() });

/** Warnings and errors after which etcd exits. All others are routine. */
const fatalMessages = new Set([
  'bootstrap failed',
  'failed to start',
  'failed to start etcd',
  'failed to verify flags',
  'server error',
]);

/** How fatal lines from the Go runtime and the flag parser begin. The usage text is not matched. */
const plainExitLine =
  /^(?:panic: |fatal error: |unexpected fault |flag |invalid (?:boolean )?value |SIG[A-Z]+: )/;
const fatalLevels = new Set(['fatal', 'panic', 'dpanic']);
const maxTextLength = 4000;

/**
 * Returns the lines that may explain an exit, oldest first, preceded by the origin of any panic.
 */
export function exitLogLines(tail: string): readonly ExitLogLine[] {
  const lines = tail
    .split('\n')
    .map(parseExitLine)
    .filter((exitLine) => exitLine !== null);
  const raisedAt = firstFrame(tail);
  if (raisedAt === null) return lines;
  return [{ text: `raised in ${raisedAt}`, fatal: true }, ...lines];
}

/**
 * Returns the function that panicked or faulted, skipping the Go runtime's own frames. No message
 * reveals a truncated database: bbolt just reads past its end or fails on what it finds.
 */
function firstFrame(tail: string): string | null {
  const start = tail.search(/^(?:panic: |unexpected fault )/m);
  if (start < 0) return null;
  const [, stack] = tail.slice(start).split(/^goroutine \d+ .*\[running.*\]:$/m, 2);
  const frames = (stack ?? '').split('\n').filter((line) => /^\S+\(/.test(line));
  return frames.find((frame) => !/^(?:runtime\.|panic\()/.test(frame))?.slice(0, 200) ?? null;
}

/**
 * Returns etcd's last fatal message, or else its last error. S20: the other fields of the line are
 * left out, because they can hold a whole request.
 */
export function lastError(tail: string): string | null {
  const errors = tail.split('\n').flatMap((line) => errorOf(line) ?? []);
  // When a panic is raised again while it is handled, the first one names the cause.
  const last =
    errors.find(({ text }) => text.startsWith('panic: ')) ??
    errors.findLast(({ fatal }) => fatal) ??
    errors.at(-1);
  return last === undefined ? null : withoutValues(sanitize(last.text));
}

function errorOf(line: string): ExitLogLine | null {
  if (!line.startsWith('{')) return parseExitLine(line);
  const parsed = parseJsonLine(line);
  if (parsed === null) return null;
  const { level, msg, error } = parsed;
  const fatal = fatalLevels.has(level);
  if (!fatal && level !== 'error' && !fatalMessages.has(msg)) return null;
  return { text: (error === undefined ? msg : `${msg}: ${error}`).slice(0, maxTextLength), fatal };
}

/** Masks the user data in a request that etcd printed, and the credentials in a URL. */
export function withoutValues(text: string): string {
  return text
    .replace(/(key|range_end|value|password|token)("?\s?[:=]\s?)"(?:[^"\\]|\\.)*"?/gi, '$1$2"***"')
    .replace(/\/\/[^/\s]*@/g, '//***@');
}

/** Returns the lines in which the Go runtime reports the signal that crashed it. */
export function crashSignalLines(tail: string): readonly string[] {
  return tail.match(/^\[signal SIG.*$/gm) ?? [];
}

/** Returns true if etcd shut down on a signal. */
export function stoppedBySignal(tail: string): boolean {
  return tail.includes('received signal; shutting down');
}

/** Returns true if etcd finished its shutdown, which commits and closes its database. */
export function closedItsData(tail: string): boolean {
  return tail.includes('"msg":"closed etcd server"');
}

function parseExitLine(line: string): ExitLogLine | null {
  if (!line.startsWith('{')) {
    return plainExitLine.test(line)
      ? { text: sanitize(line.slice(0, maxTextLength)), fatal: true }
      : null;
  }
  const parsed = parseJsonLine(line);
  if (parsed === null) return null;
  const { level, msg, error, ...fields } = parsed;
  const fatal = fatalLevels.has(level);
  if (!fatal && !fatalMessages.has(msg)) return null;
  const extraFields = Object.entries(fields)
    .filter(([name]) => !['ts', 'caller', 'stacktrace', 'logger'].includes(name))
    .map(([name, value]) => `${name}=${valueText(value)}`);
  const text = [error === undefined ? msg : `${msg}: ${error}`, ...extraFields].join(' ');
  return { text: sanitize(text.slice(0, maxTextLength)), fatal };
}

function parseJsonLine(line: string): z.infer<typeof logLine> | null {
  // A failed parse is slow, and a damaged log can have thousands of short lines.
  if (!line.includes('"level"') || !line.includes('"msg"')) return null;
  return logLine.safeParse(jsonOrNull(line)).data ?? null;
}

/** Returns a field's value as text, or `?` if it is nested too deeply to serialize. */
function valueText(value: unknown): string {
  if (typeof value === 'string') return value;
  try {
    return JSON.stringify(value);
  } catch {
    return '?';
  }
}
