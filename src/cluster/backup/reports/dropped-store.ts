import { option } from '../../../../machines/advice/wording.ts';
import { type StatusWarning, warningsOfKind } from '../../../../machines/status-warning.ts';
import type { NodeConfig } from '../../../base/config/node-config.ts';
import { say } from '../../../base/errors/say.ts';
import { type MarkerLocation, readMachineMarker } from '../../disk/machine-marker.ts';

/** Warns if this node has used a backup store, but now has none, and no operator confirmed that. */
export async function droppedStoreWarnings(
  { snapshots, wantsNoBackups }: Pick<NodeConfig, 'snapshots' | 'wantsNoBackups'>,
  location: MarkerLocation,
): Promise<readonly StatusWarning[]> {
  if (snapshots !== null || wantsNoBackups) return [];
  // The disk check reports a marker that cannot be read.
  const store = (await readMachineMarker(location).catch(() => null))?.store;
  if (!store) return [];
  return warningsOfKind('backup-dropped', [
    `backups are off, but this cluster was backed up to ${store.url}. ` +
      say`Set ${option('snapshot-backup-url')} again. ` +
      say`If you want no backups, turn on ${option('without-backups')}`,
  ]);
}
