import type { DriverEntry } from '../../runtime/driver.ts';
import type { News } from '../../runtime/news.ts';

type Step = Pick<DriverEntry, 'event' | 'snapshot'>;

/**
 * Logs when a shutdown waits for a final snapshot, and the outcome of the final snapshot or
 * changes.
 */
export function finalSnapshotLogEvents(): (step: Step) => readonly News[] {
  let wasTaking = false;
  return ({ event, snapshot }) => {
    const changes = finalChangesLogEvent({ event, snapshot });
    if (changes !== null) return [changes];
    const isTaking = snapshot.matches({ stopping: 'backingUp' });
    const isOver = wasTaking && !isTaking;
    const hasBegun = isTaking && !wasTaking;
    wasTaking = isTaking;
    if (hasBegun) {
      const sentence =
        'the cluster has no quorum without this node: a last snapshot is taken before it stops, unless a second signal comes';
      return [{ level: 'info', news: 'snapshot.last', rule: 'S6', sentence }];
    }
    if (!isOver) return [];
    const { last } = snapshot.context.backup;
    if (event.type === 'xstate.done.actor.takeLastSnapshot' && last !== null) {
      const sentence = `the store has ${last.id}, of revision ${last.revision}: this node stops now`;
      return [{ level: 'info', news: 'snapshot.last', rule: 'S6', sentence }];
    }
    const sentence =
      'this node stops without a last snapshot: what was written after the newest one in the store may be on the disks of the members alone';
    return [{ level: 'warn', news: 'snapshot.last', rule: 'S19', sentence }];
  };
}

function finalChangesLogEvent({ event, snapshot }: Step): News | null {
  const { stored, fault } = snapshot.context.changes ?? {};
  if (event.type === 'xstate.done.actor.storeLastChanges' && stored !== undefined) {
    const sentence = `the store has the changes up to revision ${stored.revision}: this node stops now`;
    return { level: 'info', news: 'snapshot.last', rule: 'S6', sentence };
  }
  const hasFailed = event.type === 'xstate.error.actor.storeLastChanges';
  if (!hasFailed && event.type !== 'timer.lastChangesDeadline') return null;
  const why = hasFailed && fault !== undefined ? fault.message : 'It took too long.';
  const sentence = `this node stops without having stored the last changes: until a node runs that does, they are on the disks of the members alone. ${why}`;
  return { level: 'warn', news: 'snapshot.last', rule: 'S19', sentence };
}
