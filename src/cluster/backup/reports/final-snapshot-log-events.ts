import { backupAwaitsRegistration } from '../../../../machines/backup/lifetime.ts';
import type { FinishedBackup, StoredChanges } from '../../../../machines/backup/snapshot-facts.ts';
import { etcdIsNotRunning } from '../../../../machines/local-member/status.ts';
import { toErrorInfo } from '../../../../machines/runtime/params.ts';
import { say } from '../../../base/errors/say.ts';
import type { DriverEntry } from '../../shared/effects.ts';
import type { LogEvent } from '../../shared/log-events.ts';

type Step = Pick<DriverEntry, 'event' | 'snapshot'>;

/**
 * Logs when a shutdown waits for a final snapshot, and the outcome of the final snapshot or
 * changes.
 */
export function finalSnapshotLogEvents(): (step: Step) => readonly LogEvent[] {
  let wasTaking = false;
  return ({ event, snapshot }) => {
    const changes =
      finalChangesLogEvent({ event, snapshot }) ?? finishLogEvent({ event, snapshot });
    if (changes !== null) return [changes];
    const isTaking = snapshot.matches({ stopping: 'backingUp' });
    const hasFinished = wasTaking && !isTaking;
    const hasStarted = isTaking && !wasTaking;
    wasTaking = isTaking;
    if (hasStarted) {
      const why =
        event.type === 'xstate.done.actor.saveIdentityAtStop'
          ? 'the cluster is new and may have no backup yet'
          : 'the cluster loses quorum when this node stops';
      const message = `${why}, so e2d takes a final snapshot first. Send a second signal to skip it`;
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
  const { fault } = snapshot.context.changes ?? {};
  if (event.type === 'xstate.done.actor.storeLastChanges') {
    // The context may still have an earlier upload.
    const stored: StoredChanges | null = event['output'];
    if (stored === null) return null;
    // S35: until this member is compared with the backup, those may be another history's changes.
    const message = `the backup store has changes up to revision ${stored.revision}. Stopping now`;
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

/** S30: says how far the backup reaches once etcd has stopped, and which revisions it lacks. */
function finishLogEvent({ event, snapshot: { context } }: Step): LogEvent | null {
  const common = { news: 'snapshot.last', rule: 'S30' } as const;
  if (event.type === 'xstate.done.actor.stopEtcd' && backupAwaitsRegistration(context)) {
    const message =
      'etcd stopped before this node had registered in its new cluster, so this node ' +
      'backed up nothing. Any writes that etcd accepted are still in its ' +
      say`data. ${{ action: 'start-again' }} to back them up`;
    const mayHaveServed = context.hasServed || !etcdIsNotRunning(context);
    return mayHaveServed ? { ...common, level: 'warn', sentence: message } : null;
  }
  const known = Math.max(
    context.changes?.stored?.revision ?? 0,
    context.backup.last?.revision ?? 0,
  );
  if (event.type === 'xstate.done.actor.finishBackup') {
    const finished: FinishedBackup = event['output'];
    const { possibleRevision, storedRevision } = finished;
    if (storedRevision === null || storedRevision < possibleRevision) {
      return { ...common, level: 'warn', sentence: describeUnstored(finished, known) };
    }
    const message = `etcd has stopped, and the backup has all of its writes, up to revision ${storedRevision}`;
    return { ...common, level: 'info', sentence: message };
  }
  const hasFailed = event.type === 'xstate.error.actor.finishBackup';
  if (!hasFailed && event.type !== 'timer.finishBackupDeadline') return null;
  const reason = hasFailed ? toErrorInfo(event['error']).message : 'Reading them timed out.';
  const writes = known === 0 ? 'the last writes' : `any writes after revision ${known}`;
  return { ...common, level: 'warn', sentence: `this node did not back up ${writes}. ${reason}` };
}

/** `known` is the last revision that this node has seen in the backup store, or 0. */
function describeUnstored(finished: FinishedBackup, known: number): string {
  const { possibleRevision: to, storedRevision, problem } = finished;
  if (finished.isUnconfirmed) {
    const doubt = `this node cannot confirm that the backup has its writes, up to revision ${to}`;
    return `${doubt}. They are still in its data. ${problem}`;
  }
  const from = (storedRevision ?? known) + 1;
  if (from > to)
    return `the backup had all writes up to revision ${to}, but cannot be checked now. ${problem}`;
  const range = from === to ? `revision ${to}` : `revisions ${from} to ${to}`;
  const which = from === 1 ? `the last writes, up to revision ${to}` : range;
  const cause =
    problem ??
    'etcd was killed before its database had them. They may never have been acknowledged.';
  return `this node did not back up ${which}. They are still in its data. ${cause}`;
}
