import type { OperatorRestoreRequest } from '../../../machines/facts.ts';
import {
  type RankedSource,
  type RankedSources,
  rankSources,
  type Survivor,
} from '../../../machines/recovery/rank-sources.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import type { Invocation } from '../command.ts';
import { commandLineWith } from '../output/command-line.ts';
import { commandFlag } from '../own-flags.ts';
import { chosenSource } from './chosen-source.ts';
import { damagedDataRevision, lastDamagedRevision } from './damaged-data.ts';
import type { LatestLineage } from './latest-lineage.ts';
import { recoverableLineage, refused } from './refusals.ts';
import { type RecoveryView, renderIntent, renderRecoverySources } from './render-recovery.ts';
import type { StoredSources } from './stored-sources.ts';

// The decisions of `e2d recover`. They do no I/O, so that the simulation can run them too.

/** How many snapshots are shown. Older ones hold less data. */
const shownSnapshots = 5;

/** What the command found on the nodes and in the backup store. */
export interface RecoveryFindings {
  readonly survivors: readonly Survivor[];
  readonly stored: StoredSources;
  readonly parentLineage: string | undefined;
  /** The paths of data that was moved aside on this node. */
  readonly movedAside: readonly string[];
}

interface RecoveryInputs {
  /** The daemon's report, without the command's own check of the data. */
  readonly daemonReport: StatusReport;
  readonly view: RecoveryView;
  readonly stored: StoredSources;
}

interface RecoveryPlan {
  /** The operator's request. */
  readonly order: OperatorRestoreRequest & { readonly lineage: string };
  readonly chosen: RankedSource;
}

/** Ranks the sources that were found. */
export function recoveryViewOf(report: StatusReport, findings: RecoveryFindings): RecoveryView {
  const { survivors, stored, parentLineage, movedAside } = findings;
  const { cluster } = report;
  const { latest, snapshots } = stored;
  const isLocalLineage = latest.lineage === cluster.lineage;
  const reached = Math.max(stored.reached, isLocalLineage ? lastDamagedRevision(report) : 0);
  const clusterId = isLocalLineage ? cluster.id : (cluster.successor?.clusterId ?? 'unknown');
  const lineage = latest.lineage ?? 'unknown';
  const known = {
    clusterId,
    lineage,
    reached,
    ...(parentLineage && isLocalLineage && { parentLineage }),
  };
  const ranked = rankSources({ survivors, snapshots, ...known });
  return { report, latest, ...limitSnapshots(ranked), storeProblem: stored.problem, movedAside };
}

/** Prints the sources and what the chosen one loses. Throws `E2D_RESTORE_REFUSED`. */
export function planRecovery(
  { daemonReport, view, stored }: RecoveryInputs,
  invocation: Invocation,
): RecoveryPlan {
  const { terminal } = invocation;
  const { report } = view;
  const lineage = recoverableLineage(daemonReport);
  terminal.out(renderRecoverySources(view));
  const named = commandFlag('source', invocation);
  const ownDataCommand = commandLineWith('--source this-node', invocation);
  if (named === undefined) refuseWithoutLineage(stored.latest, ownDataCommand);
  const source = typeof named === 'string' ? named : null;
  const chosen = chosenSource(view.ranked, source, stored.find, ownDataCommand);
  if (source === null && chosen.source.kind === 'snapshot' && stored.refusal) throw stored.refusal;
  terminal.out(renderIntent(chosen, view));
  if (named === undefined) refuseUnreadableStore(report, stored.problem, ownDataCommand);
  const latest = stored.latest.lineage ?? lineage;
  const snapshotId = chosen.source.kind === 'snapshot' ? chosen.source.snapshot.id : null;
  const successor = latest === lineage ? {} : { successor: latest };
  const revisionSeen =
    report.etcd.data === 'unreadable'
      ? damagedDataRevision(daemonReport)
      : ownRevisionIn(view.ranked);
  const revisionField = snapshotId === null ? {} : revisionSeen;
  return {
    order: { kind: 'rebuild', snapshotId, lineage, ...successor, ...revisionField },
    chosen,
  };
}

/** Returns the revision of this node's data that the operator was shown. */
function ownRevisionIn({ sources }: RankedSources): Pick<OperatorRestoreRequest, 'ownRevision'> {
  const local = sources.flatMap(({ source }) =>
    source.kind === 'survivor' && source.survivor.isOwn ? [source.survivor] : [],
  )[0];
  const ownRevision = local?.hasData === false ? 0 : local?.status?.revision;
  return ownRevision == null ? {} : { ownRevision };
}

/** Keeps only the best snapshots for display, after all of them have been ranked. */
function limitSnapshots(ranked: RankedSources): Pick<RecoveryView, 'ranked' | 'olderSnapshots'> {
  const snapshots = ranked.sources.filter(({ source }) => source.kind === 'snapshot');
  const hidden = new Set(snapshots.slice(shownSnapshots));
  const sources = ranked.sources.filter((one) => !hidden.has(one));
  return { ranked: { ...ranked, sources }, olderSnapshots: hidden.size };
}

/** S15: throws `E2D_RESTORE_REFUSED` if the latest lineage is unknown. */
function refuseWithoutLineage({ lineage, sentence }: LatestLineage, ownDataCommand: string): void {
  if (lineage !== null) return;
  throw refused(
    sentence,
    `Reattach the disk that was used last. To continue without it, run "${ownDataCommand}" for ` +
      "this node's data, or pass --source ID for a snapshot.",
  );
}

/**
 * S15: throws `E2D_RESTORE_REFUSED` if the backup store cannot be read, because it may hold more
 * than the proposed source.
 */
function refuseUnreadableStore(
  { snapshots }: StatusReport,
  problem: string | null,
  ownDataCommand: string,
): void {
  if (snapshots === null || problem === null) return;
  throw refused(
    'Cannot read the backup store, which may have newer data than the surviving nodes: ' +
      `${problem.replace(/\.$/, '')}.`,
    "Give this command access to the backup store. To continue with this node's data instead, " +
      `run "${ownDataCommand}".`,
  );
}
