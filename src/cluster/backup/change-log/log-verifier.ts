import type { ChainPoint, StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import type { Proof } from '../../../../machines/backup/digests.ts';
import { untilAborted } from '../../../adapters/object-stores/retry.ts';
import { pause } from '../../../base/clock/pause.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { type Comparison, compareWithEnd } from '../digests/compare-history.ts';
import { continuesRun, type EtcdRun } from '../digests/etcd-run.ts';
import { KeyChanges } from '../digests/key-digests.ts';
import { sealProof } from '../digests/sealed-proof.ts';
import type { StoredEnd } from '../digests/stored-end.ts';
import { maxRecordDigests } from '../digests/stored-proofs.ts';
import { DamagedMemberError } from '../disputes/damaged-member-error.ts';
import {
  ChangeLogDivergedError,
  ChangeLogEndedError,
  ChangeLogSupersededError,
} from './change-log-end.ts';
import type { LogStart } from './log-start.ts';
import type { RecordQueue } from './record-queue.ts';
import { coverageRecordKey } from './segments/change-log-layout.ts';
import type { RunningHash } from './segments/running-hash.ts';

const [firstRetryMs, longestRetryMs] = [2_000, 60_000];
/** A second watch starts at the end of the uploaded segments, and needs the digests since. */
const keptRevisions = 100_000;

export interface VerifierDeps extends Omit<Comparison, 'signal'> {
  readonly records: Pick<RecordQueue, 'add' | 'startFlush'>;
  readonly onProblem: (message: string) => void;
}

export type ComparisonResult = Awaited<ReturnType<typeof compareWithEnd>>;

/**
 * S35: ties one change log to etcd's digests. Each connection is compared with the end of the log.
 * Segments are written meanwhile, so they are marked, and get their digests afterwards.
 */
export class LogVerifier {
  readonly #deps: VerifierDeps;
  readonly #log: Pick<LogStart, 'start' | 'key' | 'scanned'>;
  /** The events of revisions that may still be incomplete. */
  readonly #arriving = new KeyChanges();
  /** The complete revisions that have arrived during the read. */
  readonly #backlog = new KeyChanges();
  /** The revision that the backlog follows. Null if no read is under way. */
  #backlogAfter: number | null = null;
  #end: StoredEnd;
  #run: EtcdRun | null = null;
  #isConnected = false;
  #isDamaged = false;
  /** Null until this connection has been compared. */
  #result: ComparisonResult | null = null;
  /** The end of the first segment that this etcd process supplied without a comparison. */
  #firstUnverified: ChainPoint | null = null;

  constructor(deps: VerifierDeps, log: Pick<LogStart, 'start' | 'key' | 'scanned' | 'end'>) {
    this.#deps = deps;
    this.#log = log;
    this.#end = log.end;
  }

  /** The end of the last complete segment. */
  get end(): StoredEnd {
    return this.#end;
  }

  /** Null until this connection has been compared. */
  get verifiedRevision(): number | null {
    const isVerified = this.#isConnected && this.#result?.verdict === 'same';
    return isVerified ? this.#end.verified.revision : null;
  }

  /** True if the log cannot be of another history than the etcd process that answers now. */
  get isRevertRuledOut(): boolean {
    return continuesRun(this.#deps.reader.runOf(this.#deps.endpoint), this.#end.run);
  }

  /** True if the log is known to be of the history that this connection's etcd has. */
  get isEtcdHistory(): boolean {
    return this.verifiedRevision !== null || this.isRevertRuledOut;
  }

  get hasDiverged(): boolean {
    return this.#isDamaged || this.#result?.verdict === 'different';
  }

  /** Forgets what is known about the previous connection. */
  reset(): void {
    [this.#result, this.#isConnected] = [null, true];
    this.#isDamaged = false;
    this.#arriving.clear();
  }

  cancelRead(): void {
    this.#deps.reader.cancel();
  }

  noteBrokenConnection(): void {
    this.#deps.reader.forget();
    [this.#isConnected, this.#backlogAfter] = [false, null];
  }

  /** Compares a new connection with the end of the log. Retries until `signal` aborts. */
  async compare(signal: AbortSignal): Promise<ComparisonResult> {
    const { reader, endpoint, clock, onProblem } = this.#deps;
    const run = reader.runOf(endpoint);
    if (run === null || run.id !== this.#run?.id)
      [this.#firstUnverified, this.#backlogAfter] = [null, null];
    this.#run = run;
    if (this.#backlogAfter === null) this.#backlog.clear();
    this.#backlogAfter ??= this.#end.point.revision;
    const end = await this.#withSnapshotDigest(this.#end, signal);
    for (let retryMs = firstRetryMs; ; retryMs = Math.min(2 * retryMs, longestRetryMs)) {
      try {
        const received = { after: this.#backlogAfter, changes: this.#backlog };
        return await compareWithEnd(end, { ...this.#deps, signal }, received);
      } catch (error) {
        this.#endIfDamaged(error);
        // If etcd is gone, the watch fails during this pause, and reports that.
        await pause(retryMs, clock, signal);
        onProblem(`Cannot verify the backup against etcd yet, and will retry: ${textOf(error)}`);
        // The next read has these revisions, so they need not fill the memory.
        this.#backlogAfter = Math.max(this.#backlogAfter, this.#backlog.lastRevision);
        this.#backlog.clear();
      }
    }
  }

  /** S38: throws `ChangeLogEndedError` if only this member is behind the log. */
  async confirmLowerRevision(signal: AbortSignal): Promise<void> {
    const { arbiter, endpoint } = this.#deps;
    await arbiter?.ask({ endpoint, end: this.#end, keys: null, signal }).catch((error: unknown) => {
      this.#endIfDamaged(error);
      throw error;
    });
  }

  /** S38: the log stays intact, so that it can be continued from another member. */
  #endIfDamaged(error: unknown): void {
    if (!(error instanceof DamagedMemberError)) return;
    this.#isDamaged = true;
    throw new ChangeLogSupersededError('the data of its member is damaged');
  }

  /** Acts on the result of `compare`. Throws `ChangeLogEndedError` if the log must end. */
  conclude(result: ComparisonResult, signal: AbortSignal): void {
    const { point, hash, verified, run } = this.#end;
    if (result.verdict === 'unknown') {
      throw new ChangeLogEndedError(
        `etcd no longer has revision ${verified.revision}, so e2d cannot compare it with the backup`,
      );
    }
    this.#result = result;
    if (result.verdict === 'different') {
      // S38: the members that still run may continue this log.
      if (this.#deps.endpoint.isStopped && this.isRevertRuledOut)
        throw new ChangeLogEndedError("the stopped member's data contradicts the backup");
      this.recordRevert(this.#firstUnverified);
      throw new ChangeLogDivergedError("etcd's history differs from the one in the backup store");
    }
    result.keys.apply(this.#backlog);
    this.#backlog.clear();
    const lacksDigests =
      this.#firstUnverified !== null ||
      (result.verdict === 'same' && verified.revision < point.revision);
    [this.#firstUnverified, this.#backlogAfter] = [null, null];
    // Readers refuse a larger record. Earlier revisions stay restorable, without a digest.
    const first = Math.max(verified.revision, point.revision - maxRecordDigests + 1);
    const proof = this.#proofOf(first, point.revision);
    this.#moveTo({ point, digest: hash }, proof);
    if (!lacksDigests && run === proof.run) return;
    this.#record('verified', point, proof);
    this.#deps.records.startFlush(signal);
  }

  /**
   * Records a disk revert, so that a restore asks an operator until the new history has a snapshot.
   */
  recordRevert(firstSegment: ChainPoint | null = null): void {
    // If the new history has no segment yet, the record names a placeholder point.
    const unstored = { revision: this.#end.point.revision + 1, mark: '0'.repeat(16) };
    this.#record('diverged', firstSegment ?? unstored);
  }

  add(revision: number, events: readonly StoredEvent[]): void {
    for (const event of events) this.#arriving.add(revision, event);
  }

  /** Notes that the revisions which were added are complete. */
  commit(): void {
    if (this.#result === null) this.#backlog.append(this.#arriving);
    else this.#result.keys.apply(this.#arriving);
    this.#arriving.clear();
  }

  /** Runs `close` with the proof for the segment that ends at `hash`. */
  async closeSegment<T>(hash: RunningHash, close: (proof: Proof) => Promise<T>): Promise<T> {
    hash.seal();
    this.commit();
    const proof = this.#proofOf(this.#end.point.revision + 1, hash.revision);
    const closed = await close(proof);
    this.#moveTo(hash, proof);
    if (this.#result === null && this.#firstUnverified === null) {
      this.#firstUnverified = hash.point;
      this.#record(proof.run === undefined ? 'unverified' : 'pending', hash.point);
    }
    this.#result?.keys.forgetBefore(hash.revision - keptRevisions);
    return closed;
  }

  #proofOf(first: number, last: number): Proof {
    const isVerified = this.#result?.verdict === 'same';
    const run = isVerified || continuesRun(this.#run, this.#end.run) ? this.#run : null;
    return {
      ...(this.#result?.keys.range(first, last) ?? { first, digests: '' }),
      ...(run && { run: run.id }),
      ...(!isVerified && { since: this.#end.verified }),
    };
  }

  #moveTo({ point, digest: hash }: Pick<RunningHash, 'point' | 'digest'>, { since, run }: Proof) {
    const { revision } = point;
    const digest = this.#result?.keys.at(revision) ?? null;
    this.#end = since
      ? { ...this.#end, point, hash, run }
      : { point, hash, run, verified: { revision, hash, digest } };
  }

  /** A log can start while its snapshot is still being read, and that read supplies the digest. */
  async #withSnapshotDigest(end: StoredEnd, signal: AbortSignal): Promise<StoredEnd> {
    const { scanned, start } = this.#log;
    if (scanned === undefined || end.verified.revision !== start.revision) return end;
    const verified = { ...end.verified, digest: await untilAborted(scanned, signal) };
    this.#end = { ...this.#end, verified };
    return { ...end, verified };
  }

  #record(
    kind: 'unverified' | 'pending' | 'verified' | 'diverged',
    point: ChainPoint,
    proof?: Proof,
  ): void {
    const { start, key } = this.#log;
    const record = { ...point, kind, atMs: this.#deps.clock.wallTime().getTime() };
    const body = proof && sealProof(proof, coverageRecordKey(start, record), key);
    this.#deps.records.add(start, record, body);
  }
}
