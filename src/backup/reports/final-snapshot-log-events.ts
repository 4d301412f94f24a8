import type { DriverEntry } from '../../runtime/effects.ts';
import type { LogEvent } from '../../runtime/log-events.ts';

type Step = Pick<DriverEntry, 'event' | 'snapshot'>;

/**
 * Logs when a shutdown waits for a final snapshot, and the outcome of the final snapshot or
 * changes.
 */
export function finalSnapshotLogEvents(): (step: Step) => readonly LogEvent[] {
  let wasTaking = false;
  return ({ event, snapshot }) => {
    const changes = finalChangesLogEvent({ event, snapshot });
    if (changes !== null) return [changes];
    const isTaking = snapshot.matches({ stopping: 'backingUp' });
    const hasFinished = wasTaking && !isTaking;
    const hasStarted = isTaking && !wasTaking;
    wasTaking = isTaking;
    if (hasStarted) {
      const message =
        'the cluster loses quorum when this node stops, so e2d takes a final snapshot first. ' +
        'Send a second signal to skip it';
      return [{ level: 'info', news: 'snapshot.last', rule: 'S6', sentence: message }];
    }
    if (!hasFinished) return [];
    const { last } = snapshot.context.backup;
    if (event.type === 'xstate.done.actor.takeLastSnapshot' && last !== null) {
      const message =
        `the final snapshot ${last.id} (revision ${last.revision}) is in the backup store. ` +
        'Stopping now';
      return [{ level: 'info', news: 'snapshot.last', rule: 'S6', sentence: message }];
    }
    const message =
      'stopping without a final snapshot. Writes since the latest snapshot may exist only on ' +
      "the members' disks";
    return [{ level: 'warn', news: 'snapshot.last', rule: 'S19', sentence: message }];
  };
}

function finalChangesLogEvent({ event, snapshot }: Step): LogEvent | null {
  const { stored, fault } = snapshot.context.changes ?? {};
  if (event.type === 'xstate.done.actor.storeLastChanges' && stored !== undefined) {
    const message = `the backup has all writes up to revision ${stored.revision}. Stopping now`;
    return { level: 'info', news: 'snapshot.last', rule: 'S6', sentence: message };
  }
  const hasFailed = event.type === 'xstate.error.actor.storeLastChanges';
  if (!hasFailed && event.type !== 'timer.lastChangesDeadline') return null;
  const reason = hasFailed && fault !== undefined ? fault.message : 'The upload timed out.';
  const message =
    "stopping without backing up the latest changes. They exist only on the members' disks " +
    `until a running node uploads them. ${reason}`;
  return { level: 'warn', news: 'snapshot.last', rule: 'S19', sentence: message };
}
