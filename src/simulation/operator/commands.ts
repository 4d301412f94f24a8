import type { OperatorRestoreRequest } from '../../../machines/facts.ts';
import type { RankedSource, SurvivorStatus } from '../../../machines/recovery/rank-sources.ts';
import { refuseRestoreRequest } from '../../../machines/restore-requests/refuse-request.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import type { Invocation } from '../../cli/command.ts';
import { restoreCommands } from '../../cli/restore/commands.ts';
import { planRecovery, recoveryViewOf } from '../../cli/restore/plan-recovery.ts';
import { recoverableLineage, refused, restoreModeOf } from '../../cli/restore/refusals.ts';
import type { RecoveryView } from '../../cli/restore/render-recovery.ts';
import { findInBackup, planRequest } from '../../cli/restore/restore.ts';
import { plannedSources, withoutStore } from '../../cli/restore/stored-sources.ts';
import { askSurvivors, survivorsIn } from '../../cli/restore/survivors.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { createEndpointPool } from '../../etcd/client/endpoint-pool.ts';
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
  /** The other sources in the table of `e2d recover`, the most complete first. */
  readonly otherSources?: readonly string[];
}

/** The node accepted a request, but could not carry it out. */
export class RestoreFailed extends E2dError {
  /** The node's status when it failed, which names the remedies. */
  readonly report: StatusReport;
  readonly otherSources: readonly string[];

  constructor(report: StatusReport, otherSources: readonly string[]) {
    super(report.waitingFor?.sentence ?? 'The restore failed.', { code: 'E2D_RESTORE_FAILED' });
    this.report = report;
    this.otherSources = otherSources;
  }
}

const allRevisions = { from: 0, to: Number.POSITIVE_INFINITY };
const timeoutMs = 3_000;
const watchMs = 30_000;

/** Runs `e2d recover` or `e2d restore` with the real command's decisions, and confirms it. */
export async function runE2d(world: World, machine: SimulatedMachine, args: readonly string[]) {
  const report = statusOf(machine);
  if (report === null) throw refused('e2d is not running on this machine.', 'Start it.');
  const invocation = invocationOf(args);
  const node = { machine, report };
  const request = await (args[0] === 'recover' ? recover : restore)(node, invocation);
  submit(world, machine, request);
  await watch(world, machine, request);
}

function invocationOf([commandName, ...rest]: readonly string[]): Invocation {
  const command = restoreCommands.find(({ words }) => words[0] === commandName);
  if (command === undefined) throw new Error(`"e2d ${commandName}" is not simulated`);
  const [first = '', text = 'true'] = rest;
  const given = first.startsWith('--') ? [{ option: first.slice(2), origin: first, text }] : [];
  const args = given.length === 0 ? rest : [];
  const terminal = { out: () => undefined, err: () => undefined, errIsTerminal: false };
  const flags = { given, problems: [], warnings: [] };
  return { command, commands: [], flags, argument: args[0], args, terminal };
}

async function recover({ machine, report }: Node, invocation: Invocation): Promise<Request> {
  recoverableLineage(report);
  const { identity, world, address } = machine;
  const { cluster, etcd } = report;
  const { signal, openBackup, nowMs } = commandEnvironmentOn(machine);
  const { parentLineage } = identity?.lineage === cluster.lineage ? identity : {};
  const criteria = { cluster, parentLineage, etcdVersion: etcd.version, nowMs };
  const backup = await openBackup();
  const stored = backup
    ? await plannedSources(backup, criteria, invocation)
    : withoutStore('no backup store is configured', criteria);
  const pool = createEndpointPool({}, (url) => world.etcd.endpoint(address, url));
  const readOwn = async () => localDataStatus(machine, report);
  const survivorQuery = askSurvivors(survivorsIn(report), { pool, readOwn, signal, timeoutMs });
  const survivors = await survivorQuery.finally(() => pool.close());
  const view = recoveryViewOf(report, { survivors, stored, parentLineage, movedAside: [] });
  const { order, chosen } = planRecovery({ daemonReport: report, view, stored }, invocation);
  const otherSources = view.ranked.sources
    .filter(({ excludedBecause }) => excludedBecause === null)
    .flatMap(sourceArgument)
    .filter((name) => name !== (order.snapshotId ?? 'this-node'));
  return { order, loss: statedLoss(chosen, view), otherSources };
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

function sourceArgument({ source }: RankedSource): readonly string[] {
  if (source.kind === 'snapshot') return [source.snapshot.id];
  return source.survivor.isOwn ? ['this-node'] : [];
}

function statedLoss(chosen: RankedSource, { latest, ranked }: RecoveryView): StatedLoss {
  const { source, excludedBecause, lost } = chosen;
  const isForeign = source.kind === 'snapshot' && source.snapshot.lineage !== latest.lineage;
  if (excludedBecause !== null || isForeign) return allRevisions;
  const isOpenEnded = ranked.withUnknownRevision.some(
    ({ name }) => source.kind === 'snapshot' || source.survivor.name !== name,
  );
  return isOpenEnded ? { ...allRevisions, from: (chosen.revision ?? 0) + 1 } : lost;
}

async function restore({ machine, report }: Node, invocation: Invocation): Promise<Request> {
  const { lineage } = report.cluster;
  if (invocation.flags.given.some(({ option }) => option === 'call-off')) {
    return { order: { kind: 'callOff', snapshotId: null, lineage }, loss: null };
  }
  const mode = restoreModeOf(report);
  // The cluster has recovered since the operator read the remedy, so the operator does not confirm.
  if (mode === 'goBack') throw refused('The cluster is running.', 'Nothing was changed.');
  const { openBackup, nowMs } = commandEnvironmentOn(machine);
  const backup = await openBackup();
  if (backup === null) throw refused('No backup store is configured.', 'Nothing was changed.');
  const query = { report, mode, askPosition: async () => null };
  const found = await findInBackup(backup, query, invocation);
  const { order, leftBehind } = planRequest(found, nowMs, invocation);
  return { order, loss: leftBehind };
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
    throw new RestoreFailed(report, request.otherSources ?? []);
  }
}
