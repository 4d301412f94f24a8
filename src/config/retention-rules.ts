import { formatExactDuration } from '../../machines/durations.ts';
import { maxAgeMs } from './kinds.ts';
import type { OptionValues } from './options.ts';
import type { MutableFindings } from './raw-values.ts';
import { optionLabel, type ReadValues } from './values.ts';

const longestMonthMs = 31 * 86_400_000;

/** Up to `maxMonths`, a number of minutes is useless for the tier and likely means months. */
const tiers = [
  { option: 'snapshot-keep-hourly', maxMonths: 12 },
  { option: 'snapshot-keep-daily', maxMonths: 1200 },
] as const;

/**
 * Reports retention periods that are ambiguous or have no effect, and returns the values to use.
 * Pruning cannot be undone, so an ambiguous period counts as the longer of its two meanings.
 */
export function checkRetention(
  { values, origins, texts }: ReadValues,
  { tolerated }: MutableFindings,
): OptionValues {
  const safe = { ...values };
  for (const { option, maxMonths } of tiers) {
    const [text, amount] = /^([\d.]+) *m$/.exec(texts.get(option) ?? '') ?? [];
    const months = Number(amount);
    if (!(months > 0 && months <= maxMonths)) continue;
    safe[option] = Math.min(Math.ceil(months * longestMonthMs), maxAgeMs);
    tolerated.push({
      option,
      problem:
        `${optionLabel(option, origins)} is ${text}, which means ${amount} minutes and is ` +
        `inconsistent with keeping ${option.slice('snapshot-keep-'.length)} snapshots. For ` +
        `${amount} months, write ${Math.ceil(months * 30)}d. For none, write 0.`,
      effect: `Until then, they are kept for ${formatExactDuration(safe[option])}.`,
    });
  }
  const [daily, hourly, all] = [
    'snapshot-keep-daily',
    'snapshot-keep-hourly',
    'snapshot-keep-all',
  ] as const;
  const longer = safe[all] > safe[hourly] ? all : hourly;
  if (origins.has(daily) && safe[daily] > 0 && safe[daily] < safe[longer]) {
    const period = formatExactDuration(safe[longer]);
    tolerated.push({
      option: daily,
      problem:
        `${optionLabel(daily, origins)} is ${formatExactDuration(safe[daily])}, which is ` +
        `inconsistent with ${optionLabel(longer, origins)} (${period}). Daily snapshots must be ` +
        'kept at least as long. Change one of the two, or write 0 for no daily snapshots.',
      effect: `Until then, snapshots are kept for ${period}.`,
    });
  }
  return safe;
}
