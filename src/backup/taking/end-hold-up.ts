import { systemClock } from '../../clock/clock.ts';
import { startLooking } from '../../clock/keep-looking.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import type { SnapshotSource } from './snapshot-source.ts';

const lookEveryMs = 5_000;
/** One look that nobody answers may be a slow disk. */
const silentLooks = 2;
/**
 * The least that a store has to take in ten minutes. A line that is slower than a modem's would
 * take a day for a few GiB, and all that time etcd cannot use again what becomes free: its database
 * grows. Every line that is of use for backups is far above it.
 */
const leastBytes = 16 * 1024 * 1024;
const spanMs = 10 * 60_000;

export interface HoldUp {
  readonly source: Pick<SnapshotSource, 'isSilent'>;
  /** The store or file that takes the chunks, to show to people. */
  readonly place: string;
  readonly signal: AbortSignal;
  /** Ends the snapshot, and with it the stream of etcd. */
  readonly giveUp: (reason: E2dError) => void;
}

/**
 * S19: passes the stream of a database on, and gives the snapshot up when a slow store holds etcd
 * up by it. To give space back, as it must when it is full, etcd waits for the end of the stream,
 * and answers nobody meanwhile. It is looked at from now on: the store may not even begin to read.
 */
export function endingHoldUps(
  chunks: AsyncIterable<Uint8Array>,
  { source, place, signal, giveUp }: HoldUp,
): AsyncIterable<Uint8Array> {
  const taken = { bytes: 0 };
  let silent = 0;
  let span = { sinceMs: systemClock.nowMs(), fromBytes: 0 };
  const look = async (ending: AbortSignal) => {
    silent = (await source.isSilent({ signal: ending })) ? silent + 1 : 0;
    if (silent >= silentLooks) giveUp(tooSlow(place, 'etcd answers nobody until it is through'));
    if (systemClock.nowMs() - span.sinceMs < spanMs) return lookEveryMs;
    const bytes = taken.bytes - span.fromBytes;
    const mib = Math.floor(bytes / 1024 ** 2);
    if (bytes < leastBytes) giveUp(tooSlow(place, `it took ${mib} MiB of it in ten minutes`));
    span = { sinceMs: systemClock.nowMs(), fromBytes: taken.bytes };
    return lookEveryMs;
  };
  const { stop } = startLooking(look, { clock: systemClock, firstAfterMs: lookEveryMs });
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
    `The database goes into ${place} too slowly, and this snapshot is given up: ${why}.`,
    { code: 'E2D_STORE_FAILED', remedy: 'Look at the way to the store; e2d goes on trying.' },
  );
}
