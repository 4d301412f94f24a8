import type { NodeEffects } from '../../../machines/effects.ts';
import { shutdownRecordOf } from '../../../machines/lifecycle/clean-shutdown.ts';
import type { StopReport } from '../../../machines/shutdown/facts.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { stoppedLogSource } from '../backup/change-log/log-source.ts';
import { requireBackupStore } from '../backup/require-backup-store.ts';
import type { NodeResources } from '../shared/resources.ts';
import { acknowledgedRevisionOf, anyMemberServes, type FinishingHost } from './finish-backup.ts';
import type { ShutdownHost } from './host.ts';

type Effect<Name extends keyof NodeEffects> = (
  resources: Pick<NodeResources<FinishingHost>, 'host' | 'etcd' | 'endpoints'>,
  request: NodeEffects[Name]['input'],
  signal: AbortSignal,
) => Promise<NodeEffects[Name]['output']>;

/**
 * S29: stores this member's stop report, and then checks whether the cluster still serves. A member
 * that answers a linearizable read now has all of our writes, and will report after us.
 */
export const reportStop: Effect<'reportStop'> = async (resources, request, signal) => {
  const host = requireBackupStore({ snapshots: resources.host.shutdown ?? null });
  const report = await reportOf(host, resources.etcd);
  const { objects } = (await host.open(signal)).catalogue.store;
  if (!(await host.hasConditionalWrites(objects, { signal }))) {
    throw new E2dError(`The backup store ${objects.place} does not support conditional writes.`, {
      code: 'E2D_STORE_FAILED',
    });
  }
  const log = host.openLog(objects, request.lineage, { signal });
  const { memberId } = report;
  let latest = await log.latest();
  // This member ran again without claiming, so its earlier report is no longer true.
  if (latest.claim === null && log.hasReport(latest, memberId)) {
    latest = await log.claim(latest.number, { by: 'member', memberId });
  }
  if (latest.claim?.by === 'new-machines') return { isDown: false };
  const isOpen = latest.number > 0 && latest.claim === null;
  await log.addReport(isOpen ? latest.number : latest.number + 1, report);
  return { isDown: !(await anyMemberServes(request, resources, signal)) };
};

async function reportOf(host: ShutdownHost, etcd: NodeResources['etcd']): Promise<StopReport> {
  const data = await host.readStoppedData();
  const { revision: _, clusterId: __, ...report } = data;
  return { ...report, acknowledgedRevision: await acknowledgedRevisionOf(data, { etcd }) };
}

/**
 * S29: writes the shutdown record, if enough members have reported and the backup ends at their
 * last revision. Every member tries this, so the last one to finish sees the work of all others.
 */
export const recordShutdown: Effect<'recordShutdown'> = async (resources, { lineage }, signal) => {
  const host = requireBackupStore({ snapshots: resources.host.shutdown ?? null });
  const store = await host.open(signal);
  const log = host.openLog(store.catalogue.store.objects, lineage, { signal });
  const latest = await log.latest();
  const record = latest.claim === null ? shutdownRecordOf(await log.reportsOf(latest)) : null;
  if (record === null) return { revision: null };
  const stored = await host.readBackupEnd(store, lineage, { signal });
  if (stored?.revision !== record.revision || !stored.isRestorable) return { revision: null };
  // S35: after a revert, the backup can end at the same revision with other writes.
  const data = await host.readStoppedData();
  const owner = { lineage, endpoint: stoppedLogSource(data, host.history) };
  const verdict = await requireBackupStore(resources.host).compareStopped(owner, signal);
  const isUnconfirmed = verdict === 'unknown' && data.revision === record.revision;
  if (verdict === 'different' || isUnconfirmed) return { revision: null };
  await log.addRecord(latest.number, record);
  return { revision: record.revision };
};
