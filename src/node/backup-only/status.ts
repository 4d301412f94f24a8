import type { NodeContext } from '../../../machines/context.ts';
import { ownStatus } from '../../../machines/local-member/status.ts';
import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import type { DataLossReport, StatusReport, WaitReport } from '../../../machines/status-report.ts';
import { reportedWarnings, warningsOfKind } from '../../../machines/status-warning.ts';
import { isUnknown, observed, unknown, type Verdicts } from '../../../machines/verdict.ts';
import { whyNoStatus } from '../../adapters/etcd/probes/failed-check.ts';
import { isBackupHealthy } from '../../cluster/backup/reports/backup-verdict.ts';
import { snapshotWarnings } from '../../cluster/backup/reports/snapshot-status.ts';
import { type BackupPart, failedPart } from '../../cluster/backup-only/failed-part.ts';
import { checkWarning, nothingToDo } from '../reports/health.ts';
import { type StatusInputs, statusReport } from '../reports/status.ts';

interface BackupOnlyInputs extends Omit<StatusInputs, 'search' | 'room'> {
  /** The endpoint that is in use, or was in use last. */
  readonly clientUrl: string;
  readonly awaited: keyof typeof firstWaits;
  readonly dataLoss?: DataLossReport | undefined;
}

/** Why nothing is known until the first attempt to connect has ended. */
const firstWaits = {
  store: { cause: 'not-checked', error: 'e2d is waiting for the backup store to answer' },
  etcd: { cause: 'not-checked', error: 'e2d is connecting to etcd' },
} as const;

/** The status of `e2d backup`. It knows the backup and one member, but not the cluster's health. */
export function backupOnlyStatus(snapshot: NodeSnapshot, inputs: BackupOnlyInputs): StatusReport {
  const { context } = snapshot;
  const failed = context.probe === null ? firstWaits[inputs.awaited] : whyNoStatus(context);
  const { dataLoss } = inputs;
  const health = inputs.backupHealth && { ...inputs.backupHealth, ...(dataLoss && { dataLoss }) };
  // The backup's own check would blame a local etcd, which this process does not have.
  const backupHealth =
    context.probe === null && health?.unknown
      ? { ...health, unknown: { ...health.unknown, ...failed } }
      : health;
  const report = statusReport(snapshot, { ...inputs, backupHealth, search: null, room: null });
  const verdict = <State extends string>(state: State) =>
    failed ? unknown(failed, inputs.etcdSinceMs ?? 0) : observed(state, inputs.probeAgeMs ?? 0);
  const [etcd, quorum] = [verdict('healthy'), verdict('held')];
  const { backup = null, certificates = null } = report.verdicts ?? {};
  const waitingFor = sourceWait(context);
  const ofBackup = warningsOfKind('backup', snapshotWarnings(report.snapshots));
  const { warnings, warningKinds } = reportedWarnings([...ofBackup, ...inputs.warnings]);
  const awaited = awaitedStep({ etcd, backup });
  const idleStep =
    warnings.length === 0 ? (awaited ?? nothingToDo) : `${checkWarning}: ${warnings[0]}`;
  return {
    ...report,
    backupOnly: { endpoints: context.settings.sourceEndpoints ?? [] },
    node: { ...report.node, name: 'backup' },
    verdicts: { etcd, quorum, backup, certificates },
    waitingFor,
    needsOperator: waitingFor !== null || dataLoss !== undefined,
    etcd: {
      ...report.etcd,
      state: isUnknown(etcd) ? 'unhealthy' : 'healthy',
      clientUrl: inputs.clientUrl,
      alarms: null,
      ...(failed?.cause === 'permission' && { accessDenied: true }),
    },
    quorum: { ...report.quorum, state: quorum.state },
    members: report.members.filter(({ id }) => id === ownStatus(context)?.memberId),
    safeToStopOne: { safe: false, reason: 'e2d backup does not check the other members' },
    warnings,
    warningKinds,
    next: waitingFor === null ? idleStep : `wait: ${waitingFor.sentence}`,
    nextAction: waitingFor === null && warnings.length === 0 ? awaited : null,
  };
}

/** Covers the reasons why `healthOf` does not call the backup healthy although nothing failed. */
function awaitedStep({ etcd, backup }: Pick<Verdicts, 'etcd' | 'backup'>): string | null {
  const [unchecked] = [etcd, backup].filter(isUnknown);
  if (unchecked !== undefined) return `wait: ${unchecked.error}`;
  if (isBackupHealthy(backup)) return null;
  return backup?.state === 'unhealthy'
    ? 'wait for the backup to become healthy. "e2d status --verbose" has the details'
    : 'wait for the first snapshot to be stored';
}

/** The errors of the other parts come with their own remedy. */
const remedies: Partial<Record<BackupPart, string>> = {
  etcd: 'Check that etcd runs with quorum, and check --etcd-endpoints. e2d keeps retrying.',
  credentials: 'Check the certificates, the user and the password. e2d keeps retrying.',
};

function sourceWait({ probe }: NodeContext): WaitReport | null {
  if (probe === null || !('code' in probe.status)) return null;
  const { part, cannot } = failedPart(probe.status);
  const error = probe.status.message.trim().replace(/\.$/, '');
  const sentence = `nothing is backed up, because e2d cannot ${cannot}`;
  const remedy = remedies[part];
  return remedy === undefined
    ? { rule: 'S19', sentence, command: `${error}.` }
    : { rule: 'S1', sentence: `${sentence}: ${error}`, command: remedy };
}
