import { runOn } from '../../../../machines/advice/wording.ts';
import { keysAtTime } from '../../../../machines/backup/graph/open-loss.ts';
import type { DataLossReport } from '../../../../machines/status-report.ts';
import { quotedCommand } from '../../../../machines/suggested-command.ts';
import { say } from '../../../base/errors/say.ts';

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
