import { createHash } from 'node:crypto';
import type { Chart } from './chart.ts';

/**
 * Returns the hexadecimal SHA-256 of the charts' states, transitions, names and descriptions.
 * Builds with the same hash make the same decisions, if their named guards and actions also match.
 */
export function definitionHash(charts: Chart | readonly Chart[]): string {
  return createHash('sha256')
    .update(JSON.stringify(canonical(charts)))
    .digest('hex');
}

/** Sorts the keys of every object, so that equal values give equal JSON. */
function canonical(value: unknown): unknown {
  if (Array.isArray(value)) {
    return value.map(canonical);
  }
  if (typeof value !== 'object' || value === null) {
    return value;
  }
  return Object.fromEntries(
    Object.entries(value)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([key, inner]) => [key, canonical(inner)]),
  );
}
