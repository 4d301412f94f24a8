import { readdir, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { Entry, Header } from './entry.ts';
import { bytesOf, type LogSource, sourceName } from './log-bytes.ts';
import { type LogNote, type ReadOptions, readLog, UnfinishedSegment } from './read-log.ts';
import { parseSegmentName } from './segment-name.ts';
import { describeSystemError } from './system-error.ts';

/** The recorded events of one run of e2d, from the segments that are available. */
export interface RecordedRun {
  readonly run: string;
  /** The header of the first segment. */
  readonly header: Header;
  /** Sorted by segment number. */
  readonly segments: readonly RecordedSegment[];
  /**
   * Yields all entries in order, with a header at the start of each segment. Throws the errors of
   * `readLog`. Gaps between segments are reported as notes.
   */
  lines(): AsyncGenerator<Header | Entry>;
}

export interface RecordedSegment {
  readonly file: string;
  readonly source: LogSource;
  readonly header: Header;
}

/**
 * Finds the runs in the given files and directories of segments, sorted by start time. `onNote` is
 * called both here and while lines are read.
 * @throws E2dError as `readLog` does, and `E2D_LOG_UNREADABLE` for a directory without segments.
 */
export async function openLogs(
  paths: readonly LogSource[],
  options: ReadOptions = {},
): Promise<readonly RecordedRun[]> {
  const runs = new Map<string, RecordedSegment[]>();
  const unfinished: E2dError[] = [];
  for (const source of await filesAt(paths)) {
    const file = sourceName(source);
    const header = await headerOf(source);
    if (header instanceof E2dError) {
      unfinished.push(header);
      options.onNote?.({ kind: 'unfinished', file, sentence: `${header.message} It was skipped.` });
      continue;
    }
    const segments = runs.get(header.run) ?? [];
    const duplicate = segments.find((other) => other.header.segment === header.segment);
    const found = { file, source, header };
    const kept = duplicate === undefined ? found : await longerCopy(duplicate, found, options);
    runs.set(header.run, [...segments.filter((other) => other !== duplicate), kept]);
  }
  if (runs.size === 0 && unfinished[0] !== undefined) throw unfinished[0];
  return [...runs.values()]
    .map((segments) => recordedRun(segments, options))
    .sort((a, b) => Date.parse(a.header.begunAt) - Date.parse(b.header.begunAt));
}

/** A segment only grows, so its longer copy contains the shorter one. The first wins a tie. */
async function longerCopy(
  first: RecordedSegment,
  second: RecordedSegment,
  { onNote }: ReadOptions,
): Promise<RecordedSegment> {
  const isSecondLonger = (await readableBytes(second)) > (await readableBytes(first));
  const [kept, other] = isSecondLonger ? [second, first] : [first, second];
  onNote?.(duplicateNote(other.file, kept.file));
  return kept;
}

/** Returns the uncompressed size, or 0 for a copy that cannot be read to its end. */
async function readableBytes({ source }: RecordedSegment): Promise<number> {
  let size = 0;
  try {
    for await (const chunk of bytesOf(source)) size += chunk.length;
    return size;
  } catch {
    return 0;
  }
}

function recordedRun(found: readonly RecordedSegment[], options: ReadOptions): RecordedRun {
  const segments = [...found].sort((a, b) => a.header.segment - b.header.segment);
  const [first] = segments;
  if (first === undefined) throw new Error('the run has no segment');
  return {
    run: first.header.run,
    header: first.header,
    segments,
    lines: () => linesOf(segments, options),
  };
}

async function* linesOf(
  segments: readonly RecordedSegment[],
  options: ReadOptions,
): AsyncGenerator<Header | Entry> {
  let last = 0;
  for (const { file, source } of segments) {
    for await (const line of readLog(source, options)) {
      if ('format' in line) {
        const before = line.checkpoint?.seq ?? 0;
        if (before > last) options.onNote?.(gapNote(file, last + 1, before));
      } else {
        last = line.seq;
      }
      yield line;
    }
  }
}

function gapNote(file: string, first: number, last: number): LogNote {
  const missing = first === last ? `entry ${first} is` : `entries ${first} to ${last} are`;
  const message = `Before ${file}, ${missing} missing: not recorded, or in another file.`;
  return { kind: 'gap', file, sentence: message };
}

function duplicateNote(file: string, other: string): LogNote {
  const message = `Skipped ${file}, because it is the same segment as ${other}.`;
  return { kind: 'twice', file, sentence: message };
}

/** Reads a segment's header. Returns an error if e2d stopped before the header was complete. */
async function headerOf(source: LogSource): Promise<Header | E2dError> {
  try {
    for await (const line of readLog(source)) {
      if ('format' in line) return line;
    }
    throw new Error('the log has no header');
  } catch (error) {
    const isSegmentName = parseSegmentName(basename(sourceName(source))) !== null;
    if (isSegmentName && error instanceof E2dError && error.cause instanceof UnfinishedSegment) {
      return error;
    }
    throw error;
  }
}

async function filesAt(paths: readonly LogSource[]): Promise<readonly LogSource[]> {
  const files = new Set<LogSource>();
  for (const path of paths) {
    for (const file of typeof path === 'string' ? await expand(path) : [path]) files.add(file);
  }
  return [...files];
}

async function expand(path: string): Promise<readonly string[]> {
  const names = await namesIn(path);
  if (names === null) return [path];
  const segments = names.filter((name) => /\.jsonl(\.gz)?$/.test(name));
  if (segments.length > 0) return segments.map((name) => join(path, name));
  throw unreadable(`The directory ${path} contains no event log`);
}

/** Returns the names in a directory, or null if the path is not a directory. */
async function namesIn(path: string): Promise<readonly string[] | null> {
  try {
    return (await stat(path)).isDirectory() ? (await readdir(path)).sort() : null;
  } catch (error) {
    throw unreadable(`Cannot read the event log ${path}: ${describeSystemError(error)}`);
  }
}

function unreadable(problem: string): E2dError {
  return new E2dError(`${problem}.`, {
    code: 'E2D_LOG_UNREADABLE',
    remedy: 'Pass <state-dir>/events, or a file in it, and check that this user can read it.',
  });
}
