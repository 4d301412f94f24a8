import { option, words } from '../../../machines/advice/wording.ts';
import type { HostCheck } from '../../../machines/disk-facts.ts';
import type { BootstrapPlan } from '../../../machines/facts.ts';
import { mayPanicAfter, panicsOnV2Entries } from '../../../machines/versions/v2-entries.ts';
import {
  hasDowngrade,
  minorOf,
  stepBetween,
  type VersionConflict,
  versionConflictWithData,
  versionOfData,
} from '../../../machines/versions/version-conflicts.ts';
import { readDataVersion } from '../../adapters/etcd/data-dir/data-version.ts';
import {
  dataFingerprint,
  readLastEtcd,
  writeLastEtcd,
} from '../../adapters/etcd/data-dir/last-etcd.ts';
import { readLastV2Entry } from '../../adapters/etcd/data-dir/v2-content.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';

type Directories = Pick<NodeConfig, 'stateDir' | 'dataDir'>;

/** The data that etcd is about to start on, and the plan that put it there. */
export type LaunchData = Pick<HostCheck, 'data'> & { readonly plan: BootstrapPlan | null };

/** Returns the version that the data counts as when `version` starts on it, or null if unknown. */
export async function dataVersionFor(
  version: string | null,
  { stateDir, dataDir }: Directories,
): Promise<string | null> {
  return effectiveVersion(version, await readLastEtcd(stateDir, dataDir), dataDir);
}

async function effectiveVersion(version: string | null, lastRun: string | null, dataDir: string) {
  if (version === null || (lastRun !== null && versionConflictWithData(version, lastRun) === null))
    return lastRun;
  return versionOfData(version, { ran: lastRun, inData: await readDataVersion(dataDir) });
}

/** S23: returns the conflict if `version` would panic on a v2 entry in the WAL, or null. */
export async function v2EntryConflict(
  version: string,
  directories: Directories,
  signal: AbortSignal,
): Promise<VersionConflict | null> {
  const last = panicsOnV2Entries(version) ? await dataVersionFor(version, directories) : null;
  if (last === null || !mayPanicAfter(last, version)) return null;
  if (versionConflictWithData(version, last) !== null) return null;
  // Reporting missing or damaged data is left to etcd.
  const entry = await readLastV2Entry(directories.dataDir, signal).catch(() => null);
  signal.throwIfAborted();
  if (entry === null) return null;
  return {
    sentence: `etcd ${version} would panic on a v2 entry that etcd 3.5 left in the WAL`,
    remedy:
      say`upgrade from a running etcd ${last} with ${{ action: 'version-request', version }}, ` +
      'which first forces a Raft snapshot',
  };
}

/**
 * S23: the last check before etcd touches the data, whatever the chart believes. Records the
 * version if it fits, and throws `E2D_ETCD_VERSION` if it does not.
 */
export async function checkAndRecordVersion(
  version: string,
  { data, plan, isFallback }: LaunchData & { readonly isFallback: boolean },
  { stateDir, dataDir }: Directories,
  signal: AbortSignal,
): Promise<void> {
  const recorded = await readLastEtcd(stateDir, dataDir);
  const last = await effectiveVersion(version, recorded, dataDir);
  // A key copy that has just replaced other data was written by this same version.
  const copyVersion = plan?.snapshot?.copy?.etcdVersion;
  const isNew = data.kind === 'none' || (copyVersion && minorOf(copyVersion) === minorOf(version));
  if (last === null || isNew) return writeLastEtcd(stateDir, version);
  const conflict =
    versionConflictWithData(version, last) ??
    (await v2EntryConflict(version, { stateDir, dataDir }, signal));
  if (conflict !== null) {
    if (isFallback && stepBetween(last, version) < 0) throw cannotFallBack(version, last);
    const { sentence, remedy } = conflict;
    throw new E2dError(`${sentence}.`, { code: 'E2D_ETCD_VERSION', remedy });
  }
  // In a downgrade, `last` is the data's format, such as 3.5.0, and not a version that ran.
  const lastRun = recorded ?? last;
  const fingerprint = lastRun === version ? null : await dataFingerprint(dataDir);
  await writeLastEtcd(
    stateDir,
    version,
    fingerprint === null ? undefined : { version: lastRun, stamp: fingerprint },
  );
}

/** Returns the error for a fallback to a version that can no longer read the data. */
export function cannotFallBack(version: string, dataVersion: string): E2dError {
  const newer = minorOf(dataVersion);
  const downgrade = hasDowngrade(dataVersion, version)
    ? say` Once it serves, you can downgrade: ${{ action: 'change-etcd', version }}.`
    : '';
  return new E2dError(
    `Cannot start etcd ${version}, because the data was already upgraded to ${newer}.`,
    {
      code: 'E2D_ETCD_VERSION',
      remedy: words`e2d keeps trying etcd ${newer}: fix or reinstall it.${downgrade} If it cannot be fixed, restore a snapshot from before the upgrade: ${{ action: 'stop', on: 'every node' }}, ${{ action: 'run', args: ['reset'], on: 'each' }}, and ${{ action: 'use-etcd', version }} and ${option('restore-policy', 'manual')}; then run "e2d restore SNAPSHOT".`,
    },
  );
}
