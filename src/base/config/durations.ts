const dayMs = 86_400_000;
const units: readonly (readonly [RegExp, number])[] = [
  [/^ns$/i, 1e-6],
  [/^[uµ]s$/i, 1e-3],
  [/^(ms|msecs?|milliseconds?)$/i, 1],
  [/^(s|secs?|seconds?)$/i, 1000],
  // A capital M is not a unit, because it means months in some tools and minutes in others.
  [/^m$/, 60_000],
  [/^(mins?|minutes?)$/i, 60_000],
  [/^(h|hrs?|hours?)$/i, 3_600_000],
  [/^(d|days?)$/i, dayMs],
  [/^(w|wks?|weeks?)$/i, 7 * dayMs],
  [/^(y|yrs?|years?)$/i, 365 * dayMs],
];
const maxTextLength = 200;
const partPattern = /(\d+(?:\.\d*)?|\.\d+) *([^\d. ]+) */gy;

/**
 * Parses Go's duration syntax (`30s`, `1h30m`, `1.5s`), extended with days, weeks, 365-day years,
 * unit names and spaces (`4w`, `1H`, `5 min`). Returns milliseconds, or undefined if it is invalid.
 */
export function parseDurationMs(text: string): number | undefined {
  if (text === '0') return 0;
  if (text.length > maxTextLength) return undefined;
  const unsigned = text.replace(/^\+/, '');
  let totalMs = 0;
  let length = 0;
  for (const [part, amount, name = ''] of unsigned.matchAll(partPattern)) {
    const [, unitMs] = units.find(([pattern]) => pattern.test(name)) ?? [];
    if (unitMs === undefined) return undefined;
    totalMs += Number(amount) * unitMs;
    length += part.length;
  }
  return length > 0 && length === unsigned.length ? totalMs : undefined;
}

/** Explains a common mistake in a duration, or returns undefined. */
export function durationHint(text: string): string | undefined {
  if (/\d *M(?![a-z])/.test(text)) {
    return '"M" is ambiguous: write "min" for minutes, or give months in days, such as 180d.';
  }
  if (/\d *mo/i.test(text)) return 'Months differ in length. Give them in days, such as 180d.';
  if (/\d,\d/.test(text)) return 'Write a number without a comma, such as 1.5h or 1500ms.';
  return /^[1-9][\d.]*$/.test(text) ? 'The unit is missing.' : undefined;
}

/** Formats a duration in the shortest Go syntax, to the millisecond: `90000` becomes `1m30s`. */
export function formatDuration(durationMs: number): string {
  if (durationMs === 0) return '0s';
  if (durationMs < 1000) return `${Math.round(durationMs)}ms`;
  const hours = Math.floor(durationMs / 3_600_000);
  const minutes = Math.floor((durationMs % 3_600_000) / 60_000);
  const seconds = Math.round(durationMs % 60_000) / 1000;
  const text = [
    hours > 0 ? `${hours}h` : '',
    minutes > 0 ? `${minutes}m` : '',
    seconds > 0 ? `${seconds}s` : '',
  ];
  return text.join('');
}
