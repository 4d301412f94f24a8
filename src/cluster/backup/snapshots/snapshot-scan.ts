import type { Proof } from '../../../../machines/backup/digests.ts';
import type { LogPosition } from '../../../../machines/backup/snapshot-order.ts';
import type { Contradiction } from '../../../../machines/backup/snapshot-record.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { contradicts } from '../digests/compare-history.ts';
import type { KeyDigests } from '../digests/key-digests.ts';
import { type DatabaseScan, databaseScanIn, type ScanDatabase } from '../digests/scan-database.ts';
import type { StoredEnd } from '../digests/stored-end.ts';
import { judgeSnapshot, judgeUnreadable, type SnapshotCase } from '../disputes/snapshot-judge.ts';

/** Keeps a snapshot's record far below its size limit. */
const maxRecordedDigests = 20_000;

export interface ScanOptions {
  readonly scan?: ScanDatabase;
  /** The ID of the etcd process that sends the snapshot. */
  readonly run?: string | undefined;
  /** Where the lineage's backup ends. A snapshot that contradicts it starts a new history. */
  readonly storedEnd?: StoredEnd | null;
  readonly judgedBy?: SnapshotCase;
  readonly onScanned?: (keys: KeyDigests, readFrom: number) => void;
  readonly onScanFailed?: (problem: unknown) => void;
}

interface ScanResult {
  readonly proof: Proof;
  readonly isOtherHistory: boolean;
  readonly contradiction: Contradiction | undefined;
}

/**
 * S35: takes the digests from a snapshot on its way to the backup store. If that fails, the
 * snapshot is stored without them, because an unverified backup is better than none.
 */
export class SnapshotScan {
  readonly #revision: number;
  readonly #from: number;
  readonly #options: ScanOptions & Bounds;
  readonly #scan: DatabaseScan;
  #sizeBytes = 0;
  #failure: { readonly problem: unknown } | null = null;

  constructor(revision: number, options: ScanOptions, { signal }: Bounds) {
    const { scan = databaseScanIn(), storedEnd } = options;
    this.#revision = revision;
    this.#options = { ...options, signal };
    // S38: only the earlier revisions can tell a revert from damage.
    const mayBeReverted = storedEnd && options.judgedBy?.isRevertRuledOut === false;
    this.#from = mayBeReverted ? 1 : Math.min(revision, storedEnd?.verified.revision ?? revision);
    this.#scan = scan({ from: this.#from, signal });
  }

  async *of(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      this.#sizeBytes += chunk.length;
      await this.#attempt(() => this.#scan.add(chunk));
      yield chunk;
    }
  }

  async finish(position: LogPosition): Promise<ScanResult> {
    const { run, storedEnd, onScanned, onScanFailed } = this.#options;
    const keys = await this.#attempt(() => this.#scan.finish());
    const contradiction = await this.#judge(keys, position);
    if (this.#failure !== null) onScanFailed?.(this.#failure.problem);
    const first = Math.max(this.#revision, (keys?.revision ?? 0) - maxRecordedDigests);
    const range = keys?.range(first, keys.revision) ?? { first, digests: '' };
    const differs = keys && storedEnd ? contradicts(keys, storedEnd) : false;
    const isOtherHistory = differs || contradiction !== undefined;
    if (keys !== null) onScanned?.(keys, this.#from);
    return {
      proof: { ...range, ...(run !== undefined && { run }) },
      isOtherHistory,
      contradiction,
    };
  }

  discard(): Promise<void> {
    return this.#scan.discard();
  }

  async #judge(keys: KeyDigests | null, position: LogPosition): Promise<Contradiction | undefined> {
    const { storedEnd: end, judgedBy } = this.#options;
    if (!(end && judgedBy)) return undefined;
    return keys === null
      ? judgeUnreadable(this.#failure?.problem, end, judgedBy)
      : judgeSnapshot({ keys, sizeBytes: this.#sizeBytes, position, end }, judgedBy);
  }

  async #attempt<T>(step: () => Promise<T>): Promise<T | null> {
    if (this.#failure !== null) return null;
    try {
      return await step();
    } catch (problem) {
      this.#options.signal.throwIfAborted();
      this.#failure = { problem };
      return null;
    }
  }
}
