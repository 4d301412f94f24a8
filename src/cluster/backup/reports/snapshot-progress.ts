import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import type { LogEvent } from '../../shared/log-events.ts';
import type { OnProgress, SaveProgress } from '../snapshots/snapshot-source.ts';
import { formatWholeSeconds } from './snapshot-status.ts';

const logEveryMs = 15_000;

/** Reports a lineage's first snapshot, and any that takes long. Others would flood the log. */
export class SnapshotProgress {
  readonly #clock: Pick<Clock, 'nowMs'>;
  #unlogged: LogEvent | null = null;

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
      if (this.#clock.nowMs() - reportedMs < logEveryMs) return;
      reportedMs = this.#clock.nowMs();
      this.#unlogged = { level: 'info', news: 'snapshot.progress', sentence: describe(progress) };
    });
    const tookMs = this.#clock.nowMs() - startedMs;
    if (isFirst || tookMs >= logEveryMs) {
      const took = formatWholeSeconds(Math.max(tookMs, 1_000));
      const sentence = `stored snapshot ${stored.id} (revision ${stored.revision}) in ${took}`;
      this.#unlogged = { level: 'info', news: 'snapshot.stored', sentence };
    }
    return stored;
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
