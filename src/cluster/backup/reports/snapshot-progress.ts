import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import type { LogEvent } from '../../shared/log-events.ts';
import type { OnProgress, SaveProgress } from '../snapshots/snapshot-source.ts';
import { formatWholeSeconds } from './snapshot-status.ts';

const logEveryMs = 15_000;
/** A shorter upload is not worth telling the peers about. */
const longUploadMs = 5_000;
const stalledAfterMs = 15_000;

/** Reports a lineage's first snapshot, and any that takes long. Others would flood the log. */
export class SnapshotProgress {
  readonly #clock: Pick<Clock, 'nowMs'>;
  #unlogged: LogEvent | null = null;
  /** When a long upload last made progress. Null once it has ended. */
  #advancedMs: number | null = null;

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  async during<Stored extends Pick<SnapshotRecord, 'id' | 'revision'>>(
    save: (onProgress: OnProgress) => Promise<Stored>,
    { isFirst }: { readonly isFirst: boolean },
  ): Promise<Stored> {
    const startedMs = this.#clock.nowMs();
    let reportedMs = startedMs;
    const stored = await save((progress) => {
      if (this.#clock.nowMs() - startedMs >= longUploadMs) this.#advancedMs = this.#clock.nowMs();
      if (this.#clock.nowMs() - reportedMs < logEveryMs) return;
      reportedMs = this.#clock.nowMs();
      this.#unlogged = { level: 'info', news: 'snapshot.progress', sentence: describe(progress) };
    }).finally(() => {
      this.#advancedMs = null;
    });
    const tookMs = this.#clock.nowMs() - startedMs;
    if (isFirst || tookMs >= logEveryMs) {
      const took = formatWholeSeconds(Math.max(tookMs, 1_000));
      const sentence = `stored snapshot ${stored.id} (revision ${stored.revision}) in ${took}`;
      this.#unlogged = { level: 'info', news: 'snapshot.stored', sentence };
    }
    return stored;
  }

  /** True while a long upload makes progress. */
  get isAdvancing(): boolean {
    return this.#advancedMs !== null && this.#clock.nowMs() - this.#advancedMs < stalledAfterMs;
  }

  /** Returns the latest event, once. */
  logEvents(): readonly LogEvent[] {
    const event = this.#unlogged;
    this.#unlogged = null;
    return event === null ? [] : [event];
  }
}

function describe({ phase, doneBytes, totalBytes }: SaveProgress): string {
  const mebibytes = (bytes: number) => Math.ceil(bytes / 1024 ** 2);
  const total = totalBytes === null ? '' : ` of ${mebibytes(totalBytes)}`;
  const doing = phase === 'streaming' ? 'uploading a snapshot' : 'verifying the uploaded snapshot';
  return `${doing}: ${mebibytes(doneBytes)}${total} MiB`;
}
