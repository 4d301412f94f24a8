import type { StatusReport } from '../../../machines/status-report.ts';
import { deadline } from '../../base/clock/deadline.ts';
import { textWithRemedy } from '../../base/errors/e2d-error.ts';
import type { BackupRanges, RestorableRange } from './protocol.ts';

export type ReadRanges = (signal: AbortSignal) => Promise<readonly RestorableRange[]>;

/** Listing a backup store costs requests, so it is done much less often than polling the node. */
const refreshMs = 300_000;
const retryMs = 30_000;
/** A restored cluster has no range until its first snapshot. The delay doubles with each read. */
const firstEmptyRetryMs = 2_000;
const deadlineMs = 120_000;

/** Reads the restorable ranges in the background, so that a slow store never delays a report. */
export class RangeCache {
  readonly #read: ReadRanges;
  readonly #signal: AbortSignal;
  #ranges: BackupRanges = { kind: 'loading' };
  #lineage: string | null = null;
  #dueMs = 0;
  #emptyReads = 0;
  #isReading = false;

  constructor(read: ReadRanges, signal: AbortSignal) {
    this.#read = read;
    this.#signal = signal;
  }

  /** Returns the latest result, or null for a node without a backup store or a cluster. */
  get(report: Pick<StatusReport, 'cluster' | 'snapshots'>, nowMs: number): BackupRanges | null {
    const { lineage } = report.cluster;
    if (report.snapshots === null || lineage === null) return null;
    const isDue = nowMs >= this.#dueMs || lineage !== this.#lineage;
    if (isDue && !this.#isReading) void this.#refresh(lineage, nowMs);
    return this.#ranges;
  }

  async #refresh(lineage: string, nowMs: number): Promise<void> {
    this.#isReading = true;
    if (lineage !== this.#lineage) this.#emptyReads = 0;
    this.#lineage = lineage;
    try {
      const signal = deadline(deadlineMs, this.#signal);
      const ranges = await this.#read(signal);
      this.#ranges = { kind: 'read', ranges, readAtMs: nowMs };
      const delayMs = ranges.length > 0 ? refreshMs : firstEmptyRetryMs * 2 ** this.#emptyReads++;
      this.#dueMs = nowMs + Math.min(delayMs, refreshMs);
    } catch (error) {
      this.#ranges = { kind: 'failed', message: textWithRemedy(error) };
      this.#dueMs = nowMs + retryMs;
    }
    this.#isReading = false;
  }
}
