import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import type { Clock } from '../../clock/clock.ts';
import { startLooking } from '../../clock/keep-looking.ts';
import type { Neighbour } from './neighbour.ts';

/** The time that the chart gets to take up an etcd that answers, first and at most. */
const patience = { firstMs: 10_000, mostMs: 600_000 };
const lookEveryMs = 1_000;

const isUp = { active: { running: { etcd: 'up' } } } as const;

/**
 * Tells whether the world has gone on without the chart: an etcd serves here that it waits for, or
 * would never have started, or that is of another cluster than the one that it knows.
 */
export function isLeftBehind(snapshot: NodeSnapshot, neighbour: Neighbour): boolean {
  if (neighbour.kind !== 'answers' || snapshot.status !== 'active') return false;
  const { clusterId } = snapshot.context.identity;
  const isOther = clusterId !== null && clusterId !== neighbour.owner.clusterId;
  return isOther || !snapshot.matches(isUp);
}

/** What tells how long a chart is waited for, from one life of it to the next. */
export interface Touch {
  /** The number of lives in a row that have not come to terms with what runs here. */
  vainLives: number;
}

/** Calls `onLost`, once, when the chart was left behind for good. */
export function watchTouch(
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
  return startLooking(look, { clock, firstAfterMs: lookEveryMs });
}
