import { shellQuote } from '../../../machines/shell-quote.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { runningEtcdUrls } from '../../adapters/etcd/process/pid-file.ts';
import { throwOnConfigProblems } from '../../base/config/bad-config.ts';
import { decideLogin } from '../../base/config/etcd-login.ts';
import { resolvePaths } from '../../base/config/paths.ts';
import { createFindings } from '../../base/config/raw-values.ts';
import { decideTls } from '../../base/config/tls-files.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { etcdCredentials } from '../../cluster/certificates/tls.ts';
import { findRecoverySources, settledReport } from '../../cluster/recovery/find-sources.ts';
import {
  chooseSource,
  planRecoveryRequest,
  recoveryViewOf,
  type SourceChoice,
  sourceRemedies,
} from '../../cluster/recovery/plan-recovery.ts';
import { recoverableLineage } from '../../cluster/recovery/refusals.ts';
import { checkSoleRecovery, runUnclaimed } from '../../cluster/recovery/sole-recovery.ts';
import { withLocalDataCheck } from '../../cluster/recovery/survivors.ts';
import { askNodeStatus } from '../client/ask-reports.ts';
import type { Invocation } from '../command.ts';
import { commandLineWith } from '../output/command-line.ts';
import { commandFlag, helpOf, isOn } from '../own-flags.ts';
import { inSession, type Session } from '../session.ts';
import { readBackup } from '../snapshot/backup-history.ts';
import { printWarnings, type StoreSession, withStore } from '../snapshot/session.ts';
import { preflightRestore } from './preflight.ts';
import { renderIntent, renderRecoverySources } from './render-recovery.ts';
import { confirmLineage, executeRestore } from './submit-request.ts';

/** S15: shows what remains of a cluster without quorum, and rebuilds it after confirmation. */
export async function run(invocation: Invocation): Promise<number> {
  return inSession(invocation, async (session) => {
    const { dataDir, stateDir } = resolvePaths(session.values, session.environment);
    const timeoutMs = Number(commandFlag('timeout', invocation));
    const ask = () => askNodeStatus(stateDir, { timeoutMs, signal: session.signal });
    const daemonReport = await settledReport(ask, {
      signal: session.signal,
      onWaiting: (message) => invocation.terminal.err(`${message}\n`),
    });
    recoverableLineage(daemonReport);
    const report = await withLocalDataCheck(daemonReport, dataDir, session.signal);
    const choice = sourceChoiceOf(invocation);
    const hasStore = Boolean(session.values['snapshot-backup-url'] ?? report.snapshots?.storeUrl);
    const findings = await findRecoverySources(report, {
      dataDir,
      stateDir,
      timeoutMs,
      named: choice.named,
      ...(await credentialsOf(invocation, session)),
      withBackup: hasStore
        ? (read, signal) => {
            const work = async (opened: StoreSession) => read(await readBackup(opened, invocation));
            return withStore({ ...session, signal }, invocation, work, report);
          }
        : null,
      signal: session.signal,
    });
    const view = recoveryViewOf(report, findings);
    const { stored } = findings;
    printWarnings(stored.warnings ?? [], invocation);
    invocation.terminal.out(renderRecoverySources(view));
    const chosen = chooseSource(view.ranked, stored, choice);
    invocation.terminal.out(renderIntent(chosen, view));
    const order = planRecoveryRequest({ daemonReport, view, chosen }, choice);
    const { snapshotId } = order;
    const backup = snapshotId === null ? null : stored.sourceOf(snapshotId);
    await preflightRestore({ order, report, source: backup }, invocation, session);
    const lineage = order.successor ?? order.lineage;
    const runRecovery = hasStore
      ? await checkOtherRecoveries({ lineage, report }, invocation, session)
      : runUnclaimed;
    if (isOn('dry-run', invocation)) return 0;
    await confirmLineage(lineage, withSource(snapshotId ?? 'this-node', invocation), session);
    const recover = () => executeRestore({ order, leftBehind: chosen.lost }, invocation, session);
    await runRecovery(recover).catch((error) => {
      if (!(error instanceof E2dError) || error.restorePoints.length === 0) throw error;
      // The node knows only the backup. A surviving member may have more than its next best point.
      const left = { ...choice, point: error.restorePoints[0], failed: chosen.source };
      const remedy = `The existing data is unchanged. ${sourceRemedies(view.ranked, left)[0]?.text}`;
      throw new E2dError(error.message, { code: error.code, remedy, cause: error });
    });
    return 0;
  });
}

function checkOtherRecoveries(
  { lineage, report }: { readonly lineage: string; readonly report: StatusReport },
  invocation: Invocation,
  session: Session,
) {
  const ignored = commandFlag('ignore-recovery-on', invocation);
  return checkSoleRecovery({
    lineage,
    node: { name: report.node.name, clientUrl: report.etcd.clientUrl },
    ignored: typeof ignored === 'string' ? ignored : null,
    commandIgnoring: (name) =>
      commandLineWith(`--ignore-recovery-on ${shellQuote(name)}`, invocation, ['yes', 'lineage']),
    withObjects: (work, signal) => {
      const inStore = ({ snapshots }: StoreSession) => work(snapshots.catalogue.store.objects);
      return withStore({ ...session, signal }, invocation, inStore, report);
    },
    warn: (message) => printWarnings([message], invocation),
    signal: session.signal,
  });
}

function sourceChoiceOf(invocation: Invocation): SourceChoice {
  const named = commandFlag('source', invocation);
  return {
    named: typeof named === 'string' ? named : null,
    commandFor: (source) => commandLineWith(`--source ${shellQuote(source)}`, invocation),
  };
}

/** Returns the credentials for etcd from the node's configuration. */
async function credentialsOf({ command }: Invocation, { values, environment }: Session) {
  const findings = createFindings();
  const { tls } = decideTls(values, new Map(), { environment, findings });
  const login = decideLogin(values, new Map(), { environment, findings });
  throwOnConfigProblems(findings, helpOf(command));
  const urls = await runningEtcdUrls(resolvePaths(values, environment).stateDir);
  return etcdCredentials({ tls, ...login, ...(urls && { urls }) });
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
