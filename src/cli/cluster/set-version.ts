import type { EtcdChecksum } from '../../../machines/desired-state.ts';
import { mayPanicAfter } from '../../../machines/versions/v2-entries.ts';
import {
  compareVersions,
  minorOf,
  stepBetween,
} from '../../../machines/versions/version-conflicts.ts';
import { versionPathBetween } from '../../../machines/versions/version-path.ts';
import { cacheDirOf } from '../../adapters/etcd/binaries/cache.ts';
import { parseEtcdVersion, supportOf } from '../../adapters/etcd/binaries/etcd-version.ts';
import {
  changeToVersion,
  newestOf,
  planVersion,
} from '../../cluster/rolling-restart/plan-version.ts';
import type { ClusterCall } from './cluster-session.ts';
import { moveKeys } from './move-keys.ts';
import { checksumForRequest } from './request-checksum.ts';
import { type Change, requestSettingsChange } from './request-settings-change.ts';

interface VersionChange {
  readonly asked: string;
  readonly given: EtcdChecksum | undefined;
  readonly flags: Change | undefined;
}

/**
 * Requests the etcd version `asked` for every member. Flag changes go into the same request,
 * because they may be valid only for the new version. Throws the errors of `planVersion`.
 */
export async function setVersion(
  { asked, given, flags }: VersionChange,
  call: ClusterCall,
): Promise<void> {
  const { etcd, bounds, known, session } = call;
  const cacheDir = cacheDirOf(session.environment);
  const { endpoints } = known;
  const onHashing = (notice: string) => call.invocation.terminal.out(`${notice}\n`);
  const plan = await planVersion(asked, { etcd, endpoints, cacheDir, bounds, onHashing });
  const chosen = await checksumForRequest(plan, given, call);
  if ('why' in plan) {
    if (flags !== undefined) await requestSettingsChange(flags, call);
    return moveKeys(plan, chosen, call);
  }
  const { from, to, via } = plan;
  const summaryLines = [
    from === to
      ? `The version stays at etcd ${to}.`
      : `etcd will change from ${from} to ` +
        `${to}${via.length === 0 ? '' : `, via ${via.join(' and ')}`}. If a backup store is ` +
        'configured, a snapshot is taken first.',
    chosen.summary,
    ...describeConsequences(from, to),
  ];
  const change: Change = {
    what: flags?.what.replace(/^etcd/, `etcd ${to}`) ?? `etcd ${to}`,
    changed: (before, edition) => changeToVersion(plan)(flags?.changed(before, edition) ?? before),
    since: from,
    checksum: chosen.checksum,
    summaryLines,
    awaited: { ...flags?.awaited, version: to },
  };
  await requestSettingsChange(change, call);
}

/** Returns what an operator should know before confirming a version change. */
export function describeConsequences(from: string, to: string): readonly string[] {
  return [
    ...describeUntested(to),
    ...describeRaftSnapshot(from, to),
    ...describeRollback(from, to),
  ];
}

function describeRaftSnapshot(from: string, to: string): readonly string[] {
  if (!mayPanicAfter(from, to)) return [];
  return [
    `etcd ${to} cannot read some Raft entries of etcd 3.5. If a member has any, e2d first forces ` +
      'a Raft snapshot by adding up to --snapshot-count entries, which change no data.',
  ];
}

/** S23: the checks of the path can only find the hazards that this e2d knows. */
function describeUntested(to: string): readonly string[] {
  const version = parseEtcdVersion(to);
  if (version === null || supportOf(version) !== 'untested') return [];
  return [
    `This e2d is not tested with etcd ${minorOf(to)}, and knows none of its upgrade hazards. ` +
      "Read etcd's upgrade guide first.",
  ];
}

/** Describes whether the version change can be rolled back, and until when. */
function describeRollback(from: string, to: string): readonly string[] {
  const [before, after] = [minorOf(from), minorOf(to)];
  if (before === after) {
    if (compareVersions(to, from) >= 0) return [];
    return [`This is a downgrade: the cluster loses all bug and security fixes after ${to}.`];
  }
  if (stepBetween(from, to) < 0) {
    return [
      `etcd first downgrades the data on all members to ${after}, and behaves like ${after} ` +
        'from then on.',
      `To reverse this, request ${from} again. Once the last member runs ${after}, that is a ` +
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
