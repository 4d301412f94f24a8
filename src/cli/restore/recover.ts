import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { StatusReport } from '../../../machines/status-report.ts';
import { endpointTls } from '../../certificates/tls.ts';
import { systemClock } from '../../clock/clock.ts';
import { throwOnConfigProblems } from '../../config/bad-config.ts';
import { resolvePaths } from '../../config/paths.ts';
import { createFindings } from '../../config/raw-values.ts';
import { decideTls } from '../../config/tls-files.ts';
import { createEndpointPool } from '../../etcd/client/endpoint-pool.ts';
import { readIdentity } from '../../etcd/data-dir/identity-file.ts';
import { movedAsideAt } from '../../etcd/data-dir/move-aside.ts';
import { askStatus } from '../client/ask-reports.ts';
import type { Invocation } from '../command.ts';
import { commandFlag, helpOf, isOn } from '../own-flags.ts';
import { inSession, type Session } from '../session.ts';
import { withLocalDataCheck } from './damaged-data.ts';
import { ownDataEnd } from './local-data-end.ts';
import { planRecovery, type RecoveryFindings, recoveryViewOf } from './plan-recovery.ts';
import { preflightRestore } from './preflight.ts';
import { recoverableLineage } from './refusals.ts';
import { storedSources } from './stored-sources.ts';
import { confirmLineage, executeRestore } from './submit-request.ts';
import { askSurvivors, survivorsIn } from './survivors.ts';

const settleTimeoutMs = 8_000;
const pollIntervalMs = 500;

/** S15: shows what remains of a cluster without quorum, and rebuilds it after confirmation. */
export async function run(invocation: Invocation): Promise<number> {
  return inSession(invocation, async (session) => {
    const { dataDir, stateDir } = resolvePaths(session.values, session.environment);
    const timeoutMs = Number(commandFlag('timeout', invocation));
    const ask = () => askStatus(stateDir, { timeoutMs, signal: session.signal });
    const daemonReport = await settledReport(ask, invocation, session);
    recoverableLineage(daemonReport);
    const report = await withLocalDataCheck(daemonReport, dataDir, session.signal);
    const findings = await findRecoverySources(report, invocation, session);
    const view = recoveryViewOf(report, findings);
    const { stored } = findings;
    const { order, chosen } = planRecovery({ daemonReport, view, stored }, invocation);
    const { snapshotId } = order;
    const backup = snapshotId === null ? null : stored.sourceOf(snapshotId);
    await preflightRestore({ order, report, source: backup }, invocation, session);
    if (isOn('dry-run', invocation)) return 0;
    await confirmLineage(
      order.successor ?? order.lineage,
      withSource(snapshotId ?? 'this-node', invocation),
      session,
    );
    await executeRestore({ order, leftBehind: chosen.lost }, invocation, session);
    return 0;
  });
}

/**
 * Polls until the node reports no quorum and no suspect peers, or for `settleTimeoutMs`, and
 * returns the last report. Until gossip detects that a member died, that member still appears to
 * have quorum or unknown data.
 */
async function settledReport(
  ask: () => Promise<StatusReport>,
  { terminal }: Invocation,
  { signal }: Session,
): Promise<StatusReport> {
  const endMs = systemClock.nowMs() + settleTimeoutMs;
  for (let isReported = false; ; isReported = true) {
    const report = await ask();
    const { state, witnesses } = report.quorum;
    const hasQuorum = state === 'held' || witnesses.length > 0;
    const isSettled = !hasQuorum && !report.peers.some(({ liveness }) => liveness === 'suspect');
    if (isSettled || systemClock.nowMs() >= endMs) return report;
    const seconds = settleTimeoutMs / 1_000;
    const found = hasQuorum
      ? 'The cluster appears to have quorum'
      : 'Another node may still be running';
    const message = `${found}. Waiting up to ${seconds} s in case it has only just failed.`;
    if (!isReported) terminal.err(`${message}\n`);
    await pause(pollIntervalMs, undefined, { signal });
  }
}

async function findRecoverySources(
  report: StatusReport,
  invocation: Invocation,
  session: Session,
): Promise<RecoveryFindings> {
  const { signal } = session;
  const timeoutMs = Number(commandFlag('timeout', invocation));
  const pool = createEndpointPool(await tlsOf(invocation, session));
  try {
    const { cluster } = report;
    const { dataDir, stateDir } = resolvePaths(session.values, session.environment);
    // The caller may be allowed to query the node, but not to read its files.
    const identity = await readIdentity(stateDir).catch(() => null);
    const { parentLineage } = identity?.lineage === cluster.lineage ? identity : {};
    const names = await readdir(dataDir).catch(() => []);
    const movedAside = names.filter((name) => movedAsideAt(name) !== null);
    const search = { cluster, parentLineage, etcdVersion: report.etcd.version, nowMs: Date.now() };
    const readOwn = () => ownDataEnd(dataDir, report);
    const [survivors, stored] = await Promise.all([
      askSurvivors(survivorsIn(report), { pool, readOwn, signal, timeoutMs }),
      storedSources(search, invocation, session, report),
    ]);
    const paths = movedAside.map((name) => join(dataDir, name));
    return { survivors, stored, parentLineage, movedAside: paths };
  } finally {
    pool.close();
  }
}

/** Returns the client certificates for etcd from the node's configuration. */
async function tlsOf({ command }: Invocation, { values, environment }: Session) {
  const findings = createFindings();
  const { tls } = decideTls(values, new Map(), { environment, findings });
  throwOnConfigProblems(findings, helpOf(command));
  return endpointTls(tls);
}

/**
 * Pins the command to the source that was shown, so that running it later does not pick another.
 */
function withSource(text: string, invocation: Invocation): Invocation {
  const { flags } = invocation;
  const others = flags.given.filter(({ option }) => option !== 'source');
  const given = [...others, { option: 'source', origin: '--source', text }];
  return { ...invocation, flags: { ...flags, given } };
}
