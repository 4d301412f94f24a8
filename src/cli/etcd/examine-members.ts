import { historiesOfLineage } from '../../../machines/backup/graph/histories.ts';
import { lineageNamed } from '../../../machines/backup/graph/open-dispute.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { loadingMs } from '../../../machines/database-time.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { systemClock as clock } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';
import { resolvePaths } from '../../base/config/paths.ts';
import { Arbiter, type Examination } from '../../cluster/backup/disputes/arbiter.ts';
import { pooledMembers } from '../../cluster/backup/disputes/other-members.ts';
import type { OpenSnapshots } from '../../cluster/backup/open-snapshots.ts';
import { askToReadStore } from '../client/ask-reports.ts';
import type { ClusterCall } from '../cluster/cluster-session.ts';
import { namedBackup } from '../snapshot/choose-store.ts';
import { printWarnings } from '../snapshot/session.ts';

/** The writer reads the backup store once a minute, and then compares each member itself. */
const writerDelayMs = 90_000;
const pollMs = 1_000;

export interface Examined extends Examination {
  readonly lineage: string;
  readonly arbiter: Arbiter;
  /** etcd's revision when the examination began. */
  readonly laterRevision: number;
}

/** Returns the status of the queried node, or of the local `e2d backup`. */
export async function statusOf({ known, session, invocation }: ClusterCall) {
  return known.report ?? (await namedBackup(session, invocation));
}

/** Has the queried node, or the local `e2d backup`, list its backup store. */
export function refreshStatus({
  known,
  session,
}: Pick<ClusterCall, 'session'> & Partial<ClusterCall>) {
  const { stateDir } = resolvePaths(session.values, session.environment);
  return askToReadStore(known?.address || stateDir, session.signal);
}

/**
 * S38: compares the members with the backup as a node does, so that status agrees. If they
 * contradict it, this waits for the writer to store their history, and compares them with that.
 * Returns null if the backup has nothing to compare.
 */
export async function examineMembers(
  call: ClusterCall,
  {
    snapshots,
    status,
  }: { readonly snapshots: OpenSnapshots; readonly status: StatusReport | null },
): Promise<Examined | null> {
  const { etcd, known, invocation, bounds } = call;
  const { signal } = bounds;
  const arbiter = new Arbiter({
    open: async () => snapshots,
    otherMembers: pooledMembers(known.endpoints),
    clock,
    onProblem: (message) => printWarnings([message], invocation),
  });
  const { clusterId, dbSizeBytes, revision: laterRevision } = await etcd.status(bounds);
  // `e2d backup` can start a lineage with each new history.
  const name = (status?.backupOnly ? null : status?.cluster.lineage) ?? { clusterId };
  const readLatest = async () => {
    const { entries } = await snapshots.catalogue.list({ signal });
    const lineage = lineageNamed(entries, name);
    return { lineage, start: startOfLatestHistory(entries, lineage) };
  };
  const examine = async () => {
    const { lineage, start } = await readLatest();
    const found = await arbiter.examine({
      lineage,
      endpoint: known.endpoints.at(etcd.url),
      laterRevision,
      signal,
    });
    await refreshStatus(call);
    return found && { ...found, lineage, start, arbiter, laterRevision };
  };
  invocation.terminal.err('Comparing the members with the backup, one at a time.\n');
  const first = await examine();
  if (first?.judgement.kind !== 'contradicted') return first;
  invocation.terminal.err("Waiting for the backup to store the members' other history.\n");
  const endMs = clock.nowMs() + writerDelayMs + first.voters.length * loadingMs(dbSizeBytes);
  while ((await readLatest()).start === first.start) {
    if (clock.nowMs() >= endMs) return first;
    await pause(pollMs, clock, signal);
  }
  return examine();
}

function startOfLatestHistory(entries: readonly SnapshotEntry[], lineage: string) {
  return historiesOfLineage(entries, lineage)[0]?.snapshots.at(-1)?.id;
}
