import { runOn } from '../../../../machines/advice/wording.ts';
import { externalLineages } from '../../../../machines/backup/graph/graph.ts';
import { keysAtTime, openLoss } from '../../../../machines/backup/graph/open-loss.ts';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import type { DataLossReport } from '../../../../machines/status-report.ts';
import { quotedCommand } from '../../../../machines/suggested-command.ts';
import { say } from '../../../base/errors/say.ts';

/** S40: warns if the lineage that started last is of an etcd that has lost its data. */
export function lastLossWarnings(entries: readonly SnapshotEntry[]): readonly string[] {
  const loss = openLoss(entries, externalLineages(entries)[0]?.name ?? '');
  return loss ? [`${dataLossWarning(loss)}.`] : [];
}

/** S40: says what is lost, and names both ways out. */
export function dataLossWarning(loss: DataLossReport): string {
  const [first, ...later] = loss.lost;
  const restore = runOn("a member's machine", 'restore', first?.restorePoint ?? '', '--unmanaged');
  return [
    `etcd has lost its data (rule S40): it had ${keysAtTime(first ?? loss)}, and a new cluster in ` +
      `its place had ${keysAtTime(loss)}`,
    ...later.map((lost) => `Another lost cluster had ${keysAtTime(lost)}: ${lost.restorePoint}`),
    say`To get the data back, ${restore}`,
    `To keep the new cluster instead, run ${quotedCommand('snapshot', 'verify', '--accept', loss.lineage)}`,
    'See docs/runbooks/etcd-lost-its-data.md',
  ].join('. ');
}
