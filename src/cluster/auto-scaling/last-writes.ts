import { servedLineage } from '../../../machines/backup/lifetime.ts';
import { because } from '../../../machines/runtime/effect-input.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { DiskHost } from '../disk/host.ts';
import type { NodeResources } from '../shared/resources.ts';
import { type FinishingHost, finishBackup } from '../shutdown/finish-backup.ts';

export type LastWritesHost = FinishingHost & Pick<DiskHost, 'inspectData'>;

/**
 * S30: uploads the writes of a stopped member that the backup lacks, and rejects if some are still
 * missing. A stop continues when the backup store fails, but a termination deletes the disk.
 */
export async function requireBackedUp(
  resources: Pick<
    NodeResources<LastWritesHost>,
    'host' | 'etcd' | 'endpoints' | 'clock' | 'ownPlace'
  >,
  signal: AbortSignal,
): Promise<void> {
  const { host } = resources;
  const identity = host.snapshots && (await host.readIdentity());
  const lineage = identity && identity.supersededBy === undefined ? servedLineage(identity) : null;
  if (lineage === null) return;
  const { data } = await host.inspectData();
  if (data.kind === 'none' || data.kind === 'unreadable') return;
  const request = { lineage, endpoints: [], ...because('S30', 'AWS is about to delete this disk') };
  const finished = await finishBackup(resources, request, signal);
  if (finished.isLeftToPeers) return;
  const { revision, storedRevision, problem } = finished;
  if (storedRevision !== null && storedRevision >= revision) return;
  const held = `Holding this instance until the backup has its writes up to revision ${revision}.`;
  throw new E2dError(`${held} ${problem ?? ''}`.trim(), { code: 'E2D_STORE_FAILED' });
}
