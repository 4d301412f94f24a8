import { stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { checkAlarms } from '../../../machines/preflight/alarms.ts';
import { asWarning, blocker, type Finding, warning } from '../../../machines/preflight/finding.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { minorOf } from '../../../machines/versions/version-conflicts.ts';
import type { EtcdBinaries } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import { findEtcd } from '../../adapters/etcd/binaries/find.ts';
import { locateEtcd } from '../../adapters/etcd/binaries/locate.ts';
import type { OnProgress } from '../../adapters/etcd/binaries/progress.ts';
import type { EtcdEndpoint, StatusResponse } from '../../adapters/etcd/client/endpoint.ts';
import type { Credentials } from '../../adapters/etcd/process/proc.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { deadline } from '../../base/clock/deadline.ts';
import type { SnapshotConfig } from '../../base/config/node-config.ts';
import { E2dError, textWithRemedy } from '../../base/errors/e2d-error.ts';
import { openSnapshots, readKeys } from '../backup/open-snapshots.ts';
import { isPermanentProblem, tlsProblems } from '../certificates/check-tls.ts';
import { flagProblems } from '../local-member/flag-problems.ts';
import { checkLaunch } from '../rolling-restart/preflight/check-launch.ts';
import type { AdoptionPlan } from './plan.ts';
import { refuseWithoutDatabase } from './restart.ts';

interface PreflightContext {
  /** The etcd to adopt. */
  readonly own: EtcdEndpoint;
  /** Reports the download of an etcd binary. */
  readonly onProgress: OnProgress;
  readonly signal: AbortSignal;
}

/** S27: checks that e2d can start this etcd, before its current manager stops it. */
export async function checkAdoption(
  plan: AdoptionPlan,
  context: PreflightContext,
): Promise<readonly Finding[]> {
  const { own, signal } = context;
  const running = plan.found.pid === null ? null : await own.status({ signal, timeoutMs: 5_000 });
  const { tls, urls, login } = plan.config;
  const problems = tls === null ? [] : await tlsProblems(tls, urls, systemClock.wallTime());
  const findings = [
    ...problems.filter(isPermanentProblem).map(({ sentence, remedy }) => blocker(sentence, remedy)),
    ...(await checkReadable(plan.owner, login ? [login.passwordFile] : [])),
    ...(await checkBackup(plan, signal)),
    ...flagProblems(plan.comparison?.after ?? new Map(), plan.config),
    ...(running === null ? [] : await checkRestart(plan, running, context)),
  ];
  return asRefusals(findings);
}

function asRefusals(findings: readonly Finding[]): readonly Finding[] {
  return findings.map((finding) =>
    finding.severity === 'warning'
      ? finding
      : blocker(`Cannot hand over etcd: ${finding.cause}`, finding.remedy, 'E2D_ADOPT_REFUSED'),
  );
}

async function checkRestart(
  { config, isKept, unit, restartCause }: AdoptionPlan,
  running: StatusResponse,
  { onProgress, signal }: PreflightContext,
): Promise<readonly Finding[]> {
  const { binDir, cacheDir } = config.etcd;
  const version = config.etcd.version ?? minorOf(running.version);
  const search = { binDir: binDir ?? undefined, cacheDir, env: process.env, signal, version };
  const launch = { flags: {}, ran: running.version, mayDowngrade: false, workDir: tmpdir() };
  const check = (binaries: EtcdBinaries) => checkLaunch({ ...launch, binaries }, config, signal);
  if (isKept) {
    // The process keeps running, so a problem matters only at its next restart.
    try {
      const { binaries } = await findEtcd(search);
      return binaries === null ? [] : (await check(binaries)).map(asWarning);
    } catch (error) {
      if (!(error instanceof E2dError)) throw error;
      return [warning(error.message, error.remedy ?? '')];
    }
  }
  if (unit === null) {
    return [
      blocker(
        `adoption requires a restart, because ${restartCause}, and no e2d service is installed to ` +
          'start etcd again.',
        'Install the service first. See docs/install.md.',
      ),
    ];
  }
  await refuseWithoutDatabase(config.dataDir);
  const findings = await check(await locateEtcd({ ...search, onProgress }));
  // The restart lock is a key with a lease, which etcd cannot grant during an alarm.
  return [...checkAlarms(running.alarms), ...findings];
}

export type BackupPlan = Pick<AdoptionPlan, 'file' | 'owner'> & {
  readonly config: Pick<AdoptionPlan['config'], 'snapshots'>;
};

const storeTimeoutMs = 20_000;

/** S27: checks that the service can use the backup keys, and that the backup store answers. */
export async function checkBackup(
  { config: { snapshots }, owner }: BackupPlan,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  if (snapshots === null) return [];
  try {
    await readKeys(snapshots.readKeyFiles);
  } catch (error) {
    if (!(error instanceof E2dError)) throw error;
    return [blocker(error.message, error.remedy ?? '')];
  }
  const keyFiles = snapshots.readKeyFiles.map(({ path }) => path);
  const unreadable = await checkReadable(owner, keyFiles);
  return unreadable.length > 0 ? unreadable : checkStoreResponds(snapshots, signal);
}

async function checkReadable(owner: Credentials, paths: readonly string[]): Promise<Finding[]> {
  for (const path of paths) {
    if (await isReadableBy(owner, path)) continue;
    const cause = `e2d will run as user ${owner.uid}, who cannot read the file ${path}.`;
    return [blocker(cause, `Run "chown ${owner.uid} ${shellQuote(path)}".`)];
  }
  return [];
}

async function isReadableBy({ uid, gid, groups }: Credentials, path: string): Promise<boolean> {
  const file = await stat(path);
  const isInGroup = [gid, ...groups].includes(file.gid);
  const readBit = file.uid === uid ? 0o400 : isInGroup ? 0o040 : 0o004;
  return uid === 0 || (file.mode & readBit) !== 0;
}

/** S19: a failing store does not block the adoption. The service may have other credentials. */
async function checkStoreResponds(
  config: SnapshotConfig,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  try {
    const { catalogue, close } = await openSnapshots(config);
    await catalogue
      .list({ signal: deadline(storeTimeoutMs, signal), isLatestEnough: true })
      .finally(close);
    return [];
  } catch (error) {
    signal.throwIfAborted();
    return [
      warning(
        `Cannot read the backup store, so backups may fail: ${textWithRemedy(error)}`,
        'After the adoption, check the "Backup:" line of "e2d status".',
      ),
    ];
  }
}
