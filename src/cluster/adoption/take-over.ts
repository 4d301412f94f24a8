import { chown, rename, stat } from 'node:fs/promises';
import { serveTimeoutMs } from '../../../machines/database-time.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { createEndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { localDialOverrides } from '../../adapters/etcd/client/local-dial-overrides.ts';
import { databaseBytesIn } from '../../adapters/etcd/data-dir/database-size.ts';
import { ensureDataDir } from '../../adapters/etcd/data-dir/ensure-data-dir.ts';
import { pidOfEtcdOn } from '../../adapters/etcd/process/adopt.ts';
import { EtcdLog } from '../../adapters/etcd/process/etcd-log.ts';
import { pidFilePath, writePidFile } from '../../adapters/etcd/process/pid-file.ts';
import {
  identifyProcess,
  type ProcessIdentity,
  readMachineId,
  readProcessLink,
} from '../../adapters/etcd/process/proc.ts';
import { startedAtMs } from '../../adapters/etcd/process/started-at.ts';
import type { StartedFlags } from '../../adapters/etcd/process/started-flags.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';
import { isUnspecified } from '../../base/config/address.ts';
import { clientUrlAt, hostOf } from '../../base/config/host-of.ts';
import type { TlsFiles } from '../../base/config/node-config.ts';
import { firstRestartFileOf } from '../../base/config/paths.ts';
import { type E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { nullIfMissing } from '../../base/files/missing.ts';
import { etcdCredentials } from '../certificates/tls.ts';
import { readTrustedCas, type TrustedCas } from '../certificates/trusted-cas.ts';
import { type EtcdCluster, probeCluster } from '../membership/transfer-leadership.ts';
import {
  type Answer,
  answersDespite,
  collectAnswers,
  describeAnswers,
  lostAnswers,
} from './answers.ts';
import { urlsIn } from './differences.ts';
import { refused, unfinishedError } from './errors.ts';
import { fallBack, readUndo } from './fall-back.ts';
import { writeFirstRestart } from './first-restart.ts';
import { setUpService, startCommand, writeOptions } from './own-service.ts';
import type { AdoptionPlan } from './plan.ts';
import { acquireRestartLock, type HandOverHost, neverAborts } from './restart.ts';
import { pathsIn } from './running-flags.ts';
import { disabledManifestPath } from './supervisor.ts';
import { propertyOf, systemctl } from './systemd.ts';

const exitTimeoutMs = 120_000;

/** Returns whether e2d already manages this member. If so, it waits until its service serves. */
export async function resumeIfAdopted(plan: AdoptionPlan, host: HandOverHost): Promise<boolean> {
  const { unit, isOurs, config } = plan;
  if (!isOurs) return (await host.readStatus(config.stateDir)) !== null;
  if (unit !== null) await startService({ ...plan, unit }, host);
  return true;
}

/**
 * Runs `work` with connections to the etcd to adopt, at its current address, and to its peers.
 * S22: they accept only the cluster of its data, because that address may lead to another etcd.
 */
export async function withFoundEtcd<T>(
  { config, found, clusterId, clientUrl }: AdoptionPlan,
  work: (cluster: EtcdCluster) => Promise<T>,
): Promise<T> {
  const advertised = clientUrl ?? config.urls.clientAdvertise;
  // No certificate names the address 0.0.0.0.
  const isWildcard = isUnspecified(hostOf(advertised));
  const clientAdvertise = isWildcard ? clientUrlAt(config.host, advertised) : advertised;
  const clientListen = urlsIn(found.flags.get('listen-client-urls'));
  const dialled = localDialOverrides({ clientAdvertise, clientListen });
  const endpoints = createEndpointPool({ clusterId, ...(await etcdCredentials(config)), dialled });
  try {
    return await work({ own: endpoints.at(clientAdvertise), endpoints });
  } finally {
    endpoints.close();
  }
}

/** Carries out the plan. Throws `E2D_ADOPT_REFUSED`, `_UNDONE` or `_UNFINISHED`. */
export async function adopt(
  plan: AdoptionPlan,
  cluster: EtcdCluster,
  host: HandOverHost,
): Promise<void> {
  const { unit, isKept, config, found, comparison } = plan;
  const { own, endpoints } = cluster;
  const { signal } = host;
  const answers =
    comparison === null ? [] : await collectAnswers(comparison.before, { tls: config.tls, signal });
  if (isKept) {
    const { version } = await own.status({ signal, timeoutMs: 5_000 });
    await prepareAdoption(plan, signal);
    await handOverProcess(plan, version);
    await recordForFirstRestart(plan, answers);
    if (unit !== null) await startService({ ...plan, unit }, host);
    return;
  }
  const member = { own, name: config.name ?? '', probe: () => probeCluster(cluster, signal) };
  const undo = unit === null || found.pid === null ? null : await readUndo({ ...plan, unit });
  const lock = found.pid === null ? null : await acquireRestartLock(member, signal);
  await prepareAdoption(plan, signal).catch(async (problem) => {
    await lock?.release(own);
    throw problem;
  });
  await host.uninterrupted(async (waiting) => {
    await disableSupervisor(plan);
    const context = { ...host, signal: waiting };
    if (unit !== null && undo === null) await startService({ ...plan, unit }, context);
    if (unit !== null && undo !== null) {
      const problem = await startAndCheck({ ...plan, unit }, answers, context);
      if (problem !== null) {
        const outcome = await fallBack({ ...plan, unit }, { problem, undo, answers });
        await lock?.release(own);
        throw outcome;
      }
    }
    // After the restart, the member may have another address.
    await lock?.release(endpoints.at(config.urls.clientAdvertise));
  });
}

/** S32: returns what went wrong at etcd's first start under e2d, as a clause, or null. */
async function startAndCheck(
  plan: AdoptionPlan & { readonly unit: string },
  answers: readonly Answer[],
  host: HandOverHost,
): Promise<string | null> {
  const problem = await startAndWait(plan, host, failedStartIn);
  if (problem !== null) return problem;
  const promised = answersDespite(plan.comparison?.differences ?? [], answers);
  const lost = await lostAnswers(promised, { tls: plan.config.tls, signal: neverAborts });
  return lost.length === 0 ? null : `under e2d, etcd did not answer ${describeAnswers(lost)}`;
}

const maxCrashes = 3;

/** S27: e2d would keep retrying, while the previous manager could be serving. */
function failedStartIn({ etcd, waitingFor }: StatusReport): string | null {
  if (etcd.state === 'obstructed') return `under e2d, etcd cannot start (${waitingFor?.sentence})`;
  const { total = 0, last } = etcd.crashes ?? {};
  return total < maxCrashes ? null : `under e2d, etcd exited ${total} times (${last?.reason})`;
}

/** Leaves the check to the node, because a kept etcd restarts only after this command has ended. */
async function recordForFirstRestart(
  { config, comparison, found, owner }: AdoptionPlan,
  answers: readonly Answer[],
): Promise<void> {
  if (comparison === null) return;
  const path = firstRestartFileOf(config.stateDir);
  await writeFirstRestart(path, {
    version: comparison.version,
    flags: Object.fromEntries(found.flags),
    planned: [...comparison.args],
    answers: [...answersDespite(comparison.differences, answers)],
  });
  if (process.geteuid?.() === 0) await chown(path, owner.uid, owner.gid);
}

/** Writes the configuration that e2d needs to run this member. etcd keeps running. */
async function prepareAdoption(plan: AdoptionPlan, signal: AbortSignal): Promise<void> {
  const { config, owner, file, text, unit, waiting, found, comparison } = plan;
  const listeners = new Map([...found.flags].filter(([flag]) => flag.startsWith('listen-')));
  const needs = { socketPaths: pathsIn(listeners), openFiles: comparison?.openFiles ?? null };
  if (waiting !== null) await systemctl(['disable', '--now', waiting], signal);
  await writeOptions(file, text, owner);
  if (unit !== null) await setUpService(unit, { config, owner, file, ...needs }, signal);
}

/** Writes a pid file for the running etcd, so that e2d adopts it without a restart. */
async function handOverProcess(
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
    authorities: await trustedAtStart(identity, flags, config.tls),
    // This process logs elsewhere, so an earlier etcd's log must not be used to explain its exit.
    logOffset: (await stat(new EtcdLog(stateDir).path).catch(() => null))?.size ?? 0,
  });
  if (process.geteuid?.() !== 0) return;
  for (const path of [stateDir, pidFilePath(stateDir)]) await chown(path, owner.uid, owner.gid);
}

/**
 * Permanently disables etcd's previous supervisor, and waits for etcd to exit. Throws
 * `E2D_ADOPT_UNFINISHED` if etcd does not exit or is restarted.
 */
async function disableSupervisor({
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

function stillRunningError(dataDir: string, cause?: unknown): E2dError {
  const why = cause === undefined ? '' : ` (${textOf(cause)})`;
  return unfinishedError(
    `etcd is still running on ${dataDir}: it did not stop, or something restarted it${why}.`,
    'Disable whatever starts it, and run this command again.',
    cause,
  );
}

/** Starts the e2d service if it is not running, and waits until its etcd has quorum. */
async function startService(
  plan: AdoptionPlan & { readonly unit: string },
  host: HandOverHost,
): Promise<void> {
  const problem = await startAndWait(plan, host, () => null);
  if (problem === null) return;
  throw unfinishedError(
    `${problem}.`,
    `Run "journalctl -u ${shellQuote(plan.unit)}" for the cause. To start e2d again, run ` +
      `"${startCommand(plan.file, plan.unit)}".`,
  );
}

/** Returns null once etcd has quorum, or else a clause that says why waiting is useless. */
async function startAndWait(
  { unit, config, isOurs }: AdoptionPlan & { readonly unit: string },
  { readStatus, signal }: HandOverHost,
  problemIn: (report: StatusReport) => string | null,
): Promise<string | null> {
  await systemctl(['enable', unit], neverAborts);
  await systemctl([isOurs ? 'start' : 'restart', '--no-block', unit], neverAborts);
  const untilMs = systemClock.nowMs() + serveTimeoutMs(await databaseBytesIn(config.dataDir));
  for (;;) {
    const report = await readStatus(config.stateDir);
    if (report?.quorum.state === 'held' && report.etcd.pid !== null) return null;
    const problem = report && problemIn(report);
    if (problem !== null) return problem;
    const state = await propertyOf(unit, 'ActiveState', neverAborts);
    if (state === 'failed') return 'e2d failed to start';
    if (systemClock.nowMs() > untilMs) return 'e2d started, but its etcd is not serving yet';
    await pause(500, systemClock, signal).catch((cause) => {
      throw unfinishedError(
        'Stopped waiting. e2d was started and continues in the background.',
        'Run "e2d status" to check on it.',
        cause,
      );
    });
  }
}

/**
 * Returns the CAs that a running etcd trusts, so that e2d restarts it when they change. etcd reads
 * them only at its start, so they are unknown if a CA file has changed since.
 */
async function trustedAtStart(
  identity: ProcessIdentity,
  flags: StartedFlags,
  tls: TlsFiles | null,
): Promise<TrustedCas | undefined> {
  if (tls === null || flags.get('peer-trusted-ca-file') !== tls.peerCaCertFile) return undefined;
  const clientCa = tls.clientCertAuth ? tls.caCertFile : undefined;
  if (flags.get('trusted-ca-file') !== clientCa) return undefined;
  for (const file of [tls.peerCaCertFile, clientCa ?? tls.peerCaCertFile]) {
    if ((await stat(file)).ctimeMs >= startedAtMs(identity)) return undefined;
  }
  return readTrustedCas(tls);
}
