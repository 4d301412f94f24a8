import type { ClusterId } from '../../../../machines/facts.ts';
import type { LogEntry } from '../etcd/commands.ts';
import type { World } from '../world.ts';

/**
 * Tells whether an operator's request to delete all keys, including e2d's own, reached the log of
 * this cluster. A request that failed or went to another cluster excuses nothing.
 */
export function wereKeysDeleted({ etcd, keysDeletedAtMs }: World, clusterId: ClusterId): boolean {
  return keysDeletedAtMs !== null && (etcd.electable(clusterId)?.log.some(deletesAll) ?? false);
}

function deletesAll({ command }: LogEntry): boolean {
  if (command.kind !== 'transaction') return false;
  return command.transaction.success.some((one) => one.kind === 'delete' && one.key <= '/');
}
