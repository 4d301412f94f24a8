import { shutdownRecordOf } from '../../../machines/lifecycle/clean-shutdown.ts';
import type { Bounds } from '../../adapters/object-stores/object-store.ts';
import type { BackupEnd, ShutdownHost } from './host.ts';

/**
 * S35: tells from the stop reports why a member is behind the backup, or returns null. Every
 * majority has each committed write in a raft log. If one lacks a stored write, it was reverted.
 */
export async function reportedPosition(
  host: ShutdownHost,
  { newest, revision }: BackupEnd,
  { signal }: Bounds,
): Promise<'lagging' | 'reverted' | null> {
  const { objects } = (await host.open(signal)).catalogue.store;
  const log = host.openLog(objects, newest.record.lineage, { signal });
  const latest = await log.latest();
  const reports = latest.claim === null ? await log.reportsOf(latest) : [];
  if (reports.some(({ acknowledgedRevision }) => acknowledgedRevision >= revision))
    return 'lagging';
  if (reports.some(({ loggedRevision }) => loggedRevision >= revision)) return null;
  return shutdownRecordOf(reports) === null ? null : 'reverted';
}
