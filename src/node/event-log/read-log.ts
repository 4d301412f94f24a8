import { E2dError } from '../../base/errors/e2d-error.ts';
import { LineTooLong, type RawLine, splitLines } from '../../base/files/split-lines.ts';
import { decodeHeader, decodeLine } from './decode-line.ts';
import type { Entry, Header, LogLine, Repeat } from './entry.ts';
import { expandRepeat } from './entry-encoder.ts';
import { Format1Translator } from './format-1.ts';
import { HashChain } from './hash-chain.ts';
import { HeaderProblem, LineProblem } from './line-syntax.ts';
import { bytesOf, type LogSource, sourceName } from './log-bytes.ts';

/** A problem in a log that is reported but does not stop the reader. */
export interface LogNote {
  /**
   * - `torn`: the last line is truncated.
   * - `unfinished`: a segment has no complete header.
   * - `gap`: entries of a run are missing.
   * - `twice`: the same segment was given twice.
   */
  readonly kind: 'torn' | 'unfinished' | 'gap' | 'twice';
  readonly file: string;
  /** The message for the operator. */
  readonly sentence: string;
}

export interface ReadOptions {
  readonly onNote?: (note: LogNote) => void;
  /** A longer line is an error, to limit memory use. */
  readonly maxLineBytes?: number;
}

/** The cause of the error for a file that ends before its first line is complete. */
export class UnfinishedSegment extends Error {}

const textDecoder = new TextDecoder();
const defaultMaxLineBytes = 16 * 1024 * 1024;

/**
 * Reads one segment in constant memory: its header, then its entries. Repeats are expanded, and
 * format 1 is translated. @throws E2dError `E2D_LOG_UNREADABLE`, `E2D_LOG_FOREIGN`,
 * `E2D_LOG_VERSION` or `E2D_LOG_DAMAGED`, all with exit code 2.
 */
export async function* readLog(
  source: LogSource,
  options: ReadOptions = {},
): AsyncGenerator<Header | Entry> {
  const latest = new LatestEntries();
  let format1: Format1Translator | null = null;
  let number = 0;
  for await (const line of readLines(source, options)) {
    number += 1;
    if ('format' in line) {
      if (line.version === 1) format1 = new Format1Translator(line);
      yield line;
      continue;
    }
    if ('event' in line) {
      latest.take(line);
      yield format1?.translate(line) ?? line;
      continue;
    }
    const entry = latest.bySeq(line.again);
    if (entry === undefined) {
      throw damaged(
        sourceName(source),
        `line ${number} repeats entry ${line.again}, which is missing`,
      );
    }
    const repeated = expandRepeat(entry, line);
    yield format1?.translate(repeated) ?? repeated;
  }
}

/** Reads the lines of a segment and checks their hashes. @throws E2dError as `readLog` does. */
export async function* readLines(
  source: LogSource,
  { onNote = () => {}, maxLineBytes = defaultMaxLineBytes }: ReadOptions = {},
): AsyncGenerator<LogLine> {
  const name = sourceName(source);
  let hasHeader = false;
  let chain: HashChain | null = null;
  try {
    for await (const lines of splitLines(bytesOf(source), maxLineBytes)) {
      for (const line of lines) {
        if (!hasHeader) {
          const header = headerOf(name, line);
          if (header.version > 1) chain = new HashChain(textDecoder.decode(line.bytes));
          yield header;
          hasHeader = true;
          continue;
        }
        const decoded = decodeLine(line.bytes);
        if (!(decoded instanceof LineProblem)) yield verified(decoded, line, chain);
        else if (!line.isTerminated) onNote(truncatedNote(name, line.number));
        else throw damaged(name, `line ${line.number} ${decoded.problem}`);
      }
    }
  } catch (error) {
    if (!(error instanceof LineTooLong)) throw error;
    if (error.line === 1) throw notAnEventLog(name, `its first line ${error.message}`);
    throw damaged(name, `line ${error.line} ${error.message}`);
  }
  if (!hasHeader) throw notAnEventLog(name, 'it is empty', new UnfinishedSegment());
}

function verified(
  line: Entry | Repeat,
  { bytes }: RawLine,
  chain: HashChain | null,
): Entry | Repeat {
  if (chain === null) return line;
  const { hash: _, ...content } = line;
  if (chain.verify(line, textDecoder.decode(bytes))) return content;
  return { ...content, tampered: 'its hash does not match this line and the lines before it' };
}

/** Tracks the latest entry of each event type. Only those can be repeated. */
class LatestEntries {
  readonly #byType = new Map<string, Entry>();
  readonly #bySeq = new Map<number, Entry>();

  take(entry: Entry): void {
    const before = this.#byType.get(entry.event.type);
    if (before !== undefined) this.#bySeq.delete(before.seq);
    this.#byType.set(entry.event.type, entry);
    this.#bySeq.set(entry.seq, entry);
  }

  bySeq(seq: number): Entry | undefined {
    return this.#bySeq.get(seq);
  }
}

function headerOf(name: string, { bytes, isTerminated }: RawLine): Header {
  const header = decodeHeader(bytes);
  if (!(header instanceof HeaderProblem)) return header;
  const { kind, problem } = header;
  if (kind === 'version') {
    throw new E2dError(
      `Cannot read the event log ${name}: ${problem}, but this e2d reads only versions 1 and 2.`,
      {
        code: 'E2D_LOG_VERSION',
        remedy: 'Use the version of e2d that recorded it.',
      },
    );
  }
  if (kind === 'damaged') throw damaged(name, problem);
  throw isTerminated
    ? notAnEventLog(name, problem)
    : notAnEventLog(name, problem, new UnfinishedSegment());
}

function truncatedNote(file: string, line: number): LogNote {
  const message = `${file} ends in the middle of line ${line}. That line was skipped.`;
  return { kind: 'torn', file, sentence: message };
}

function notAnEventLog(name: string, problem: string, cause?: UnfinishedSegment): E2dError {
  return new E2dError(`${name} is not an e2d event log: ${problem}.`, {
    code: 'E2D_LOG_FOREIGN',
    remedy: "Pass a node's <state-dir>/events directory, or files from it.",
    cause,
  });
}

function damaged(name: string, problem: string): E2dError {
  return new E2dError(`The event log ${name} is damaged: ${problem}.`, {
    code: 'E2D_LOG_DAMAGED',
    remedy: 'Copy it from the node again, or omit this segment.',
  });
}
