import { NEVER, Observable } from 'rxjs';
import type { SourceReading } from '../../../machines/backup-only/facts.ts';
import type { NodeEvent } from '../../../machines/node/events.ts';
import type { Clock } from '../../base/clock/clock.ts';
import type { SnapshotManager } from '../backup/host.ts';
import { changeEvents$ } from '../backup/observers.ts';
import type { Actors } from '../shared/effects.ts';
import type { BackupSource } from './backup-source.ts';

/** The effects and observers of `e2d backup`. None of them can change etcd. */
export function backupOnlyActors(
  source: BackupSource,
  backup: SnapshotManager,
  clock: Clock,
): Actors {
  return {
    effects: {
      connectSource: (_, signal) => source.connect(signal),
      finishSource: (_, signal) => source.finish(signal).then(() => null),
      takeSnapshot: (request, signal) => source.take(request, signal),
      storeChanges: (_, signal) => backup.storeChanges(signal, { areLast: false }),
      recordAlive: async ({ records }, signal) => {
        if (source.current === null) throw new Error('e2d has not connected to etcd yet');
        await source.current.check?.confirmed(signal);
        await source.current.endpoint.linearizableRead({ signal });
        await backup.recordAlive(records, signal);
        return null;
      },
      thinStore: ({ lineage }, signal) => backup.prune(lineage, signal),
      readProofs: ({ lineage }, signal) => backup.restoreTestStatus(lineage, signal),
      proveSnapshot: ({ snapshotId }, signal) => backup.runRestoreTest(snapshotId, signal),
    },
    observers: {
      observeSource: () => sourceEvents$(source, backup),
      followChanges: ({ snapshotId }) => {
        const { current } = source;
        const followed$ = current ? backup.followChanges(snapshotId, current.endpoint) : NEVER;
        return changeEvents$(followed$, clock);
      },
    },
  };
}

function sourceEvents$(source: BackupSource, backup: SnapshotManager): Observable<NodeEvent> {
  return new Observable((subscriber) => {
    const stop = new AbortController();
    const onReading = (reading: SourceReading) => {
      const aliveRecordsDue = backup.aliveRecordsDue();
      const missingSnapshotId = backup.missingSnapshotId();
      const probe = {
        ...reading.probe,
        ...(aliveRecordsDue && { aliveRecordsDue }),
        ...(missingSnapshotId && { missingSnapshotId }),
        ...(backup.restoreTestIsLate() && ({ restoreTestIsLate: true } as const)),
      };
      subscriber.next({ type: 'source.probed', reading: { ...reading, probe } });
    };
    source.watch(onReading, stop.signal).then(
      (error) => subscriber.next({ type: 'source.lost', error }),
      (error) => subscriber.error(error),
    );
    return () => stop.abort();
  });
}
