import { openDispute } from '../../../machines/backup/graph/open-dispute.ts';
import { endOfHistory, pointArgument } from '../../../machines/suggested-command.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { settleDispute } from '../../cluster/backup/disputes/verdict-store.ts';
import { findEntry } from '../../cluster/backup/listing/find.ts';
import type { Invocation } from '../command.ts';
import { inStore, printWarnings } from './session.ts';

/** S28, S38: the decision goes to the backup store, so it also works while etcd is down. */
export function run(invocation: Invocation): Promise<number> {
  return inStore(invocation, async ({ snapshots: { catalogue }, signal }) => {
    const { entries, problems } = await catalogue.list({ signal });
    printWarnings(problems, invocation);
    const entry = findEntry(entries, invocation.args[0] ?? '');
    const dispute = entry.kind === 'e2d' ? openDispute(entries, entry.record.lineage) : undefined;
    if (dispute?.since.id !== entry.id) {
      throw new E2dError(`Snapshot ${entry.id} does not start a disputed history.`, {
        code: 'E2D_SNAPSHOT_UNKNOWN',
        remedy: dispute
          ? `The disputed history starts with snapshot ${dispute.since.id}.`
          : 'Its backup is not disputed, so there is nothing to accept.',
      });
    }
    await settleDispute(catalogue.store.objects, dispute, { signal });
    const earlier = pointArgument(endOfHistory(dispute.snapshotId));
    invocation.terminal.out(
      `Accepted the history that starts with ${entry.id}. Status shows this within a minute.\n` +
        `The earlier one can be restored as ${earlier} until it expires.\n`,
    );
    return 0;
  });
}
