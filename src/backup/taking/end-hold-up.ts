import { systemClock } from '../../clock/clock.ts';
import { startPolling } from '../../clock/keep-looking.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import type { SnapshotSource } from './snapshot-source.ts';

const lookEveryMs = 5_000;
/** A single unanswered probe may just be a slow disk. */
const maxUnansweredProbes = 2;
/**
 * The minimum that a backup store must accept in ten minutes. A link slower than a modem would need
 * a day for a few GiB. Meanwhile etcd cannot reuse freed pages, so its database grows. Any link
 * that is useful for backups is far faster.
 */
const leastBytes = 16 * 1024 * 1024;
const spanMs = 10 * 60_000;

export interface StallGuardOptions {
  readonly source: Pick<SnapshotSource, 'isSilent'>;
  /** The destination backup store or file, for display. */
  readonly place: string;
  readonly signal: AbortSignal;
  /** Cancels the snapshot, which closes the stream from etcd. */
  readonly giveUp: (reason: E2dError) => void;
}

/**
 * S19: passes a database stream through, and cancels the snapshot if a slow backup store is
 * blocking etcd. To release disk space, which it must do when full, etcd waits for the stream to
 * end and serves no requests meanwhile. Monitoring starts immediately, because the backup store may
 * never start reading.
 */
export function withStallGuard(
  chunks: AsyncIterable<Uint8Array>,
  { source, place, signal, giveUp }: StallGuardOptions,
): AsyncIterable<Uint8Array> {
  const taken = { bytes: 0 };
  let silent = 0;
  let span = { sinceMs: systemClock.nowMs(), fromBytes: 0 };
  const look = async (ending: AbortSignal) => {
    silent = (await source.isSilent({ signal: ending })) ? silent + 1 : 0;
    if (silent >= maxUnansweredProbes)
      giveUp(tooSlow(place, 'etcd is unresponsive until the transfer ends'));
    if (systemClock.nowMs() - span.sinceMs < spanMs) return lookEveryMs;
    const bytes = taken.bytes - span.fromBytes;
    const mib = Math.floor(bytes / 1024 ** 2);
    if (bytes < leastBytes) giveUp(tooSlow(place, `only ${mib} MiB was written in ten minutes`));
    span = { sinceMs: systemClock.nowMs(), fromBytes: taken.bytes };
    return lookEveryMs;
  };
  const { stop } = startPolling(look, { clock: systemClock, firstAfterMs: lookEveryMs });
  signal.addEventListener('abort', stop, { once: true });
  return passing(chunks, taken, stop);
}

async function* passing(
  chunks: AsyncIterable<Uint8Array>,
  taken: { bytes: number },
  end: () => void,
): AsyncGenerator<Uint8Array> {
  try {
    for await (const chunk of chunks) {
      taken.bytes += chunk.length;
      yield chunk;
    }
  } finally {
    end();
  }
}

function tooSlow(place: string, why: string): E2dError {
  return new E2dError(
    `The snapshot was cancelled because writing to ${place} is too slow: ${why}.`,
    {
      code: 'E2D_STORE_FAILED',
      remedy: 'Check the connection to the backup store. e2d keeps trying.',
    },
  );
}
