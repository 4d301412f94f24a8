import { systemClock } from '../../base/clock/clock.ts';
import { lineageDirectory } from '../../cluster/backup/change-log/segments/change-log-layout.ts';
import { removeChangeLog } from '../../cluster/backup/change-log/segments/list-change-logs.ts';
import { findEntry } from '../../cluster/backup/listing/find.ts';
import { checkDeletion } from '../../cluster/backup/retention/deletion.ts';
import { removeSnapshot } from '../../cluster/backup/retention/prune.ts';
import type { Invocation } from '../command.ts';
import { formatSize } from '../output/amounts.ts';
import { commandLineWith } from '../output/command-line.ts';
import { confirm } from '../output/confirm.ts';
import { isOn, usageError } from '../own-flags.ts';
import { inStore, printWarnings } from './session.ts';

export async function run(invocation: Invocation): Promise<number> {
  if (invocation.args.includes('latest')) {
    throw usageError(
      'Cannot delete "latest", because it can change at any time. Pass a snapshot ID.',
      invocation,
    );
  }
  return inStore(invocation, async ({ snapshots: { catalogue }, signal }) => {
    const { terminal, args } = invocation;
    const { entries, problems } = await catalogue.list({ signal });
    printWarnings(problems, invocation);
    const wanted = [...new Set(args.map((id) => findEntry(entries, id)))];
    const nowMs = systemClock.wallTime().getTime();
    const forced = commandLineWith('--force', invocation);
    checkDeletion({ entries, wanted, nowMs, force: isOn('force', invocation), forced });
    const { place } = catalogue.store.objects;
    if (!isOn('yes', invocation)) {
      const lines = wanted.map(({ id, storedBytes }) => `  ${id}  ${formatSize(storedBytes)}\n`);
      terminal.err(`Will be permanently removed from ${place}:\n${lines.join('')}`);
      const command = commandLineWith('--yes', invocation);
      await confirm({
        sentence: 'This is permanent.',
        word: 'delete',
        command,
        terminal,
        signal,
      });
    }
    const removed: string[] = [];
    const { objects } = catalogue.store;
    for (const entry of wanted) {
      const { id } = entry;
      await removeSnapshot(objects, id, { signal });
      if (entry.kind === 'e2d') {
        // A change log without its snapshot would make the planner refuse `latest`.
        const prefix = `${lineageDirectory(entry.record.lineage)}${id}/`;
        await removeChangeLog(objects, await objects.list(prefix, { signal }), { signal });
      }
      removed.push(id);
      if (!isOn('json', invocation)) terminal.out(`removed ${id}\n`);
    }
    if (isOn('json', invocation)) {
      terminal.out(`${JSON.stringify({ place, removed }, null, 2)}\n`);
    }
    return 0;
  });
}
