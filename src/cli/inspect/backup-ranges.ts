import { type RestorableRange, rangesOfBranches } from '../../../machines/backup/planner/ranges.ts';
import { loadValues } from '../../base/config/load-config.ts';
import { BackupReader } from '../../cluster/backup/listing/backup-reader.ts';
import { restoreTargetFor } from '../../cluster/backup/listing/restorable-points.ts';
import { askStatus } from '../client/ask-reports.ts';
import { resolveTargetNode } from '../client/target-node.ts';
import type { Invocation } from '../command.ts';
import { helpOf } from '../own-flags.ts';
import { withStore } from '../snapshot/session.ts';

/**
 * Lists the restorable ranges of a node's cluster, including the lineages that it was restored
 * from. The status report has only a summary of them.
 */
export async function readRanges(
  invocation: Invocation,
  signal: AbortSignal,
): Promise<readonly RestorableRange[]> {
  const { command, flags } = invocation;
  const { node, timeoutMs, environment } = await resolveTargetNode(invocation);
  const status = await askStatus(node, { timeoutMs, signal });
  const values = await loadValues({ help: helpOf(command), flags }, environment);
  return withStore(
    { values, environment, signal },
    invocation,
    async ({ snapshots }) =>
      rangesOfLineage(await BackupReader.open(snapshots, { signal }), status.cluster.lineage ?? ''),
    status,
  );
}

export async function rangesOfLineage(
  backup: BackupReader,
  current: string,
): Promise<readonly RestorableRange[]> {
  const requester = backup.requester(restoreTargetFor(null, backup));
  const lineages = [current];
  const histories = await backup.histories({ ...requester, lineages, isLineageCertain: true });
  if ('kind' in histories) return [];
  for (const { lineage } of histories) await backup.listLogs(lineage);
  const split = [];
  for (const history of histories) split.push(await backup.branches(history, requester));
  return split
    .flatMap((branches) => rangesOfBranches(branches, requester))
    .filter(({ isUndated }) => !isUndated);
}
