import { dirname } from 'node:path';
import { runWithPlan } from '../../cluster/backup/change-log/follow-plan.ts';
import {
  nameOfPlan,
  nameOfPoint,
  parseRestoreRequest,
} from '../../cluster/backup/change-log/point-names.ts';
import { restoreTargetFor } from '../../cluster/backup/listing/restorable-points.ts';
import {
  contentBytesOf,
  replaySpaceBytes,
  requireSpaceForFile,
} from '../../cluster/backup/snapshots/disk-space.ts';
import { withTemporaryFile } from '../../cluster/backup/temporary-file.ts';
import { fetchPlan } from '../../cluster/restore/fetch-plan.ts';
import { chosenLineage, readBackup } from '../snapshot/backup-history.ts';
import { etcdMinorOf, locateEtcdFor } from '../snapshot/locate-etcd.ts';
import { toPointInTime } from '../snapshot/point-in-time.ts';
import { pointInTime } from '../snapshot/point-in-time-flags.ts';
import { printWarnings, withStore } from '../snapshot/session.ts';
import type { ReadDatabase, SourceContext } from './source.ts';

/** Reads a snapshot in the backup store, or rebuilds a point after one as a restore does (S26). */
export function readBackupPoint<T>(
  name: string,
  { invocation, session, progress }: SourceContext,
  read: ReadDatabase<T>,
): Promise<T> {
  return withStore(session, invocation, async (opened) => {
    const { snapshots, signal } = opened;
    const backup = await readBackup(opened, invocation);
    const point = pointInTime.parse(name);
    const query = {
      request: point ? toPointInTime(point) : parseRestoreRequest(name, backup.listing.entries),
      seeker: restoreTargetFor(await chosenLineage(invocation, session, backup), backup),
      isReadOnly: true,
      optionFor: nameOfPoint,
    };
    const [outcome] = await runWithPlan(backup, query, (plan) =>
      withTemporaryFile(async (path) => {
        const { entry, ranges } = plan;
        const bytes = contentBytesOf(entry);
        await requireSpaceForFile(path, ranges.length > 0 ? replaySpaceBytes(bytes) : bytes);
        let isRebuilt = false;
        const { warnings } = await fetchPlan(plan, {
          ...{ to: path, workDir: dirname(path), isScratch: true, snapshots, backup, signal },
          skipsVerification: true,
          binaries: () => locateEtcdFor(invocation, signal, etcdMinorOf(entry)),
          onProgress: (doneBytes) =>
            progress.show({ what: 'Fetching', doneBytes, totalBytes: entry.storedBytes }),
          onReplay: (replayed) => {
            isRebuilt = true;
            progress.showReplay(replayed);
          },
        });
        progress.end();
        printWarnings([...plan.warnings, ...warnings], invocation);
        const source = { kind: 'backup', name: nameOfPlan(plan), isRebuilt } as const;
        const file = { path, isVerified: true, backedUpRevision: plan.revision };
        // `runWithPlan` would take a failed analysis as proof that a restore fails too.
        return Promise.allSettled([read(source, file)]);
      }),
    );
    if (outcome.status === 'rejected') throw outcome.reason;
    return outcome.value;
  });
}
