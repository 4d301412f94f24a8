import type { Refusal } from '../rules.ts';
import {
  hasDowngrade,
  hazardBetween,
  minorOf,
  stepBetween,
  versionConflictWithData,
} from './fit.ts';

/** The etcd versions that a cluster must pass through, ending with the target, or a refusal. */
export type VersionPath = { readonly versions: readonly string[] } | { readonly refusal: Refusal };

/**
 * S23: returns the upgrade or downgrade path between two etcd versions. It moves one minor version
 * at a time, through the patch release that the next one requires. `newestOf` returns the newest
 * patch release of a minor version such as `3.5`, or null if none is known.
 */
export function versionPathBetween(
  from: string,
  to: string,
  newestOf: (minor: string) => string | null,
): VersionPath {
  const refused = (sentence: string): VersionPath => ({ refusal: { rule: 'S23', sentence } });
  const versions: string[] = [];
  let now = from;
  while (now !== to) {
    const minors = stepBetween(now, to);
    const [major, minor] = minorOf(now).split('.').map(Number);
    const near = `${major}.${Number(minor) + Math.sign(minors)}`;
    const next = Math.abs(minors) > 1 ? newestOf(near) : to;
    if (next === null) return refused(`no etcd ${near} is known to go by`);
    if (minors < 0 && !hasDowngrade(now, next))
      return refused(downgradeUnsupportedMessage(now, next));
    const mended = newestOf(minorOf(now));
    const isHazard = hazardBetween(now, next) !== null;
    if (isHazard && (mended === null || hazardBetween(mended, next) !== null || mended === now)) {
      const misfit = versionConflictWithData(next, now);
      return refused(misfit?.sentence ?? `etcd ${next} cannot follow etcd ${now}`);
    }
    now = isHazard && mended !== null ? mended : next;
    versions.push(now);
  }
  return { versions };
}

function downgradeUnsupportedMessage(from: string, to: string): string {
  const [now, next] = [minorOf(from), minorOf(to)];
  return `etcd ${next} cannot go on with the data of etcd ${now}, which has no way down`;
}
