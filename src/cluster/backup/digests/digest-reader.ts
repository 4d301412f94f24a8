import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { untilAborted } from '../../../adapters/object-stores/retry.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import { deadline, linkedTo } from '../../../base/clock/deadline.ts';
import { pause } from '../../../base/clock/pause.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import type { LogSource } from '../change-log/log-source.ts';
import { streamSourceOf } from '../snapshots/member-snapshot-source.ts';
import { openGuardedStream } from '../snapshots/stall-guard.ts';
import type { EtcdRun } from './etcd-run.ts';
import type { KeyDigests } from './key-digests.ts';
import { databaseScanIn, type ScanDatabase } from './scan-database.ts';
import { UnfinishedReads } from './unfinished-reads.ts';

/** Enough for 8 GiB at 3 MB/s. A stream that stops is noticed much sooner. */
const readTimeoutMs = 3_600_000;
/** Enough for a first connection, and a restart of each of seven members. */
const readsWithoutPause = 8;
const longestPauseMs = 120_000;
/** After this long without a read, the pause between reads is reset. */
const quietMs = 600_000;
/** How long a read continues without a caller, in case a new watch replaces the old one. */
const abandonedMs = 15_000;
const brokenConnection =
  'the connection to etcd broke. Check whether etcd restarts, or a proxy ends long connections.';

export interface DigestReaderDeps {
  readonly clock: Clock;
  readonly scan?: ScanDatabase | undefined;
  /** Returns the etcd process behind an endpoint, or null if e2d would not notice its restart. */
  readonly runOf?: ((endpoint: LogSource) => EtcdRun | null) | undefined;
}

/** The revisions whose digests are needed. */
interface Wanted extends Bounds {
  readonly from: number;
  readonly upTo: number;
}

interface KeptDigests {
  readonly runId: string;
  readonly keys: KeyDigests;
  /** Another read would not reach further back than this revision. */
  readonly compactedTo: number;
}

/**
 * S35, S36: reads the digests of all keys from etcd's snapshot stream, which blocks no write. It
 * reads once at a time, and keeps the result for as long as the same etcd process runs.
 */
export class DigestReader {
  readonly #deps: DigestReaderDeps;
  readonly #unfinished: UnfinishedReads;
  #connection = new AbortController();
  #kept: KeptDigests | null = null;
  #reading: Promise<unknown> | null = null;
  #callers = 0;
  #cancelTimer: unknown;
  #recentReads = 0;
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(deps: DigestReaderDeps) {
    this.#deps = deps;
    this.#unfinished = new UnfinishedReads(deps.clock);
  }

  /** Says why reads keep ending early, or returns null. */
  warning(): string | null {
    return this.#unfinished.warning({ isAwaited: this.#callers > 0 });
  }

  runOf(endpoint: LogSource): EtcdRun | null {
    return this.#deps.runOf?.(endpoint) ?? null;
  }

  /** The result lacks the revisions that etcd has compacted, or does not have yet. */
  read(endpoint: LogSource, wanted: Wanted): Promise<KeyDigests> {
    return this.keepReadingDuring(() => this.#readInTurn(endpoint, wanted));
  }

  /** Lets a read continue during work that may need it later, for example after a slow upload. */
  async keepReadingDuring<T>(work: () => Promise<T>): Promise<T> {
    const { clock } = this.#deps;
    this.#clearCancelTimer();
    this.#callers += 1;
    try {
      return await work();
    } finally {
      this.#callers -= 1;
      // A node that wrote the backup for a moment must not read the whole database for nothing.
      if (this.#callers === 0 && this.#reading !== null)
        this.#cancelTimer = clock.setTimeout(() => this.cancel(), abandonedMs);
    }
  }

  async #readInTurn(endpoint: LogSource, wanted: Wanted): Promise<KeyDigests> {
    const { clock } = this.#deps;
    const { from, signal } = wanted;
    for (;;) {
      signal.throwIfAborted();
      const known = this.#keptFor(endpoint, wanted);
      if (known !== null) return known;
      // The pause protects a running etcd, and a stop has no time for it.
      const pauseMs = endpoint.isStopped ? 0 : this.#notBeforeMs - clock.nowMs();
      if (this.#reading !== null) await untilAborted(this.#reading, signal);
      else if (pauseMs >= 1) await pause(pauseMs, clock, signal);
      else break;
    }
    // A planned stop replaces the watch, and its new one should not have to start the read again.
    const isShared = this.runOf(endpoint) !== null;
    const reading = this.#stream(endpoint, from, isShared ? this.#connection.signal : signal);
    const onEnded = () => {
      this.#reading = null;
      this.#clearCancelTimer();
    };
    this.#reading = reading.then(onEnded, onEnded);
    return untilAborted(reading, signal);
  }

  /** Keeps digests that were read from this run, so that its watches need no read of their own. */
  keep(run: EtcdRun | null, keys: KeyDigests, readFrom: number): void {
    this.#unfinished.clear();
    const compactedTo = keys.first > readFrom ? keys.first : 0;
    if (run !== null) this.#kept = { runId: run.id, keys, compactedTo };
  }

  /** Waits for the read that is under way, however it ends. */
  async untilIdle(signal: AbortSignal): Promise<void> {
    if (this.#reading !== null) await untilAborted(this.#reading, signal);
  }

  /** Cancels the read that is under way. */
  cancel(reason?: EtcdError): void {
    this.#connection.abort(reason);
    this.#connection = new AbortController();
  }

  /** Call this when a connection breaks, because etcd may have restarted unnoticed. */
  forget(): void {
    this.cancel(new EtcdError('unavailable', brokenConnection));
    this.#kept = null;
  }

  #clearCancelTimer(): void {
    if (this.#cancelTimer !== undefined) this.#deps.clock.clearTimeout(this.#cancelTimer);
    this.#cancelTimer = undefined;
  }

  #keptFor(endpoint: LogSource, { from, upTo }: Wanted): KeyDigests | null {
    if (this.#kept === null || this.#kept.runId !== this.runOf(endpoint)?.id) return null;
    const { keys, compactedTo } = this.#kept;
    return keys.first <= Math.max(from, compactedTo) && keys.revision >= upTo ? keys : null;
  }

  async #stream(endpoint: LogSource, from: number, stop: AbortSignal): Promise<KeyDigests> {
    const { clock, scan: scanDatabase = databaseScanIn() } = this.#deps;
    const [run, startedMs, link] = [this.runOf(endpoint), clock.nowMs(), linkedTo(stop)];
    // The old table would otherwise stay in memory alongside the new one.
    if (run !== null) this.#kept = null;
    const signal = deadline(readTimeoutMs, link.signal, clock);
    const scan = scanDatabase({ from, signal });
    // S19: callers retry after an outage of etcd, but another error can end a lineage.
    const cancel = (why: Error) => link.abort(new EtcdError('unavailable', why.message, why));
    let readShare: number | null = null;
    try {
      const guard = { signal, cancel, timers: clock };
      const { totalBytes, chunks } = await openGuardedStream(streamSourceOf(endpoint), guard);
      readShare = 0;
      for await (const chunk of chunks) {
        await scan.add(chunk);
        readShare += chunk.length / totalBytes;
      }
      const keys = await scan.finish();
      signal.throwIfAborted();
      this.keep(run, keys, from);
      return keys;
    } catch (failure) {
      const isInterrupted = signal.reason instanceof EtcdError;
      const error = isInterrupted ? signal.reason : failure;
      if (readShare !== null && (isInterrupted || !stop.aborted))
        this.#unfinished.add(textOf(error), readShare);
      throw error;
    } finally {
      link.abort(undefined);
      link.release();
      if (readShare !== null) this.#backOff(startedMs);
      await scan.discard();
    }
  }

  /**
   * Endless reconnections must not keep etcd streaming, so the pause grows with their cost. It
   * starts late, because a compaction during it can end the lineage, which costs a snapshot too.
   */
  #backOff(startedMs: number): void {
    const nowMs = this.#deps.clock.nowMs();
    if (startedMs - this.#notBeforeMs > quietMs) this.#recentReads = 0;
    this.#recentReads += 1;
    const factor = Math.max(0, this.#recentReads + 1 - readsWithoutPause);
    this.#notBeforeMs = nowMs + Math.min(longestPauseMs, (nowMs - startedMs) * factor);
  }
}
