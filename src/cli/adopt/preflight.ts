import { tmpdir } from 'node:os';
import { checkAlarms } from '../../../machines/preflight/alarms.ts';
import { asWarning, blocker, type Finding, warning } from '../../../machines/preflight/finding.ts';
import { minorOf } from '../../../machines/versions/version-conflicts.ts';
import { isPermanentProblem, tlsProblems } from '../../certificates/check-tls.ts';
import { systemClock } from '../../clock/clock.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import type { EtcdBinaries } from '../../etcd/binaries/etcd-binaries.ts';
import { findEtcd } from '../../etcd/binaries/find.ts';
import { locateEtcd } from '../../etcd/binaries/locate.ts';
import { progressLines } from '../../etcd/binaries/progress-lines.ts';
import type { StatusResponse } from '../../etcd/client/endpoint.ts';
import { checkLaunch } from '../../rolling-restart/preflight/check-launch.ts';
import type { Terminal } from '../output/terminal.ts';
import { checkBackup } from './backup.ts';
import type { AdoptionPlan } from './plan.ts';

interface PreflightContext {
  /** The status of the etcd to adopt, or null if it does not run. */
  readonly running: StatusResponse | null;
  readonly terminal: Terminal;
  readonly signal: AbortSignal;
}

/** S27: checks that e2d can start this etcd, before its current manager stops it. */
export async function checkAdoption(
  plan: AdoptionPlan,
  context: PreflightContext,
): Promise<readonly Finding[]> {
  const { tls, urls } = plan.config;
  const problems = tls === null ? [] : await tlsProblems(tls, urls, systemClock.wallTime());
  const findings = [
    ...problems.filter(isPermanentProblem).map(({ sentence, remedy }) => blocker(sentence, remedy)),
    ...(await checkBackup(plan, context.signal)),
    ...(await checkRestart(plan, context)),
  ];
  return findings.map((finding) =>
    finding.severity === 'warning'
      ? finding
      : blocker(`Cannot hand over etcd: ${finding.cause}`, finding.remedy, 'E2D_ADOPT_REFUSED'),
  );
}

async function checkRestart(
  { config, isKept, unit }: AdoptionPlan,
  { running, terminal, signal }: PreflightContext,
): Promise<readonly Finding[]> {
  if (running === null) return [];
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
        'adoption requires a restart, and no e2d service is installed to start etcd again.',
        'Install the service first. See docs/install.md.',
      ),
    ];
  }
  const onProgress = progressLines({ isTerminal: terminal.errIsTerminal, write: terminal.err });
  const findings = await check(await locateEtcd({ ...search, onProgress }));
  // The restart lock is a key with a lease, which etcd cannot grant during an alarm.
  return [...checkAlarms(running.alarms), ...findings];
}
