import type { RestorePlan, RestoreRequest } from '../../../../machines/backup/planner/types.ts';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import {
  parseRestorePointName,
  restorePointName,
} from '../../../../machines/backup/snapshot-id.ts';
import { findEntry } from '../listing/find.ts';

/** Reads `latest`, `ID`, `ID@REVISION[-BRANCH]` or `ID@latest`. Throws `E2D_SNAPSHOT_UNKNOWN`. */
export function parseRestoreRequest(
  name: string,
  entries: readonly SnapshotEntry[],
): RestoreRequest {
  const [, historyId] = /^(.+)@latest$/.exec(name) ?? [];
  if (historyId !== undefined) return { kind: 'latest', from: findEntry(entries, historyId).id };
  const { id, revision, ...branch } = parseRestorePointName(name);
  if (id === 'latest')
    return revision === null ? { kind: 'latest' } : { kind: 'revision', revision, ...branch };
  const from = findEntry(entries, id).id;
  return revision === null
    ? { kind: 'snapshot', id: from }
    : { kind: 'revision', revision, from, ...branch };
}

export { nameOfPoint } from '../../../../machines/backup/planner/refusals.ts';

/** Returns a name that means this plan's state, whatever is stored later. */
export function nameOfPlan({ entry, revision, ranges, isPinned, branch }: RestorePlan): string {
  const isSnapshotOnly = revision === null || (ranges.length === 0 && !isPinned);
  return isSnapshotOnly ? entry.id : restorePointName(entry.id, revision, branch);
}
