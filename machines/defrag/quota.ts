import type { StateValue } from 'xstate';
import type { NodeContext } from '../context.ts';
import type { QuotaUsageReport } from '../status-report.ts';

/**
 * The share of the quota that may be in use after space was freed. Above it, a few large writes
 * would fill the database again, so all history is compacted. If that is not enough, e2d alerts an
 * operator.
 */
const maxQuotaUsageRatio = 0.75;

export function isQuotaUsageLow({ inUseBytes, quotaBytes }: QuotaUsageReport): boolean {
  return inUseBytes <= maxQuotaUsageRatio * quotaBytes;
}

/**
 * Returns the quota usage after the last attempt to free space if it is still high, or else null.
 */
export function scarceQuotaSpace({ space }: Pick<NodeContext, 'space'>): QuotaUsageReport | null {
  const usage = space?.kind === 'made' ? space.room : undefined;
  return usage === undefined || isQuotaUsageLow(usage) ? null : usage;
}

/** etcd has raised the alarm for a full database, so all members reject writes. */
export function writesAreRefused({ probe }: Pick<NodeContext, 'probe'>): boolean {
  return probe?.alarms.includes('nospace') === true;
}

/** Writes are blocked on all members, so that a restore includes every acknowledged write. */
export function writesAreBlockedForRestore({ probe }: Pick<NodeContext, 'probe'>): boolean {
  return probe?.alarms.includes('shut-out') === true;
}

/**
 * The last attempt to free space found that live data fills the database. Another attempt may be in
 * progress.
 */
export function liveDataFillsQuota(snapshot: {
  readonly context: NodeContext;
  matches(state: StateValue): boolean;
}): boolean {
  const { context } = snapshot;
  const isHandledHere = (['full', 'freeing'] as const).some((space) =>
    snapshot.matches({ active: { running: { space } } }),
  );
  return isHandledHere && context.space?.kind === 'full' && writesAreRefused(context);
}
