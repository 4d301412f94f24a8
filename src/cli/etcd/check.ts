import { agreeOnLaterWrites, idsOf } from '../../../machines/backup/disputes.ts';
import type { MemberId } from '../../../machines/facts.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import type { Alarm } from '../../adapters/etcd/client/endpoint.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { findLowerMembers } from '../../cluster/backup/disputes/measure.ts';
import type { OpenSnapshots } from '../../cluster/backup/open-snapshots.ts';
import { compareData } from '../../cluster/membership/compare-data.ts';
import { queryViews } from '../../cluster/membership/compare-members.ts';
import { newestOf } from '../../cluster/rolling-restart/plan-version.ts';
import { withLocalBackup } from '../backup/local-backup.ts';
import { type ClusterCall, inCluster } from '../cluster/cluster-session.ts';
import type { Invocation } from '../command.ts';
import { isOn, namesExternalEtcd, refuseBadFlags, usageError } from '../own-flags.ts';
import { printWarnings, withStore } from '../snapshot/session.ts';
import { type Difference, planRepair } from './check-data.ts';
import { keysAsJson, renderKeys } from './check-keys.ts';
import { checkReport, renderCheck } from './check-report.ts';
import { renderChoices } from './check-steps.ts';
import { type Examined, examineMembers, statusOf } from './examine-members.ts';
import { hasFlag } from './own-cluster.ts';

/** Exits with 0 if the cluster's etcd has no known problem, and with 1 otherwise. */
export async function run(given: Invocation): Promise<number> {
  refuseBadFlags(given);
  if (isOn('show-secrets', given) && !isOn('values', given))
    throw usageError('--show-secrets requires --values.', given);
  if (isOn('values', given) && isOn('json', given))
    throw usageError('--values cannot be combined with --json.', given);
  const invocation = hasFlag(given.flags, 'endpoint') ? given : await withLocalBackup(given);
  return inCluster(invocation, async (call) => {
    const status = await statusOf(call);
    return withBackup(call, status, (backup) => check(call, status, backup));
  });
}

const nothingToCompare =
  'The backup store has no verified backup of this cluster, so the members are only compared ' +
  'with each other.';

/** The backup is null if there is none, or if this command cannot use it. */
async function withBackup(
  call: ClusterCall,
  status: StatusReport | null,
  work: (backup: Difference['backup']) => Promise<number>,
): Promise<number> {
  const { session, invocation } = call;
  const hasStore = session.values['snapshot-backup-url'] !== undefined || status?.snapshots;
  // An examination stores its verdicts, and observe mode writes nothing.
  if (!hasStore || session.values.observe) return work(null);
  let hasStarted = false;
  const examine = async (snapshots: OpenSnapshots) => {
    const examined = await examineMembers(call, { snapshots, status });
    hasStarted = true;
    if (examined === null) printWarnings([nothingToCompare], invocation);
    return work(examined && { examined, snapshots });
  };
  return withStore(session, invocation, ({ snapshots }) => examine(snapshots)).catch((error) => {
    const isBadFlag = error instanceof E2dError && error.exit === 2;
    if (hasStarted || session.signal.aborted) throw error;
    if (isBadFlag && hasFlag(invocation.flags, 'snapshot-backup-url')) throw error;
    printWarnings([`Cannot compare the members with the backup: ${textOf(error)}`], invocation);
    return work(null);
  });
}

async function check(call: ClusterCall, status: StatusReport | null, found: Difference['backup']) {
  const { etcd, bounds, known, invocation } = call;
  const { terminal } = invocation;
  const views = await queryViews(known.endpoints, [etcd.url]);
  const { alarms } = await etcd.status(bounds);
  const members = views.queried.flatMap(({ view: { name }, reached }) =>
    reached ? { name, memberId: reached.status.memberId, endpoint: reached.endpoint } : [],
  );
  const backup = found && isConclusive(found.examined, idsOf(members), alarms) ? found : null;
  const onHashing = (notice: string) => terminal.err(`${notice}\n`);
  const comparison = backup
    ? {
        revision: comparedRevision(backup.examined),
        members: views.queried.map(({ view }) => view),
      }
    : await compareData(etcd.url, { endpoints: known.endpoints, onHashing, signal: bounds.signal });
  const examined = backup?.examined;
  const lowerIds =
    examined?.lowerIds ?? (await findLowerMembers(members, { ...bounds, clock: systemClock }));
  const lowerNames = members
    .filter((one) => lowerIds.includes(one.memberId))
    .map((one) => one.name);
  const report = checkReport({ alarms, comparison, lowerNames, examined, status, newestOf });
  const queried = views.queried.map((one) => ({
    ...one,
    view: comparison.members.find(({ name }) => name === one.view.name) ?? one.view,
  }));
  const differs = report.data.kind === 'differing' || report.data.kind === 'disputed';
  const repair = differs ? await planRepair({ report, queried, lowerIds, backup }, call) : null;
  if (isOn('json', invocation)) {
    const more = repair && { ...repair, keys: repair.keys && keysAsJson(repair.keys) };
    terminal.out(`${JSON.stringify({ ...report, ...more }, null, 2)}\n`);
    return report.isSound ? 0 : 1;
  }
  const values = isOn('values', invocation)
    ? { showsSecrets: isOn('show-secrets', invocation) }
    : null;
  const isManaged = !namesExternalEtcd(invocation);
  const details = [
    ...(repair?.keys ? await renderKeys(repair.keys, values) : []),
    ...renderChoices(repair?.choices ?? []),
    ...(repair?.choices.length && !isManaged ? ['', credentialsNote] : []),
  ];
  terminal.out(renderCheck(report, systemClock.wallTime(), { repair: details, isManaged }));
  return report.isSound ? 0 : 1;
}

const credentialsNote =
  'Add your usual connection and login options to each command. If etcdctl reports "unhealthy ' +
  'cluster", wait 10 seconds, and repeat that command before you continue.';

/**
 * The members' hashes must decide if one could not be read, or differs in writes that the backup
 * lacks. So must they after etcd's alarm, which may be about an old revision that no digest covers.
 */
function isConclusive(examined: Examined, ids: readonly MemberId[], alarms: readonly Alarm[]) {
  if (examined.judgement.kind !== 'intact') return true;
  return agreeOnLaterWrites(ids, examined) && !alarms.some(({ kind }) => kind === 'corrupt');
}

/** A difference from the backup is at its last verified revision, but agreement can reach further. */
function comparedRevision({ judgement, revision, laterRevision }: Examined): number {
  return judgement.kind === 'intact' ? Math.max(revision, laterRevision) : revision;
}
