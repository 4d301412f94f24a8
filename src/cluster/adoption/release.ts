import { chmod, mkdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { joinWithAnd } from '../../../machines/phrases.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { volatilePrefix } from '../../adapters/etcd/e2d-keys/keys.ts';
import { flagValue } from '../../adapters/etcd/process/adopt.ts';
import { type EtcdPidFile, readPidFile } from '../../adapters/etcd/process/pid-file.ts';
import {
  identifyProcess,
  isSameProcessAlive,
  readCommandLine,
} from '../../adapters/etcd/process/proc.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import type { EtcdCluster } from '../membership/transfer-leadership.ts';
import { releaseRefused } from './errors.ts';
import { type EtcdLaunch, etcdUnit } from './etcd-unit.ts';
import { serviceOf } from './own-service.ts';
import type { HandOverHost } from './restart.ts';
import { refuseWithoutDatabase } from './restart.ts';
import { hasSystemd, systemctl } from './systemd.ts';
import { type ReturningEtcd, refuseReturn, returnToKubelet } from './to-kubelet.ts';

/** How this node's etcd will run after e2d releases it. */
export interface ReleasePlan {
  readonly etcd: EtcdLaunch;
  readonly config: NodeConfig;
  readonly report: StatusReport | null;
  /** The service that runs e2d, if any. */
  readonly service: string | null;
  /** The unit that will run etcd, or null if this machine does not use systemd. */
  readonly unit: string | null;
  /** The static pod manifest to restore, if the kubelet is to run etcd again. */
  readonly manifest: string | null;
  readonly removesKeys: boolean;
}

/** What the operator asked for. All paths are absolute. */
export interface ReleaseRequest {
  readonly config: NodeConfig;
  /** The node's config file, which identifies its service. */
  readonly file: string;
  /** The name of the unit to create for etcd. */
  readonly unit: string;
  readonly manifest: string | null;
  readonly removesKeys: boolean;
}

export interface ReleaseHost extends HandOverHost {
  /** Runs `work` with connections to this node's cluster. */
  readonly withCluster: (work: (cluster: EtcdCluster) => Promise<void>) => Promise<void>;
  /** Asks the e2d of a state directory to store all writes. Null if it does not run the backup. */
  readonly flushBackup: (stateDir: string) => Promise<{ readonly revision: number } | null>;
  readonly inform: (message: string) => void;
}

/** Plans how this node's etcd will run without e2d. Throws `E2D_ADOPT_REFUSED`. */
export async function planRelease(
  { config, file, unit, manifest, removesKeys }: ReleaseRequest,
  { readStatus, signal }: HandOverHost,
): Promise<ReleasePlan> {
  const record = await readPidFile(config.stateDir);
  const etcd = record === null || record === 'damaged' ? null : await readEtcdLaunch(record);
  if (etcd === null) {
    throw releaseRefused(
      `No etcd managed by e2d is running on ${config.dataDir}.`,
      'Start the node first, or pass its data directory with --data-dir.',
    );
  }
  return {
    etcd,
    config,
    report: await readStatus(config.stateDir),
    service: await serviceOf(file, signal),
    unit: hasSystemd() ? unit : null,
    manifest,
    removesKeys,
  };
}

/** Throws `E2D_ADOPT_REFUSED` if the cluster does not allow the plan now. Changes nothing. */
export async function checkRelease(
  plan: ReleasePlan,
  options: { readonly shouldWait: boolean },
  host: ReleaseHost,
): Promise<void> {
  const returning = returningEtcdOf(plan);
  if (returning !== null) {
    await refuseWithoutDatabase(plan.config.dataDir);
    await host.withCluster((cluster) => refuseReturn(returning, cluster, host.signal));
  }
  if (plan.removesKeys) await refuseWhileOtherNodesRun(plan, options, host);
}

/** Carries out a checked plan. The keys go last, because a running e2d would write them again. */
export async function release(plan: ReleasePlan, host: ReleaseHost): Promise<void> {
  const returning = returningEtcdOf(plan);
  if (returning === null) {
    await finishBackup(plan, host);
    await releaseRunningEtcd(plan, host.signal);
  } else {
    // The return to the kubelet is a graceful stop, which finishes the backup itself.
    await host.withCluster((cluster) => returnToKubelet(returning, cluster, host));
  }
  if (plan.removesKeys) await host.withCluster(({ own }) => removeE2dKeys(own));
}

function returningEtcdOf({ etcd, service, manifest }: ReleasePlan): ReturningEtcd | null {
  if (manifest === null) return null;
  return { name: etcd.name, service, manifest, walDir: flagValue(etcd.args, 'wal-dir') };
}

/** S30: has the node store all writes before it is killed, or says that it could not. */
async function finishBackup({ config, report }: ReleasePlan, host: ReleaseHost): Promise<void> {
  if (report === null || config.snapshots === null) return;
  try {
    const flushed = await host.flushBackup(config.stateDir);
    if (flushed !== null)
      host.inform(`The backup has all writes up to revision ${flushed.revision}.`);
  } catch (error) {
    host.signal.throwIfAborted();
    host.inform(
      'Warning: the last writes may not be backed up. "e2d snapshot list --ranges" shows where ' +
        `the backup ends. ${textOf(error)}`,
    );
  }
}

/** Gossip takes some seconds to notice that a released e2d is gone. */
const gossipDetectionMs = 20_000;

/** Throws `E2D_ADOPT_REFUSED` while e2d runs on other nodes, because they need its keys in etcd. */
async function refuseWhileOtherNodesRun(
  { config, report }: ReleasePlan,
  { shouldWait }: { readonly shouldWait: boolean },
  { readStatus, signal }: HandOverHost,
): Promise<void> {
  const untilMs = systemClock.nowMs() + (shouldWait ? gossipDetectionMs : 0);
  for (let status = report; ; status = await readStatus(config.stateDir)) {
    const others = (status?.peers ?? []).filter(({ liveness }) => liveness === 'alive');
    if (others.length === 0) return;
    if (systemClock.nowMs() >= untilMs) {
      const names = others.map(({ name }) => name).sort();
      throw releaseRefused(
        `Cannot remove e2d's keys while e2d is running on ${joinWithAnd(names)}.`,
        'Release the other nodes first, and pass --remove-keys on the last one.',
      );
    }
    await pause(500, systemClock, signal);
  }
}

/** Stops e2d permanently, and leaves its etcd running. */
async function releaseRunningEtcd(plan: ReleasePlan, signal: AbortSignal): Promise<void> {
  const { etcd, service, unit, report } = plan;
  await killAndDisableE2d({ unit: service, pid: report?.node.pid ?? null }, signal);
  if (unit !== null) await startUnit(unit, etcdUnit(etcd), signal);
}

/** Deletes the keys that e2d keeps in etcd. */
async function removeE2dKeys(etcd: EtcdEndpoint): Promise<void> {
  const keys = { key: `${volatilePrefix}/`, end: `${volatilePrefix}0` };
  const success = [{ kind: 'delete', ...keys }] as const;
  await etcd.transact({ conditions: [], success }, { timeoutMs: 10_000 });
}

/** Returns how an etcd is running, or null if it has exited. */
async function readEtcdLaunch(record: EtcdPidFile): Promise<EtcdLaunch | null> {
  const { pid, exe: program, name, dataDir } = record;
  const [, ...args] = (await readCommandLine(pid)) ?? [];
  const environment = await readFile(`/proc/${pid}/environ`, 'utf8').catch(() => '');
  const variables = environment.split('\0').filter((one) => one.startsWith('ETCD_'));
  const { uid, gid } = await stat(dataDir);
  if (!(await isSameProcessAlive(record))) return null;
  return { name, dataDir, program, args, variables, uid, gid };
}

/**
 * Kills e2d and disables its service. As in a crash, etcd keeps running (S16), whereas a graceful
 * stop would stop it too. Resolves once the process is gone.
 */
export async function killAndDisableE2d(
  { unit, pid }: { readonly unit: string | null; readonly pid: number | null },
  signal: AbortSignal,
): Promise<void> {
  if (unit !== null) {
    const directory = `/run/systemd/system/${unit}.d`;
    await mkdir(directory, { recursive: true });
    await writeFileAtomically(`${directory}/released.conf`, '[Service]\nKillSignal=SIGKILL\n');
    await systemctl(['daemon-reload'], signal);
    await systemctl(['disable', '--now', unit], signal);
    await rm(`${directory}/released.conf`);
    await systemctl(['daemon-reload'], signal);
  }
  const identity = pid === null ? null : await identifyProcess(pid);
  if (identity === null) return;
  process.kill(identity.pid, 'SIGKILL');
  while (await isSameProcessAlive(identity)) await pause(50, systemClock, signal);
}

export function unitPath(unit: string): string {
  return `/etc/systemd/system/${unit}.service`;
}

/** Writes and starts the unit that runs etcd from now on. An existing unit file is backed up. */
async function startUnit(unit: string, text: string, signal: AbortSignal): Promise<void> {
  const path = unitPath(unit);
  const before = await readFile(path, 'utf8').catch(() => text);
  if (before !== text) await rename(path, `${path}.before-release`);
  await writeFileAtomically(path, text);
  // Flags may contain secrets, and systemd reads the file as root.
  await chmod(path, 0o600);
  await systemctl(['daemon-reload'], signal);
  await systemctl(['enable', unit], signal);
  await systemctl(['start', '--no-block', unit], signal);
}
