import { basename, join } from 'node:path';
import type { RecordingReport } from '../../../machines/inspect-report.ts';
import type { NodeSettings } from '../../../machines/node/settings.ts';
import { checkpointOf } from '../../../machines/runtime/checkpoint.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { Archive } from './archive.ts';
import { decisionRevision, type Header } from './entry.ts';
import { EntryEncoder, type RecordedStep } from './entry-encoder.ts';
import { formatName, formatVersion } from './line-syntax.ts';
import { type FileCalls, SegmentFile } from './segment-file.ts';
import { segmentName } from './segment-name.ts';
import { describeSystemError } from './system-error.ts';

/** The event log of one run of e2d. It never throws. `onProblem` and `report` expose problems. */
export interface Journal {
  /** Writes the step to the kernel before it returns. */
  record(step: RecordedStep): void;
  report(): RecordingReport;
  /** Resolves when no closed segment is waiting to be compressed or deleted. */
  cleanupDone(): Promise<void>;
  /** Stops recording and any background work. */
  close(): Promise<void>;
}

export interface JournalOptions {
  /** Created if it is missing. */
  readonly directory: string;
  /** The statechart's input. Its nonce identifies the run. */
  readonly settings: NodeSettings;
  /** The configuration, which must already be redacted because it is written unchanged. */
  readonly config: Readonly<Record<string, unknown>>;
  /** The configured name, used until the node has its own. */
  readonly node: string | null;
  /** Definition hash of each chart by its name. */
  readonly charts: Readonly<Record<string, string>>;
  /** The commit that this e2d was built from, if it is known. */
  readonly commit: string | null;
  readonly clock: Pick<Clock, 'nowMs' | 'wallTime'>;
  /** Called with a log message once when a problem starts. Must not throw. */
  readonly onProblem: (message: string) => void;
  /** Called once when recording resumes. Must not throw. */
  readonly onRecovered: (message: string) => void;
  readonly limits?: Partial<JournalLimits>;
  /** Replaces the file system calls in tests. */
  readonly calls?: FileCalls;
}

export interface JournalLimits {
  /** The limit on the total size of all segments. */
  readonly maxBytes: number;
  readonly maxAgeMs: number;
  /** A segment is rotated when it reaches this size, or the age `segmentMs`. */
  readonly segmentBytes: number;
  readonly segmentMs: number;
}

const MiB = 1024 * 1024;
const dayMs = 86_400_000;
const defaultLimits: JournalLimits = {
  maxBytes: 64 * MiB,
  maxAgeMs: 14 * dayMs,
  segmentBytes: 8 * MiB,
  segmentMs: dayMs,
};
const retryMs = 30_000;
/** The minimum interval between checks that the open file has not been deleted. */
const existenceCheckMs = 1_000;

interface Segment {
  readonly file: SegmentFile;
  readonly encoder: EntryEncoder;
  /** When the segment was started. */
  readonly begunAtMs: number;
  readonly headerBytes: number;
}

/** Starts recording. It succeeds even if the file system fails; see `report()`. */
export function openJournal(options: JournalOptions): Journal {
  return new EventJournal(options);
}

class EventJournal implements Journal {
  readonly #options: JournalOptions;
  readonly #limits: JournalLimits;
  readonly #archive: Archive;
  readonly #startedAt: Date;
  #segment: Segment | null = null;
  #segmentCount = 0;
  #lastStep: RecordedStep | null = null;
  #problem: string | null = null;
  #retryAtMs = 0;
  #existenceCheckAtMs = 0;
  #isClosed = false;

  constructor(options: JournalOptions) {
    this.#options = options;
    this.#limits = { ...defaultLimits, ...options.limits };
    this.#startedAt = options.clock.wallTime();
    const { maxBytes, segmentBytes, maxAgeMs } = this.#limits;
    this.#archive = new Archive({
      directory: options.directory,
      maxBytes: Math.max(0, maxBytes - segmentBytes),
      maxAgeMs,
      wallNowMs: () => options.clock.wallTime().getTime(),
      current: () => (this.#segment === null ? null : basename(this.#segment.file.path)),
      onProblem: (thrown) =>
        options.onProblem(
          `Cannot compress or delete old event log segments: ${describeSystemError(thrown)}.`,
        ),
    });
    this.#attempt(options.clock.nowMs(), () => this.#beginSegment(options.clock.nowMs()));
  }

  record(step: RecordedStep): void {
    if (this.#isClosed) return;
    this.#attempt(step.atMs, () => this.#append(step));
    this.#lastStep = step;
  }

  report(): RecordingReport {
    return this.#segment === null
      ? { state: 'not-recording', file: null, problem: this.#problem }
      : { state: 'recording', file: this.#segment.file.path, problem: null };
  }

  cleanupDone(): Promise<void> {
    return this.#archive.idle();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#attempt(0, () => this.#endSegment());
    this.#problem ??= 'the log is closed';
    await this.#archive.close();
  }

  #append(step: RecordedStep): void {
    const { atMs } = step;
    if (this.#segment === null && atMs < this.#retryAtMs) return;
    if (this.#segment !== null && this.#isFull(this.#segment, atMs)) this.#endSegment();
    const { file, encoder } = this.#segment ?? this.#beginSegment(atMs);
    if (atMs >= this.#existenceCheckAtMs) {
      if (!file.isThere()) throw new Error('the file was deleted');
      this.#existenceCheckAtMs = atMs + existenceCheckMs;
    }
    file.append(encoder.encode(step));
    if (this.#problem === null) return;
    this.#problem = null;
    this.#options.onRecovered('Writing to the event log has resumed.');
  }

  /** Runs `action`. On failure, closes the segment and starts the next one after a delay. */
  #attempt(atMs: number, action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#abandonSegment();
      this.#retryAtMs = atMs + retryMs;
      const isFirstFailure = this.#problem === null;
      this.#problem = describeSystemError(error);
      if (!isFirstFailure) return;
      this.#options.onProblem(
        `Cannot write the event log: ${this.#problem}. The node keeps running and will retry.`,
      );
    }
  }

  #isFull({ file, headerBytes, begunAtMs }: Segment, atMs: number): boolean {
    const { segmentBytes, segmentMs } = this.#limits;
    if (file.bytes === headerBytes) return false;
    return file.bytes >= segmentBytes || atMs - begunAtMs >= segmentMs;
  }

  #beginSegment(atMs: number): Segment {
    const { directory, settings, calls } = this.#options;
    const segment = this.#segmentCount + 1;
    const path = join(directory, segmentName(this.#startedAt, settings.nonce, segment));
    const header = JSON.stringify(this.#header(segment, atMs));
    const file = SegmentFile.create(path, header, calls);
    const encoder = new EntryEncoder(header);
    this.#segmentCount = segment;
    this.#segment = { file, encoder, begunAtMs: atMs, headerBytes: file.bytes };
    this.#archive.cleanUp();
    return this.#segment;
  }

  #header(segment: number, atMs: number): Header {
    const { settings, config, node, charts, commit, clock } = this.#options;
    const last = this.#lastStep;
    const context = last?.snapshot.context;
    return {
      format: formatName,
      version: formatVersion,
      run: settings.nonce,
      segment,
      node: context?.identity.name || node,
      begunAt: clock.wallTime().toISOString(),
      begunAtMs: atMs,
      e2d: settings.e2dVersion,
      commit,
      etcd: context?.etcdVersion || null,
      decisionRevision,
      charts,
      settings: { ...settings },
      config,
      checkpoint: last === null ? null : checkpointAfter(last),
    };
  }

  #endSegment(): void {
    const segment = this.#segment;
    this.#segment = null;
    segment?.file.close();
  }

  #abandonSegment(): void {
    try {
      this.#endSegment();
    } catch {
      // The original failure is already reported, and the descriptor is released either way.
    }
  }
}

function checkpointAfter({ seq, snapshot }: RecordedStep): NonNullable<Header['checkpoint']> {
  const { context, children, ...rest } = checkpointOf(snapshot);
  return { seq, ...rest, context: { ...context }, children: [...children] };
}
