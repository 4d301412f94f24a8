import { locateEtcd } from '../../adapters/etcd/binaries/locate.ts';
import { progressLines } from '../../adapters/etcd/binaries/progress-lines.ts';
import { refuseAsOf } from '../../base/config/as-of.ts';
import { throwOnConfigProblems } from '../../base/config/bad-config.ts';
import { podOf } from '../../base/config/container.ts';
import { realHostEnvironment } from '../../base/config/host-environment.ts';
import { httpOf, loadValues, loggingOf } from '../../base/config/load-config.ts';
import { codeGenerationProblem } from '../../base/config/node-runtime.ts';
import { controlSocketOf, resolvePaths, socketPathFits } from '../../base/config/paths.ts';
import { createFindings } from '../../base/config/raw-values.ts';
import { withScheduleInterval } from '../../base/config/schedule.ts';
import { snapshotConfigOf } from '../../base/config/snapshot-config.ts';
import { explainDiskError } from '../../base/errors/disk-errors.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import type { Log } from '../../base/log/create-log.ts';
import { readKeys } from '../../cluster/backup/open-snapshots.ts';
import { type BackupOnlyDeps, runBackupOnly } from '../../node/backup-only/run-backup-only.ts';
import { NodeControl } from '../../node/control.ts';
import { addNodeFlags } from '../advice/node-flags.ts';
import type { Invocation } from '../command.ts';
import { etcdSearch } from '../etcd/search.ts';
import { forceExitAfterLinger } from '../force-exit.ts';
import { helpOf, isOn, usageError } from '../own-flags.ts';
import { listenForStop } from '../stop-signals.ts';
import { externalEtcdOf } from './external-etcd.ts';
import { listenerInPod } from './pod-addresses.ts';

export async function run(invocation: Invocation): Promise<number> {
  const { config, logging, ...settings } = await loadBackupConfig(invocation);
  if (isOn('setup', invocation))
    return (await import('./set-up-service.ts')).setUpService(invocation, settings);
  const { credentials } = settings.etcd;
  // The state dir and a file:// backup store hold all keys of the cluster.
  process.umask(0o077);
  const complete = (text: string) => addNodeFlags(text, invocation);
  const { createLog } = await import('../../base/log/create-log.ts');
  const { logLevel: level, logFormat: format } = logging;
  const log = createLog({ level, format, complete, completesAll: true });
  const control = new NodeControl(log);
  const { stop, release } = listenForStop();
  try {
    const locate = etcdLocator(invocation, log);
    await runBackupOnly(config, { log, stop, control, credentials, locateEtcd: locate });
    return 0;
  } catch (error) {
    throw explainDiskError(error);
  } finally {
    await control.close();
    release();
    if (invocation.terminal.ownsProcess) forceExitAfterLinger(log);
  }
}

/** Ignores the machine's default config file, which describes a node. */
export async function loadBackupConfig(invocation: Invocation) {
  const { command, flags } = invocation;
  const help = helpOf(command);
  const environment = realHostEnvironment();
  const values = await loadValues({ help, flags, isOfNode: false }, environment);
  refuseAsOf(values['snapshot-backup-url']);
  const runtimeProblem = codeGenerationProblem();
  if (runtimeProblem !== null) throw usageError(runtimeProblem.problem, invocation);
  const etcd = externalEtcdOf(invocation, { values, environment });
  const { urls, files, options, clientCertFile, credentials } = etcd;
  if (values['snapshot-backup-url'] === undefined) {
    throw usageError('--snapshot-backup-url is required.', invocation);
  }
  const findings = createFindings();
  const given = snapshotConfigOf(values, environment, help);
  const snapshots = (await withScheduleInterval(given, new Map(), findings)) ?? given;
  throwOnConfigProblems(findings, help);
  const { stateDir } = resolvePaths(values, environment);
  if (!socketPathFits(controlSocketOf(stateDir))) {
    throw usageError(
      `${stateDir} is too long for a socket. Use a shorter --state-dir.`,
      invocation,
    );
  }
  // A wrong file is reported now, and not only in the log of a running service.
  await Promise.all([credentials(), readKeys(snapshots.readKeyFiles)]);
  const podFiles = podOf(environment.env) ? Object.values(files).flatMap((one) => one ?? []) : [];
  const http = listenerInPod(httpOf(values), environment.env);
  const config = {
    endpoints: urls,
    etcdOptions: options,
    clientCertFile,
    podFiles,
    stateDir,
    http,
    snapshots,
  };
  return { config, etcd, snapshots, environment, logging: loggingOf(values, environment) };
}

/** A restore test uses the cluster's minor version, unless the operator has chosen an etcd. */
function etcdLocator(invocation: Invocation, log: Log): BackupOnlyDeps['locateEtcd'] {
  const onProgress = progressLines({ isTerminal: false, write: (line) => log.info(line.trim()) });
  return async (minor, signal) => {
    const search = await etcdSearch(invocation, signal, { isOfNode: false });
    const chosen = () => locateEtcd({ ...search, onProgress });
    if (minor === undefined || (search.version ?? search.binDir) !== undefined) return chosen();
    return locateEtcd({ ...search, version: minor, onProgress }).catch((error) => {
      signal.throwIfAborted();
      log.warn(
        `Cannot get etcd ${minor} for restore tests, so e2d tries another: ${textOf(error)}`,
      );
      return chosen();
    });
  };
}
