import { join } from 'node:path';
import type { HostCheck } from '../../../machines/disk-facts.ts';
import { hasLeftLineage } from '../../../machines/lifecycle/rollback.ts';
import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { checkData } from '../../adapters/etcd/data-dir/check-data.ts';
import { ensureDataDir } from '../../adapters/etcd/data-dir/ensure-data-dir.ts';
import {
  defaultExpiryPolicy,
  expireMovedAside,
} from '../../adapters/etcd/data-dir/expire-moved-aside.ts';
import {
  clearAbandonedStart,
  prepareFirstStart,
} from '../../adapters/etcd/data-dir/first-start.ts';
import { readIdentity, writeIdentity } from '../../adapters/etcd/data-dir/identity-file.ts';
import { missingFilesCheck } from '../../adapters/etcd/data-dir/missing-files.ts';
import { moveAside } from '../../adapters/etcd/data-dir/move-aside.ts';
import { readOwner } from '../../adapters/etcd/data-dir/wal-owner.ts';
import { hasLastEtcdEnded } from '../../adapters/etcd/process/last-etcd-exited.ts';
import type { Clock } from '../../base/clock/clock.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import type { Log } from '../../base/log/create-log.ts';
import { unknownDataResult } from './disk-inspector.ts';
import { withDiskTimeout } from './disk-timeout.ts';
import { DiskWatch } from './disk-watch.ts';
import { disputeFile } from './dispute-file.ts';
import { withDuplicateMember } from './duplicate-member.ts';
import type { HiddenDataWatch } from './hidden-data.ts';
import type { DiskHost } from './host.ts';
import type { LogPositionRecorder } from './log-position-recorder.ts';
import type { MarkerLocation } from './machine-marker.ts';
import { recordDisk } from './missing-disk.ts';
import type { WalPlacement } from './wal-placement.ts';

interface DiskHostDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly endpoints: EndpointPool;
  /** The etcd version that is selected now, and the one that last ran on this data. */
  readonly chosen: { readonly version: string | null; last(): Promise<string | null> };
  readonly markerLocation: MarkerLocation;
  readonly memory: LogPositionRecorder;
  readonly wal: WalPlacement;
  readonly hiddenData: HiddenDataWatch;
  readonly inspectDisk: () => Promise<HostCheck>;
}

/** The part of the host that reads and writes the data directory and the state directory. */
export function realDiskHost(config: NodeConfig, deps: DiskHostDeps) {
  const { dataDir, walDir, stateDir } = config;
  const { clock, log, markerLocation, memory: recorder } = deps;
  const areMissing = missingFilesCheck(dataDir);
  return {
    // Files that a mount hides still exist, and have their own warning.
    lacksFiles: async () => (await areMissing()) && (await deps.hiddenData.check()) === null,
    disk: new DiskWatch(dataDir, deps.hiddenData, stateDir),
    dispute: disputeFile(stateDir),
    async ensureDirectories() {
      await ensureDataDir(dataDir);
      await ensureDataDir(stateDir);
      await deps.wal.ensureDirectory();
      // This lets a later start recognise an empty mount point.
      await recordDisk(markerLocation).catch((error) =>
        log.warn({ rule: 'S1' }, `Cannot record which disk ${dataDir} is on: ${textOf(error)}.`),
      );
    },
    readIdentity: () => readIdentity(stateDir),
    async writeIdentity(identity) {
      await prepareFirstStart(identity, config);
      return writeIdentity(stateDir, identity);
    },
    inspectData: withDiskTimeout(() => inspectHost(config, deps), { dataDir, walDir, clock }),
    checkData: (signal) => checkData(join(dataDir, 'member'), signal),
    readOwner: () => readOwner(join(dataDir, 'member', 'wal')).catch(() => null),
    rememberReach: (highWaterMark) => recorder.remember(highWaterMark),
    rememberMember: (owner) => recorder.rememberMember(owner),
    hasRegistered: (member) => recorder.hasRegistered(member),
    hasLastEtcdEnded: () => hasLastEtcdEnded(stateDir, () => recorder.hasRunOwnMember()),
    clearAbandonedStart: () => clearAbandonedStart(dataDir, clock.wallTime()),
    moveDataAside: (cause) => moveAside(dataDir, cause, clock.wallTime()),
    expireMovedAside: () =>
      expireOldData(config, deps).catch((problem: unknown) => {
        log.warn(
          { rule: 'S3' },
          `Cannot check whether data that was moved aside has expired: ${textOf(problem)}.`,
        );
      }),
  } satisfies Partial<DiskHost>;
}

async function inspectHost(
  config: NodeConfig,
  { inspectDisk, hiddenData, endpoints, chosen: selector }: DiskHostDeps,
): Promise<HostCheck> {
  const hidden = await hiddenData.check();
  if (hidden !== null) return unknownDataResult({ kind: 'unknown', ...hidden });
  const hostCheck = await withDuplicateMember(await inspectDisk(), config, endpoints);
  const { version } = selector;
  if (version === null) return hostCheck;
  try {
    return { ...hostCheck, etcd: { version, last: await selector.last() } };
  } catch (error) {
    return unknownDataResult({ kind: 'unknown', problem: textOf(error) });
  }
}

async function expireOldData(
  { dataDir, walDir, stateDir }: NodeConfig,
  { clock, log }: DiskHostDeps,
): Promise<void> {
  const identity = await readIdentity(stateDir);
  if (identity !== null && hasLeftLineage(identity)) return;
  const agesFile = join(stateDir, 'moved-aside.json');
  const options = { policy: defaultExpiryPolicy, now: clock.wallTime(), agesFile, walDir };
  for (const { path, because } of await expireMovedAside(dataDir, options)) {
    log.info({ path, because, rule: 'S3' }, 'Deleted expired data that was moved aside.');
  }
}
