import type { StateValue } from 'xstate';
import type { NodeContext } from '../context.ts';
import type { RoomReport } from '../status-report.ts';

/**
 * The share of the quota that may be in use once room was made. Above it a few large writes fill
 * the database again: all history goes, and where that is not enough, a person is told.
 */
const comfortableShare = 0.75;

export function isComfortable({ inUseBytes, quotaBytes }: RoomReport): boolean {
  return inUseBytes <= comfortableShare * quotaBytes;
}

/**
 * Returns the room that the latest attempt left where live data takes up most of the quota; null
 * where it does not.
 */
export function scarceRoom({ space }: Pick<NodeContext, 'space'>): RoomReport | null {
  const left = space?.kind === 'made' ? space.room : undefined;
  return left === undefined || isComfortable(left) ? null : left;
}

/** The database is full, as etcd says by an alarm: it refuses every write, on all members. */
export function writesAreRefused({ probe }: Pick<NodeContext, 'probe'>): boolean {
  return probe?.alarms.includes('nospace') === true;
}

/** Clients were shut out, on all members, so that a restore takes all that they have written. */
export function clientsAreShutOut({ probe }: Pick<NodeContext, 'probe'>): boolean {
  return probe?.alarms.includes('shut-out') === true;
}

/**
 * Tells whether live data fills the database, as the latest attempt to free space found. Another
 * attempt may be under way.
 */
export function liveDataFills(snapshot: {
  readonly context: NodeContext;
  matches(state: StateValue): boolean;
}): boolean {
  const { context } = snapshot;
  const isOurs = (['full', 'freeing'] as const).some((space) =>
    snapshot.matches({ active: { running: { space } } }),
  );
  return isOurs && context.space?.kind === 'full' && writesAreRefused(context);
}
