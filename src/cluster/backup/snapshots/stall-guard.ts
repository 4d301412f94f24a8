import { systemClock, type Timers } from '../../../base/clock/clock.ts';
import { startPolling } from '../../../base/clock/polling.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import type { SnapshotSource } from './snapshot-source.ts';

const checkIntervalMs = 5_000;
/** A single unanswered probe may just be a slow disk. */
const maxUnansweredProbes = 2;
/**
 * Longer than etcd needs to hash a large database. After that, the stream may be the cause after
 * all: etcd also waits for it before it enlarges its memory map.
 */
const maxBusyMs = 90_000;
/**
 * The minimum that a backup store must accept in ten minutes. A link slower than a modem would need
 * a day for a few GiB. Meanwhile etcd cannot reuse freed pages, so its database grows. Any link
 * that is useful for backups is far faster.
 */
const minBytesPerWindow = 16 * 1024 * 1024;
const windowMs = 10 * 60_000;

export interface StallGuardOptions {
  readonly source: Pick<SnapshotSource, 'isSilent' | 'isOnlyBusy'>;
  /** The destination backup store or file, for display. */
  readonly place: string;
  readonly signal: AbortSignal;
  readonly timers?: Timers | undefined;
  /** Cancels the snapshot, which closes the stream from etcd. */
  readonly cancel: (reason: E2dError) => void;
}

/**
 * S19: passes a database stream through, and cancels the snapshot if a slow backup store is
 * blocking etcd. To release disk space, which it must do when full, etcd waits for the stream to
 * end and serves no requests meanwhile. Monitoring starts immediately, because the backup store may
 * never start reading.
 */
export function withStallGuard(
  chunks: AsyncIterable<Uint8Array>,
  { source, place, signal, cancel, timers = systemClock }: StallGuardOptions,
): AsyncIterable<Uint8Array> {
  const transferred = { bytes: 0 };
  let unansweredProbes = 0;
  let answeredMs = timers.nowMs();
  let window = { sinceMs: timers.nowMs(), fromBytes: 0 };
  const check = async (pollSignal: AbortSignal) => {
    unansweredProbes = (await source.isSilent({ signal: pollSignal })) ? unansweredProbes + 1 : 0;
    if (unansweredProbes === 0) answeredMs = timers.nowMs();
    const isSilent = unansweredProbes >= maxUnansweredProbes;
    if (isSilent && timers.nowMs() - answeredMs >= maxBusyMs) cancel(silenceError());
    else if (
      isSilent &&
      !(await source.isOnlyBusy?.({ signal: pollSignal })) &&
      !pollSignal.aborted
    )
      cancel(tooSlowError(place, 'etcd is unresponsive until the transfer ends'));
    if (timers.nowMs() - window.sinceMs < windowMs) return checkIntervalMs;
    const bytes = transferred.bytes - window.fromBytes;
    const mib = Math.floor(bytes / 1024 ** 2);
    if (bytes < minBytesPerWindow)
      cancel(tooSlowError(place, `only ${mib} MiB was written in ten minutes`));
    window = { sinceMs: timers.nowMs(), fromBytes: transferred.bytes };
    return checkIntervalMs;
  };
  const { stop } = startPolling(check, { clock: timers, firstAfterMs: checkIntervalMs });
  signal.addEventListener('abort', stop, { once: true });
  return countChunks(chunks, transferred, stop);
}

async function* countChunks(
  chunks: AsyncIterable<Uint8Array>,
  transferred: { bytes: number },
  onEnd: () => void,
): AsyncGenerator<Uint8Array> {
  try {
    for await (const chunk of chunks) {
      transferred.bytes += chunk.length;
      yield chunk;
    }
  } finally {
    onEnd();
  }
}

function silenceError(): E2dError {
  return new E2dError(
    `The snapshot was cancelled because etcd has been unresponsive for ${maxBusyMs / 1_000}s, ` +
      'and may be waiting for the transfer to end.',
    { code: 'E2D_STORE_FAILED', remedy: "Check etcd's log. A running node keeps trying." },
  );
}

function tooSlowError(place: string, why: string): E2dError {
  return new E2dError(
    `The snapshot was cancelled because writing to ${place} is too slow: ${why}.`,
    {
      code: 'E2D_STORE_FAILED',
      remedy: 'Check the connection to the backup store. A running node keeps trying.',
    },
  );
}
