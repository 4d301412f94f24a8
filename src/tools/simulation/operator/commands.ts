import { undoneBy } from '../../../../machines/backup/graph/rollbacks.ts';
import { forkWarning } from '../../../../machines/backup/planner/forks.ts';
import type { OperatorRestoreRequest } from '../../../../machines/facts.ts';
import type { RankedSource, SurvivorStatus } from '../../../../machines/recovery/rank-sources.ts';
import type { Remedy } from '../../../../machines/remedy.ts';
import { refuseRestoreRequest } from '../../../../machines/restore-requests/refuse-request.ts';
import type { StatusReport } from '../../../../machines/status-report.ts';
import { createEndpointPool } from '../../../adapters/etcd/client/endpoint-pool.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { parseRestoreRequest } from '../../../cluster/backup/change-log/point-names.ts';
import {
  chooseSource,
  planRecoveryRequest,
  type RecoveryView,
  recoveryViewOf,
  sourceRemedies,
} from '../../../cluster/recovery/plan-recovery.ts';
import {
  findRestoreTarget,
  planRestoreRequest,
  type RestoreTarget,
} from '../../../cluster/recovery/plan-restore.ts';
import { recoverableLineage, refused, restoreModeOf } from '../../../cluster/recovery/refusals.ts';
import { plannedSources, withoutStore } from '../../../cluster/recovery/stored-sources.ts';
import { askSurvivors, survivorsIn } from '../../../cluster/recovery/survivors.ts';
import { endOfLog } from '../etcd/log-end.ts';
import type { StatedLoss } from '../events.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import { statusOf } from '../status-of.ts';
import type { World } from '../world.ts';
import { commandEnvironmentOn } from './shell.ts';
import type { Node } from './step.ts';

/** A command's request to its node, and what the command printed before it asked to confirm. */
interface Request {
  /** The operator's request. */
  readonly order: OperatorRestoreRequest;
  readonly loss: StatedLoss;
  /** Returns the sources that are left after a failure, given the point that the node offers. */
  readonly sourcesLeft?: (point: string | undefined) => readonly Remedy[];
}

/** The node accepted a request, but could not carry it out. */
export class RestoreFailed extends E2dError {
  /** The node's status when it failed, which names the remedies. */
  readonly report: StatusReport;
  readonly sourcesLeft: readonly Remedy[];

  constructor(
    report: StatusReport,
    sourcesLeft: readonly Remedy[],
    restorePoints?: readonly string[],
  ) {
    super(report.waitingFor?.sentence ?? 'The restore failed.', {
      code: 'E2D_RESTORE_FAILED',
      restorePoints,
    });
    this.report = report;
    this.sourcesLeft = sourcesLeft;
  }
}

const allRevisions = { from: 0, to: Number.POSITIVE_INFINITY };
const timeoutMs = 3_000;
const watchMs = 30_000;
const decisionMs = 5_000;

/** Runs `e2d recover` or `e2d restore` with the real command's decisions, and confirms it. */
export async function runE2d(world: World, machine: SimulatedMachine, args: readonly string[]) {
  await waitForDecision(world, machine);
  const report = statusOf(machine);
  if (report === null) throw refused('e2d is not running on this machine.', 'Start it.');
  const node = { machine, report };
  const [command, first, second] = args;
  if (command !== 'recover' && command !== 'restore')
    throw new Error(`"e2d ${command}" is not simulated`);
  const request = await (command === 'recover'
    ? recover(node, second ?? null)
    : restore(node, first ?? ''));
  submit(world, machine, request);
  await watch(world, machine, request);
}

/** After a failure, a node refuses commands until it has decided again, and says to retry. */
async function waitForDecision(world: World, machine: SimulatedMachine): Promise<void> {
  const deadlineMs = world.time.nowMs() + decisionMs;
  const isUndecided = (report: StatusReport | null) =>
    report?.waitingFor === null && report.node.state.startsWith('active.deciding.');
  while (world.time.nowMs() < deadlineMs && isUndecided(statusOf(machine))) await world.passed(500);
}

async function recover({ machine, report }: Node, named: string | null): Promise<Request> {
  recoverableLineage(report);
  const { identity, world, address } = machine;
  const { signal, openBackup, nowMs } = commandEnvironmentOn(machine);
  const query = { report, identity, named, nowMs };
  const backup = await openBackup();
  const stored = backup
    ? await plannedSources(backup, query)
    : withoutStore('no backup store is configured', query);
  const pool = createEndpointPool({}, (url) => world.etcd.endpoint(address, url));
  const readOwn = async () => localDataStatus(machine, report);
  const survivorQuery = askSurvivors(survivorsIn(report), { pool, readOwn, signal, timeoutMs });
  const survivors = await survivorQuery.finally(() => pool.close());
  const view = recoveryViewOf(report, { survivors, stored, movedAside: [] });
  const choice = { named, commandFor: (source: string) => `e2d recover --source ${source}` };
  const chosen = chooseSource(view.ranked, stored, choice);
  const failed = chosen.source;
  const otherPoint = failed.kind === 'survivor' ? stored.bestPoint?.name : undefined;
  return {
    order: planRecoveryRequest({ daemonReport: report, view, chosen }, choice),
    loss: statedLoss(chosen, view),
    sourcesLeft: (point = otherPoint) => sourceRemedies(view.ranked, { ...choice, point, failed }),
  };
}

function localDataStatus(
  { disk }: SimulatedMachine,
  { etcd }: StatusReport,
): SurvivorStatus | null {
  const { data, state } = disk;
  if (data === null || state !== 'readable' || data.memberId !== etcd.memberId) return null;
  const { term: raftTerm, index, revision } = endOfLog(data);
  return {
    clusterId: data.clusterId,
    raftTerm,
    index,
    revision,
    dbSizeBytes: null,
    isAtRest: true,
  };
}

function statedLoss(chosen: RankedSource, view: RecoveryView): StatedLoss {
  const { latest, ranked, givenUp = [] } = view;
  const { source, excludedBecause, lost } = chosen;
  const isForeign = source.kind === 'snapshot' && source.snapshot.lineage !== latest.lineage;
  if (excludedBecause !== null || isForeign) return allRevisions;
  if (source.kind === 'snapshot' && givesUpOtherHistory(source.snapshot, givenUp))
    return allRevisions;
  const isOpenEnded = ranked.withUnknownRevision.some(
    ({ name }) => source.kind === 'snapshot' || source.survivor.name !== name,
  );
  return isOpenEnded ? { ...allRevisions, from: (chosen.revision ?? 0) + 1 } : lost;
}

/** The revisions of two histories cannot be compared, so any write of the other may be lost. */
function givesUpOtherHistory(
  chosen: { readonly lineage: string | null; readonly ordinal: number } | null,
  givenUp: RestoreTarget['givenUp'] = [],
): boolean {
  return givenUp.some(
    ({ entry }) =>
      entry.kind === 'e2d' &&
      (entry.record.lineage !== chosen?.lineage || entry.record.ordinal !== chosen.ordinal),
  );
}

async function restore({ machine, report }: Node, argument: string): Promise<Request> {
  const { lineage } = report.cluster;
  if (argument === '--call-off') {
    return { order: { kind: 'callOff', snapshotId: null, lineage }, loss: null };
  }
  const mode = restoreModeOf(report);
  // The cluster has recovered since the operator read the remedy, so the operator does not confirm.
  if (mode === 'goBack') throw refused('The cluster is running.', 'Nothing was changed.');
  const backup = await commandEnvironmentOn(machine).openBackup();
  if (backup === null) throw refused('No backup store is configured.', 'Nothing was changed.');
  const query = { report, mode, askPosition: async () => null };
  const request = parseRestoreRequest(argument, backup.listing.entries);
  const target = await findRestoreTarget(request, backup, query);
  const { order, leftBehind } = planRestoreRequest(target);
  const { entry, givenUp = [] } = target;
  const record = entry.kind === 'e2d' ? entry.record : null;
  const isForked = target.warnings.some((warning) => warning.startsWith(forkWarning));
  if (isForked || undoneBy(target.warnings) !== null || givesUpOtherHistory(record, givenUp))
    return { order, loss: allRevisions };
  const to = givenUp[0]?.revision ?? null;
  const named = record === null || to === null ? null : { from: record.revision + 1, to };
  return { order, loss: leftBehind ?? named };
}

function submit(
  world: World,
  { e2dProcess, name }: SimulatedMachine,
  { order, loss }: Request,
): void {
  if (e2dProcess === null) throw refused('e2d is not running on this machine.', 'Start it.');
  const { driver } = e2dProcess.node;
  const blocker = refuseRestoreRequest(driver.snapshot.context, order);
  if (blocker !== null) throw refused(`${blocker}.`, 'Nothing was changed.');
  if (order.kind !== 'callOff') world.happened({ kind: 'confirmed', loss });
  world.happened({ kind: 'ordered', machine: name, order });
  driver.send({ type: 'operator.restore.requested', order });
}

/** Follows the node's steps as the command does, until the restore has succeeded or failed. */
async function watch(world: World, machine: SimulatedMachine, request: Request): Promise<void> {
  const { e2dProcess } = machine;
  if (e2dProcess === null || request.order.kind === 'callOff') return;
  const deadlineMs = world.time.nowMs() + watchMs;
  const first = e2dProcess.entries.length;
  const failureState = { active: { restoringFromSnapshot: 'faltering' } } as const;
  while (world.time.nowMs() < deadlineMs && statusOf(machine)?.quorum.state !== 'held') {
    await world.passed(500);
    const failed = e2dProcess.entries
      .slice(first)
      .find(({ snapshot }) => snapshot.matches(failureState));
    const report = failed && statusOf(machine, failed.snapshot);
    // Only an approval can be replaced during the pause that follows a failure.
    const isBusy =
      request.order.kind !== 'approve' && e2dProcess.node.driver.snapshot.matches(failureState);
    if (!report || isBusy) continue;
    const points = failed.snapshot.context.fault?.restorePoints;
    throw new RestoreFailed(report, request.sourcesLeft?.(points?.[0]) ?? [], points);
  }
}
