import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import type { Clock } from '../../clock/clock.ts';
import { startPolling } from '../../clock/keep-looking.ts';
import type { Neighbour } from './neighbour.ts';

/** How long the chart gets to pick up an etcd that answers: initially, and at most. */
const patience = { firstMs: 10_000, mostMs: 600_000 };
const lookEveryMs = 1_000;

const isUp = { active: { running: { etcd: 'up' } } } as const;

/**
 * Returns true if the chart is out of sync with reality: an etcd serves here that the chart still
 * waits for, would never have started, or expects to belong to another cluster.
 */
export function isLeftBehind(snapshot: NodeSnapshot, neighbour: Neighbour): boolean {
  if (neighbour.kind !== 'answers' || snapshot.status !== 'active') return false;
  const { clusterId } = snapshot.context.identity;
  const isOther = clusterId !== null && clusterId !== neighbour.owner.clusterId;
  return isOther || !snapshot.matches(isUp);
}

/** State that survives restarts of the chart, and determines how long to wait for it. */
export interface Touch {
  /** The number of consecutive chart runs that did not catch up with the local etcd. */
  vainLives: number;
}

/** Calls `onLost` once if the chart stays out of sync for too long. */
export function watchChartSync(
  touch: Touch,
  {
    snapshot,
    neighbour,
    onLost,
    clock,
  }: {
    readonly snapshot: () => NodeSnapshot;
    readonly neighbour: () => Promise<Neighbour>;
    readonly onLost: () => void;
    readonly clock: Clock;
  },
): { readonly stop: () => void } {
  const patienceMs = Math.min(patience.firstMs * 2 ** touch.vainLives, patience.mostMs);
  let sinceMs: number | null = null;
  const look = async () => {
    const now = await neighbour();
    const nowMs = clock.nowMs();
    if (isLeftBehind(snapshot(), now)) {
      sinceMs ??= nowMs;
      if (nowMs - sinceMs < patienceMs) return lookEveryMs;
      touch.vainLives += 1;
      onLost();
      return patience.mostMs;
    }
    sinceMs = null;
    if (now.kind === 'answers') touch.vainLives = 0;
    return lookEveryMs;
  };
  return startPolling(look, { clock, firstAfterMs: lookEveryMs });
}
