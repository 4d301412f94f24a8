import type { EtcdExitKind, EtcdExitReason } from '../exit-facts.ts';

/** The exits of this node's etcd that e2d did not plan, since e2d started. */
export interface Crashes {
  readonly total: number;
  /** The number of crashes in a row without a calm period, even if etcd served in between. */
  readonly streak: number;
  /** The times of the latest crashes, oldest first. */
  readonly atMs: readonly number[];
  readonly lastReason: string;
}

export const crashWindowMs = 600_000;
/** The number of crashes within the window that counts as a crash loop. */
export const crashLoopCount = 3;
/** This is well above the longest back-off, which would otherwise end its own streak. */
const streakResetMs = 90_000;

/** Every other kind of exit has its own diagnosis and its own retry policy. */
export function isCrash(kind: EtcdExitKind | undefined): boolean {
  return kind === 'crashed' || kind === 'killed' || kind === 'stopped';
}

export function withCrash(
  before: Crashes | undefined,
  { atMs, reason }: { readonly atMs: number; readonly reason: EtcdExitReason },
): Crashes {
  const recent = recentCrashes(before, atMs);
  const isStreak = recent.some((earlierMs) => atMs - earlierMs < streakResetMs);
  return {
    total: (before?.total ?? 0) + 1,
    streak: isStreak ? (before?.streak ?? 0) + 1 : 1,
    atMs: [...recent, atMs],
    lastReason: reason.sentence,
  };
}

export function recentCrashes(crashes: Crashes | undefined, nowMs: number): readonly number[] {
  return crashes?.atMs.filter((atMs) => nowMs - atMs < crashWindowMs) ?? [];
}
