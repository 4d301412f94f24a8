import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { shellQuote } from '../../../machines/shell-quote.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { endpointTls } from '../../certificates/tls.ts';
import { systemClock } from '../../clock/clock.ts';
import { deadline } from '../../clock/deadline.ts';
import { throwOnConfigProblems } from '../../config/bad-config.ts';
import { resolvePaths } from '../../config/paths.ts';
import { createFindings } from '../../config/raw-values.ts';
import { decideTls } from '../../config/tls-files.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { createEndpointPool } from '../../etcd/client/endpoint-pool.ts';
import { readIdentity } from '../../etcd/data-dir/identity-file.ts';
import { movedAsideAt } from '../../etcd/data-dir/move-aside.ts';
import {
  chooseSource,
  planRecoveryRequest,
  type RecoveryFindings,
  recoveryViewOf,
  type SourceChoice,
  sourceRemedies,
} from '../../recovery/plan-recovery.ts';
import { recoverableLineage } from '../../recovery/refusals.ts';
import {
  plannedSources,
  type RecoveryQuery,
  type StoredSources,
  withoutStore,
} from '../../recovery/stored-sources.ts';
import {
  askSurvivors,
  ownDataEnd,
  survivorsIn,
  withLocalDataCheck,
} from '../../recovery/survivors.ts';
import { askStatus } from '../client/ask-reports.ts';
import type { Invocation } from '../command.ts';
import { commandLineWith } from '../output/command-line.ts';
import { commandFlag, helpOf, isOn } from '../own-flags.ts';
import { inSession, type Session } from '../session.ts';
import { readBackup } from '../snapshot/backup-history.ts';
import { printWarnings, type StoreSession, withStore } from '../snapshot/session.ts';
import { preflightRestore } from './preflight.ts';
import { renderIntent, renderRecoverySources } from './render-recovery.ts';
import { confirmLineage, executeRestore } from './submit-request.ts';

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
    const choice = sourceChoiceOf(invocation);
    printWarnings(stored.warnings ?? [], invocation);
    invocation.terminal.out(renderRecoverySources(view));
    const chosen = chooseSource(view.ranked, stored, choice);
    invocation.terminal.out(renderIntent(chosen, view));
    const order = planRecoveryRequest({ daemonReport, view, chosen }, choice);
    const { snapshotId } = order;
    const backup = snapshotId === null ? null : stored.sourceOf(snapshotId);
    await preflightRestore({ order, report, source: backup }, invocation, session);
    if (isOn('dry-run', invocation)) return 0;
    await confirmLineage(
      order.successor ?? order.lineage,
      withSource(snapshotId ?? 'this-node', invocation),
      session,
    );
    await executeRestore({ order, leftBehind: chosen.lost }, invocation, session).catch((error) => {
      if (!(error instanceof E2dError) || error.restorePoints.length === 0) throw error;
      // The node knows only the backup. A surviving member may have more than its next best point.
      const left = { ...choice, point: error.restorePoints[0], failed: chosen.source };
      const remedy = `The existing data is unchanged. ${sourceRemedies(view.ranked, left)[0]?.text}`;
      throw new E2dError(error.message, { code: error.code, remedy, cause: error });
    });
    return 0;
  });
}

function sourceChoiceOf(invocation: Invocation): SourceChoice {
  const named = commandFlag('source', invocation);
  return {
    named: typeof named === 'string' ? named : null,
    commandFor: (source) => commandLineWith(`--source ${shellQuote(source)}`, invocation),
  };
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
    const { dataDir, stateDir } = resolvePaths(session.values, session.environment);
    // The caller may be allowed to query the node, but not to read its files.
    const identity = await readIdentity(stateDir).catch(() => null);
    const names = await readdir(dataDir).catch(() => []);
    const movedAside = names.filter((name) => movedAsideAt(name) !== null);
    const query = { report, identity, named: sourceChoiceOf(invocation).named, nowMs: Date.now() };
    const readOwn = () => ownDataEnd(dataDir, report);
    const [survivors, stored] = await Promise.all([
      askSurvivors(survivorsIn(report), { pool, readOwn, signal, timeoutMs }),
      storedSources(query, invocation, session),
    ]);
    const paths = movedAside.map((name) => join(dataDir, name));
    return { survivors, stored, movedAside: paths };
  } finally {
    pool.close();
  }
}

/** Requests to an unreadable or unreachable S3 store are retried, so they need a deadline. */
const storeTimeoutMs = 30_000;

/**
 * Reads the snapshots in the backup store. If that fails, `problem` says why, and only the
 * surviving members are shown.
 */
async function storedSources(
  query: RecoveryQuery,
  invocation: Invocation,
  session: Session,
): Promise<StoredSources> {
  const { report } = query;
  const unavailable = (problem: string) => withoutStore(problem, query);
  const url = session.values['snapshot-backup-url'] ?? report.snapshots?.storeUrl;
  if (!url) return unavailable('--snapshot-backup-url is not set');
  const storeDeadline = deadline(storeTimeoutMs, session.signal);
  const bounded = { ...session, signal: storeDeadline };
  try {
    const read = async (opened: StoreSession) =>
      plannedSources(await readBackup(opened, invocation), query);
    return await withStore(bounded, invocation, read, report);
  } catch (problem) {
    session.signal.throwIfAborted();
    if (storeDeadline.aborted)
      return unavailable(`it did not respond within ${storeTimeoutMs / 1000} s`);
    if (!(problem instanceof E2dError) || problem.exit === 2) throw problem;
    return unavailable(problem.message);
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
