import { mebibytes } from '../../../../machines/phrases.ts';
import { systemClock, type Timers } from '../../../base/clock/clock.ts';
import { startPolling } from '../../../base/clock/polling.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { QuotaForecast } from './quota-forecast.ts';
import type { SourceStream, StreamSource } from './snapshot-source.ts';

const checkIntervalMs = 1_000;
/** A single unanswered probe may just be a slow disk. */
const maxUnansweredProbes = 2;
const maxSilentMs = 10_000;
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
  /** The destination backup store or file, for display. Absent if nothing is written. */
  readonly place?: string;
  /** Says why there is no scratch space for the stream, if that slows it down. */
  readonly shortage?: () => string | null;
  readonly signal: AbortSignal;
  readonly timers?: Timers | undefined;
  /** Aborts `signal`, which closes the stream from etcd. */
  readonly cancel: (reason: E2dError) => void;
}

interface Read extends StallGuardOptions {
  readonly timers: Timers;
  readonly source: StreamSource;
  readonly totalBytes: number;
  bytes: number;
}

/** Resolves to the reason to end the read, or to null. Never rejects. */
type Check = (signal: AbortSignal) => Promise<E2dError | null>;

/**
 * S19: opens etcd's snapshot stream, and cancels the read before it harms etcd. Every reader must
 * use it. While the stream is open, etcd cannot reuse freed pages, and a defragmentation waits for
 * it and blocks all requests. Monitoring starts immediately, because the reader may never start.
 */
export async function openGuardedStream(
  source: StreamSource,
  options: StallGuardOptions,
): Promise<SourceStream> {
  const { signal, cancel, timers = systemClock } = options;
  const { totalBytes, chunks } = await source.stream({ signal });
  const read = { ...options, timers, source, totalBytes, bytes: 0 };
  // Each check has its own loop, so that a probe that times out delays no other.
  const polls = [quotaCheck, defragmentationCheck, silenceCheck, speedCheck].map((checkOf) => {
    const check = checkOf(read);
    const poll = async (pollSignal: AbortSignal) => {
      const reason = await check(pollSignal);
      if (reason !== null && !pollSignal.aborted) cancel(reason);
      return checkIntervalMs;
    };
    return startPolling(poll, { clock: timers, firstAfterMs: checkIntervalMs });
  });
  const stop = () => {
    for (const poll of polls) poll.stop();
  };
  if (signal.aborted) stop();
  signal.addEventListener('abort', stop, { once: true });
  return { totalBytes, chunks: countChunks(chunks, read, stop) };
}

/** Tells whether a read was ended for etcd's sake, although nothing has failed. */
export function isPostponed(error: unknown): boolean {
  return error instanceof E2dError && error.code === 'E2D_READ_POSTPONED';
}

function quotaCheck(read: Read): Check {
  const { source, timers, place } = read;
  const forecast = new QuotaForecast();
  return async (signal) => {
    const usage = await source.quotaUsage?.({ signal });
    // A negative quota turns it off.
    if (!usage || usage.quotaBytes <= 0) return null;
    const sample = { ...usage, atMs: timers.nowMs(), unreadBytes: read.totalBytes - read.bytes };
    if (!forecast.mustEndAt(sample)) return null;
    // A full database rejects writes anyway, and its repair needs a snapshot.
    if (usage.sizeBytes >= usage.quotaBytes || (await source.isFull?.({ signal }))) return null;
    const shortage = read.shortage?.();
    return postponedError(
      `it grows during a read, and would have reached its quota of ${mebibytes(usage.quotaBytes)} ` +
        `first${shortage ? `. Writing to ${place} is slow, and ${shortage}` : ''}`,
      "Raise etcd's quota, or try again when clients write less.",
    );
  };
}

function defragmentationCheck({ source }: Read): Check {
  return async (signal) => {
    if (!(await source.isDefragmenting?.({ signal }))) return null;
    return postponedError(
      'etcd is defragmenting, and would serve nothing until the read ends',
      'Try again when the defragmentation has finished.',
    );
  };
}

function silenceCheck({ source, timers, place }: Read): Check {
  let unansweredProbes = 0;
  let answeredMs = timers.nowMs();
  return async (signal) => {
    unansweredProbes = (await source.isSilent({ signal })) ? unansweredProbes + 1 : 0;
    if (unansweredProbes === 0) answeredMs = timers.nowMs();
    const isSilent =
      unansweredProbes >= maxUnansweredProbes && timers.nowMs() - answeredMs >= maxSilentMs;
    if (isSilent && timers.nowMs() - answeredMs >= maxBusyMs) return silenceError();
    if (!isSilent || (await source.isOnlyBusy?.({ signal }))) return null;
    const why = 'etcd is unresponsive until the transfer ends';
    return place === undefined
      ? postponedError(why, "Check etcd's log.")
      : tooSlowError(place, why);
  };
}

function speedCheck(read: Read): Check {
  const { timers, place } = read;
  let window = { sinceMs: timers.nowMs(), fromBytes: 0 };
  return async () => {
    if (place === undefined || timers.nowMs() - window.sinceMs < windowMs) return null;
    const bytes = read.bytes - window.fromBytes;
    window = { sinceMs: timers.nowMs(), fromBytes: read.bytes };
    if (bytes >= minBytesPerWindow) return null;
    const mib = Math.floor(bytes / 1024 ** 2);
    return tooSlowError(place, `only ${mib} MiB was written in ten minutes`);
  };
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

function postponedError(why: string, remedy: string): E2dError {
  return new E2dError(`e2d stopped reading etcd's database, because ${why}.`, {
    code: 'E2D_READ_POSTPONED',
    remedy,
  });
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
