import { chown, rename, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { refusePaused } from '../../../machines/membership/refuse-paused.ts';
import { refuseSecondUnavailable } from '../../../machines/membership/refuse-restart.ts';
import { quorumMargin, votersOf } from '../../../machines/quorum.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { systemClock } from '../../clock/clock.ts';
import { anySignal } from '../../clock/deadline.ts';
import { pause } from '../../clock/pause.ts';
import { E2dError, textOf } from '../../errors/e2d-error.ts';
import type { EtcdEndpoint } from '../../etcd/client/endpoint.ts';
import { ensureDataDir } from '../../etcd/data-dir/ensure-data-dir.ts';
import {
  acquireLock,
  type MembershipLock,
  releaseLock,
} from '../../etcd/membership/membership-lock.ts';
import type { ClusterObservation } from '../../etcd/membership/transfer-leadership.ts';
import { pidOfEtcdOn } from '../../etcd/process/adopt.ts';
import { EtcdLog } from '../../etcd/process/etcd-log.ts';
import { pidFilePath, writePidFile } from '../../etcd/process/pid-file.ts';
import { identifyProcess, readMachineId, readProcessLink } from '../../etcd/process/proc.ts';
import { nullIfMissing } from '../../files/missing.ts';
import {
  restartLockTtlSeconds,
  restartLockUnavailable,
} from '../../rolling-restart/restart-lock.ts';
import { askLocalStatus } from '../client/ask-reports.ts';
import { listenForHangUp } from '../stop-signals.ts';
import { propertyOf, systemctl } from '../systemd/systemctl.ts';
import { refused } from './node-options.ts';
import { setUpService, startCommand, writeOptions } from './own-service.ts';
import type { AdoptionPlan } from './plan.ts';
import { trustedAtStart } from './trusted-at-start.ts';

const exitTimeoutMs = 120_000;
/** How long to wait for etcd to serve again after its supervisor has changed. */
export const serveTimeoutMs = 300_000;

/**
 * S14: throws `E2D_ADOPT_REFUSED` if another member is down, or if stopping this one would lose
 * quorum. A single-member cluster is allowed.
 */
export function refuseWithoutMargin(
  name: string,
  { clusterId, members, statuses }: ClusterObservation,
): void {
  const voters = votersOf(members).length;
  const refusal = refuseSecondUnavailable({
    clusterId,
    members,
    statuses,
    peers: [],
    raft: null,
    isLocked: true,
    requiredSize: members.length,
    removedLastHour: [],
    unfinishedAdditions: [],
  });
  if (refusal !== null) {
    throw refused(
      `${refusal.sentence} (${refusal.rule})`,
      'Run this command again when all members are healthy.',
    );
  }
  if (voters === 1 || quorumMargin(voters, voters) > 0) return;
  throw refused(
    `its cluster has ${voters} voters, and would lose quorum while ${name} restarts (S14)`,
    'Add a third member first: run "etcdctl member add" with --learner.',
  );
}

/** Writes the configuration that e2d needs to run this member. etcd keeps running. */
export async function prepareAdoption(plan: AdoptionPlan, signal: AbortSignal): Promise<void> {
  const { config, owner, file, text, unit, waiting } = plan;
  if (waiting !== null) await systemctl(['disable', '--now', waiting], signal);
  await writeOptions(file, text, owner);
  if (unit !== null) await setUpService(unit, { config, owner, file }, signal);
}

/** Writes a pid file for the running etcd, so that e2d adopts it without a restart. */
export async function handOverProcess(
  { found: { pid, flags }, config, owner }: AdoptionPlan,
  version: string,
): Promise<void> {
  const identity = pid === null ? null : await identifyProcess(pid);
  const exe = await readProcessLink(pid ?? 0, 'exe');
  if (identity === null || exe === null) {
    throw refused(
      'it exited during the adoption',
      'Start it as before, and run this command again.',
    );
  }
  const { stateDir, dataDir } = config;
  await ensureDataDir(stateDir);
  await writePidFile(stateDir, {
    ...identity,
    machineId: await readMachineId(),
    exe,
    dataDir,
    version,
    name: config.name ?? '',
    clientUrl: config.urls.clientAdvertise,
    authorities: await trustedAtStart(
      identity,
      flags,
      config.tls,
      systemClock.wallTime().getTime(),
    ),
    // This process logs elsewhere, so an earlier etcd's log must not be used to explain its exit.
    logOffset: (await stat(new EtcdLog(stateDir).path).catch(() => null))?.size ?? 0,
  });
  if (process.geteuid?.() !== 0) return;
  for (const path of [stateDir, pidFilePath(stateDir)]) await chown(path, owner.uid, owner.gid);
}

/** A member whose etcd is about to be stopped for a while. */
interface RestartingMember {
  /** The connection to that member's etcd. */
  readonly own: EtcdEndpoint;
  readonly name: string;
  /** Probes its cluster again. */
  readonly probe: () => Promise<ClusterObservation>;
}

/** The cluster-wide restart lock (S14). */
interface RestartLock {
  /** Releases the lock through this endpoint. If that fails, the lock expires later. */
  readonly release: (etcd: EtcdEndpoint) => Promise<void>;
}

/** Acquires the restart lock if no other member is down. Throws `E2D_ADOPT_REFUSED`. */
export async function acquireRestartLock(
  { own, name, probe }: RestartingMember,
  signal: AbortSignal,
): Promise<RestartLock> {
  const lock = await takeLock(own, name, signal);
  const release = async (etcd: EtcdEndpoint) => {
    if (lock !== null) await releaseLock(etcd, lock).catch(() => undefined);
  };
  try {
    if (lock !== null) refuseUnusableLock(lock);
    // The member of the previous lock holder may not be back yet.
    refuseWithoutMargin(name, await probe());
  } catch (problem) {
    await release(own);
    throw problem;
  }
  return { release };
}

/** S14: a lock without a lease does not block other restarts, and a pause forbids all restarts. */
function refuseUnusableLock(lock: MembershipLock): void {
  const refusal = lock.leaseId === null ? restartLockUnavailable : refusePaused(lock);
  if (refusal === null) return;
  const { sentence, rule, command } = refusal;
  const remedy =
    command === undefined
      ? 'Free space in etcd first: run "etcdctl compact", "etcdctl defrag" and ' +
        '"etcdctl alarm disarm".'
      : `Run "${command}", then run this command again.`;
  throw refused(`${sentence} (${rule})`, remedy);
}

/**
 * Waits for the lock, long enough for the lease of a killed holder to expire. Returns null if this
 * node already holds it.
 */
async function takeLock(
  localEtcd: EtcdEndpoint,
  name: string,
  signal: AbortSignal,
): Promise<MembershipLock | null> {
  const bounds = { signal, timeoutMs: 5_000, ttlSeconds: restartLockTtlSeconds };
  const untilMs = systemClock.nowMs() + (restartLockTtlSeconds + 15) * 1_000;
  for (;;) {
    const attempt = await acquireLock(localEtcd, { node: name, change: 'restart' }, bounds);
    if (attempt.kind === 'held') return attempt.lock;
    const { node, change } = attempt.holder;
    if (node === name) return null;
    if (systemClock.nowMs() > untilMs) {
      throw refused(
        `${node} holds the restart lock (${change}; S14)`,
        'Run this command again later.',
      );
    }
    await pause(1_000, systemClock, signal);
  }
}

/**
 * Runs work during which etcd is down. Ctrl-C or a hang-up must not leave etcd stopped, so they
 * only abort the `waiting` signal. Use it to wait for things that finish without this command.
 */
export async function uninterrupted(
  signal: AbortSignal,
  work: (waiting: AbortSignal) => Promise<void>,
): Promise<void> {
  const { hangUp, release } = listenForHangUp();
  try {
    await work(anySignal([signal, hangUp.signal]));
  } finally {
    release();
  }
}

/** A signal that never aborts, for steps that must finish and have their own timeouts. */
export const neverAborts = new AbortController().signal;

/**
 * Permanently disables etcd's previous supervisor, and waits for etcd to exit. Throws
 * `E2D_ADOPT_UNFINISHED` if etcd does not exit or is restarted.
 */
export async function disableSupervisor({
  supervisor,
  found: { pid },
  config,
}: AdoptionPlan): Promise<void> {
  if (supervisor.kind === 'unit') {
    // systemd cancels a stop if something starts the unit at the same time.
    await systemctl(['disable', '--now', supervisor.name], neverAborts).catch((cause) => {
      throw stillRunningError(config.dataDir, cause);
    });
  }
  if (supervisor.kind === 'manifest') {
    // An interrupted run may already have moved it.
    await rename(supervisor.path, disabledManifestPath(supervisor.path)).catch(nullIfMissing);
  }
  const isStillRunning = pid !== null && (await pidOfEtcdOn(config.dataDir)) === pid;
  if (supervisor.kind === 'nobody' && isStillRunning) process.kill(pid, 'SIGTERM');
  const untilMs = systemClock.nowMs() + exitTimeoutMs;
  // Several checks in a row catch an etcd that is restarted immediately.
  for (let checks = 0; checks < 4; checks += 1) {
    const isAlive = pid !== null && (await identifyProcess(pid)) !== null;
    const running = isAlive ? pid : await pidOfEtcdOn(config.dataDir);
    if (running !== null) checks = 0;
    const isRestarted = running !== null && running !== pid;
    if (isRestarted || systemClock.nowMs() > untilMs) throw stillRunningError(config.dataDir);
    await pause(250, systemClock, neverAborts);
  }
}

/** Returns the path to which a manifest is moved so that the kubelet no longer reads it. */
export function disabledManifestPath(path: string): string {
  return join(dirname(dirname(path)), `${basename(path)}.before-e2d`);
}

function stillRunningError(dataDir: string, cause?: unknown): E2dError {
  const why = cause === undefined ? '' : ` (${textOf(cause)})`;
  return unfinishedError(
    `etcd is still running on ${dataDir}: it did not stop, or something restarted it${why}.`,
    'Disable whatever starts it, and run this command again.',
    cause,
  );
}

/** Returns the error for an operation that was started but not completed. */
export function unfinishedError(message: string, remedy: string, cause?: unknown): E2dError {
  return new E2dError(message, { code: 'E2D_ADOPT_UNFINISHED', remedy, cause });
}

/** Starts the e2d service if it is not running, and waits until its etcd has quorum. */
export async function startService(
  { unit, file, config, isOurs }: AdoptionPlan & { readonly unit: string },
  signal: AbortSignal,
): Promise<void> {
  await systemctl(['enable', unit], neverAborts);
  await systemctl([isOurs ? 'start' : 'restart', '--no-block', unit], neverAborts);
  const untilMs = systemClock.nowMs() + serveTimeoutMs;
  for (;;) {
    const report = await askLocalStatus(config.stateDir);
    if (report?.quorum.state === 'held' && report.etcd.pid !== null) return;
    const hasFailed = (await propertyOf(unit, 'ActiveState', neverAborts)) === 'failed';
    if (hasFailed || systemClock.nowMs() > untilMs) {
      throw unfinishedError(
        `e2d ${hasFailed ? 'failed to start' : 'started, but its etcd is not serving yet'}.`,
        `Run "journalctl -u ${shellQuote(unit)}" for the cause. To start e2d again, run ` +
          `"${startCommand(file, unit)}".`,
      );
    }
    await pause(500, systemClock, signal).catch((cause) => {
      throw unfinishedError(
        'Stopped waiting. e2d was started and continues in the background.',
        'Run "e2d status" to check on it.',
        cause,
      );
    });
  }
}
