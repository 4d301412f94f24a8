/** One human-readable event in the feed. */
export interface FeedLine {
  /** The time since the playground started. */
  readonly atMs: number;
  /** `you`, or the name of the node that decided or saw it. */
  readonly who: string;
  readonly text: string;
}

/** Formats elapsed time as `1:05`. */
export function formatElapsed(atMs: number): string {
  const seconds = Math.floor(atMs / 1000);
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
}
