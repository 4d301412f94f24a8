import { effectiveSettings } from './effective-settings.ts';
import { isSwitchedOn } from './is-switched-on.ts';

/** etcd reads a number without a unit as hours. */
const hoursByUnit: Readonly<Record<string, number>> = { '': 1, h: 1, m: 1 / 60, s: 1 / 3_600 };
/** The interval of the full check that the compaction check replaces. */
const maxRetentionHours = 12;

/**
 * Tells whether etcd is known to compare its members after regular compactions. The check hashes
 * nothing itself, so it needs automatic compaction. e2d cannot know whether clients compact.
 */
export function runsCompactionCheck(
  flags: ReadonlyMap<string, string | null>,
  version: string,
): boolean {
  const values = new Map([...flags].map(([flag, value]) => [flag, value ?? 'true']));
  const settings = effectiveSettings(values, version);
  const retention = /^(\d+)([hms]?)$/.exec(values.get('auto-compaction-retention') ?? '');
  const hours = Number(retention?.[1] ?? 0) * (hoursByUnit[retention?.[2] ?? ''] ?? 0);
  return (
    isSwitchedOn(settings.get('compact-hash-check-enabled')) &&
    values.get('auto-compaction-mode') === 'periodic' &&
    hours > 0 &&
    hours <= maxRetentionHours
  );
}
