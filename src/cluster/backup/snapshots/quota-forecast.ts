/** A member's database and the read of its snapshot stream, at one time. */
export interface ReadSample {
  readonly atMs: number;
  /**
   * It includes the pages that the stream keeps from being reused. The file's size would hide the
   * growth until all free pages are used, so that each attempt would end closer to the quota.
   */
  readonly inUseBytes: number;
  readonly quotaBytes: number;
  readonly unreadBytes: number;
}

const keptSamples = 120;
/** Enough to notice the growth and to close the stream, also on a busy machine. */
const reactionMs = 10_000;
/** Below this share of the quota, there is time to see whether the growth lasts. */
const patientShare = 0.75;

/** S19: predicts whether a database reaches its quota before a read of its stream ends. */
export class QuotaForecast {
  #samples: readonly ReadSample[] = [];

  /** Adds a sample, and tells whether the read has to end now. */
  mustEndAt(now: ReadSample): boolean {
    const [oldest = now] = this.#samples;
    const previous = this.#samples.at(-1) ?? now;
    this.#samples = [...this.#samples, now].slice(-keptSamples);
    if (fullAfterMs(previous, now) < Math.min(reactionMs, readAfterMs(previous, now))) return true;
    const isTrend = now.atMs - oldest.atMs >= reactionMs && now.unreadBytes < oldest.unreadBytes;
    const isNearQuota = now.inUseBytes >= patientShare * now.quotaBytes;
    return isTrend && isNearQuota && fullAfterMs(oldest, now) < readAfterMs(oldest, now);
  }
}

function fullAfterMs(before: ReadSample, now: ReadSample): number {
  const grownBytes = now.inUseBytes - before.inUseBytes;
  if (grownBytes <= 0) return Infinity;
  return ((now.quotaBytes - now.inUseBytes) / grownBytes) * (now.atMs - before.atMs);
}

function readAfterMs(before: ReadSample, now: ReadSample): number {
  const readBytes = Math.max(1, before.unreadBytes - now.unreadBytes);
  return (now.unreadBytes / readBytes) * (now.atMs - before.atMs);
}
