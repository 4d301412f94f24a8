import { minorOf, stepBetween } from '../../../machines/versions/version-conflicts.ts';
import { versionPathBetween } from '../../../machines/versions/version-path.ts';
import { cacheDirOf } from '../../adapters/etcd/binaries/cache.ts';
import {
  changeToVersion,
  newestOf,
  planVersion,
} from '../../cluster/rolling-restart/plan-version.ts';
import type { ClusterCall } from './cluster-session.ts';
import { moveKeys } from './move-keys.ts';
import { type Change, requestSettingsChange } from './request-settings-change.ts';

/**
 * Requests the etcd version `asked` for every member. Flag changes go into the same request,
 * because they may be valid only for the new version. Throws the errors of `planVersion`.
 */
export async function setVersion(
  { asked, flags }: { readonly asked: string; readonly flags: Change | undefined },
  call: ClusterCall,
): Promise<void> {
  const { etcd, bounds, known, session } = call;
  const cacheDir = cacheDirOf(session.environment);
  const plan = await planVersion(asked, { etcd, endpoints: known.endpoints, cacheDir, bounds });
  if ('why' in plan) {
    if (flags !== undefined) await requestSettingsChange(flags, call);
    return moveKeys(plan, call);
  }
  const { from, to, via, isKnown } = plan;
  const summaryLines = [
    from === to
      ? `The version stays at etcd ${to}.`
      : `etcd will change from ${from} to ` +
        `${to}${via.length === 0 ? '' : `, via ${via.join(' and ')}`}. If a backup store is ` +
        'configured, a snapshot is taken first.',
    ...(isKnown
      ? []
      : [`etcd ${to} is unknown to this version of e2d. Each node must find the binary itself.`]),
    ...describeRollback(from, to),
  ];
  const change: Change = {
    what: flags?.what.replace(/^etcd/, `etcd ${to}`) ?? `etcd ${to}`,
    changed: (before, edition) => changeToVersion(plan)(flags?.changed(before, edition) ?? before),
    since: from,
    summaryLines,
    awaited: { ...flags?.awaited, version: to },
  };
  await requestSettingsChange(change, call);
}

/** Describes whether the version change can be rolled back, and until when. */
function describeRollback(from: string, to: string): readonly string[] {
  const [before, after] = [minorOf(from), minorOf(to)];
  if (before === after) return [];
  if (stepBetween(from, to) < 0) {
    return [
      `etcd first downgrades the data on all members to ${after}, and behaves like ${after} ` +
        'from then on.',
      `To undo this, request ${from} again. Once the last member runs ${after}, that is a ` +
        'normal upgrade.',
    ];
  }
  const rollback =
    'versions' in versionPathBetween(to, from, newestOf)
      ? `you can still downgrade to ${before}`
      : 'etcd cannot downgrade in place: restore a snapshot to go back';
  return [
    `Until the last member runs ${after}, the upgrade stops if a member fails to run it. After ` +
      `that, ${rollback}.`,
  ];
}
