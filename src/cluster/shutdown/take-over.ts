import { machine } from '../../../machines/advice/wording.ts';
import type { StoreReading } from '../../../machines/backup/snapshot-facts.ts';
import type { NodeEffects } from '../../../machines/effects.ts';
import { isClaimOf } from '../../../machines/lifecycle/clean-shutdown.ts';
import type { CleanShutdown } from '../../../machines/shutdown/facts.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import { requireBackupStore } from '../backup/require-backup-store.ts';
import type { NodeResources } from '../shared/resources.ts';
import type { HasShutdownHost, ShutdownHost } from './host.ts';

/** Adds the shutdown record to a backup store reading. An unreadable record is ignored (S1). */
export async function withCleanShutdown(
  reading: StoreReading,
  host: ShutdownHost | undefined,
  signal: AbortSignal,
): Promise<StoreReading> {
  const { origin } = reading;
  if (host === undefined || origin?.lineage === undefined) return reading;
  const shutdown = await readCleanShutdown(host, origin.lineage, signal).catch(() => null);
  return shutdown === null ? reading : { ...reading, origin: { ...origin, shutdown } };
}

async function readCleanShutdown(
  host: ShutdownHost,
  lineage: string,
  signal: AbortSignal,
): Promise<CleanShutdown | null> {
  const store = await host.open(signal);
  const log = host.openLog(store.catalogue.store.objects, lineage, { signal });
  const latest = await log.latest();
  const { number, claim } = latest;
  if (claim?.by === 'member') return null;
  const record = await log.recordOf(latest);
  if (record === null) return null;
  // An older e2d restarts the cluster without a claim, but its backups show that it ran.
  const end = await host.readBackupEnd(store, lineage, { signal });
  if (end?.revision !== record.revision || end.newest.record.raftIndex > record.raftIndex)
    return null;
  return { lineage, number, revision: record.revision, ...(claim && { claimedBy: claim.nodes }) };
}

/**
 * S29: claims the shutdown record for the nodes of a restore, as the last step before its commit.
 * Throws `E2D_DATA_AT_STAKE` if the restore would lose writes, or if others hold the claim.
 */
export async function takeOver(
  resources: Pick<NodeResources<HasShutdownHost>, 'host'>,
  { shutdown, nodes, revision }: NonNullable<NodeEffects['confirmLoss']['input']['takeover']>,
  signal: AbortSignal,
): Promise<void> {
  const host = requireBackupStore({ snapshots: resources.host.shutdown ?? null });
  const { lineage, number } = shutdown;
  const found = await readCleanShutdown(host, lineage, signal);
  if (found?.number !== number) throw refusal('the old cluster has run since its shutdown');
  if (found.revision !== revision) {
    throw refusal(
      `the cluster shut down at revision ${found.revision}, but the backup restores revision ${revision}`,
    );
  }
  const { objects } = (await host.open(signal)).catalogue.store;
  const log = host.openLog(objects, lineage, { signal });
  const latest = await log.claim(number, { by: 'new-machines', nodes });
  const { claim } = latest;
  if (latest.number !== number || claim?.by !== 'new-machines') {
    throw refusal('an old member has returned and claimed the shutdown record');
  }
  if (!isClaimOf(claim.nodes, nodes)) {
    throw refusal(say`other new ${machine}s have claimed the shutdown record`);
  }
  await log.prune(latest).catch(() => undefined);
}

function refusal(reason: string): E2dError {
  return new E2dError(`The automatic restore was cancelled (S29): ${reason}.`, {
    code: 'E2D_DATA_AT_STAKE',
    remedy: say`Start the old ${machine}s, or run "e2d status" to see which backup can be restored.`,
  });
}
