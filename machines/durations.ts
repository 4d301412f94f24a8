const units = { d: 86_400, h: 3_600, m: 60 };

/** Formats a duration in the largest unit that is exact to the second: `7 d`, `90 m`, `45 s`. */
export function formatExactDuration(durationMs: number): string {
  const seconds = Math.round(durationMs / 1_000);
  const exact = Object.entries(units).find(([, one]) => seconds >= one && seconds % one === 0);
  return exact === undefined ? `${seconds} s` : `${seconds / exact[1]} ${exact[0]}`;
}
