import type { RestorePlan } from '../../../../machines/backup/planner/types.ts';
import { revisionBumpFor } from '../../../../machines/backup/revision-bump.ts';
import { isE2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import { revisionJump } from '../../../../machines/backup/stored-lineage.ts';
import { largest } from '../../../../machines/plain-data.ts';
import { votersOf } from '../../../../machines/quorum.ts';
import type { OldCluster } from '../../../../machines/unmanaged-restore/answers.ts';
import type { PointCluster } from '../../../../machines/unmanaged-restore/members.ts';
import { readDatabaseMembers } from '../../../adapters/etcd/data-dir/database-members.ts';
import { runWithPlan } from '../../../cluster/backup/change-log/follow-plan.ts';
import { nameOfPlan } from '../../../cluster/backup/change-log/point-names.ts';
import { restoreTargetFor } from '../../../cluster/backup/listing/restorable-points.ts';
import {
  laterChangesWarnings,
  newestListedRevision,
} from '../../../cluster/recovery/restore-point.ts';
import { describeVerification } from '../../../cluster/restore/describe-verification.ts';
import { needsFlag } from '../../../cluster/unmanaged-restore/find-member.ts';
import { type PointKeys, readPointKeys } from '../../../cluster/unmanaged-restore/local-cluster.ts';
import type { Invocation } from '../../command.ts';
import { byteProgress } from '../../output/byte-progress.ts';
import { commandFlag } from '../../own-flags.ts';
import { chosenLineage, readBackup } from '../../snapshot/backup-history.ts';
import { type BuildRequest, buildExport } from '../../snapshot/build-export.ts';
import { describePlan, withCommands } from '../../snapshot/get.ts';
import { printWarnings, type StoreSession } from '../../snapshot/session.ts';
import { requestOf } from '../restore-point.ts';
import { givenFlag } from './request.ts';

/** A restore point, exported as a verified database with a bumped revision. */
export interface ExportedPoint extends PointCluster {
  readonly entry: RestorePlan['entry'];
  /** A name that means this state, whatever is stored later. */
  readonly name: string;
  /** A value for `--lineage`. The backups of other tools have none, so it is then the ID. */
  readonly lineage: string;
  readonly description: string;
  readonly verification: string;
  readonly keys: PointKeys;
  readonly sizeBytes: number;
  readonly finalRevision: number;
  /** The highest revision in the backup store or in this machine's data. */
  readonly highestRevision: number;
  /** The last revision that the backup store has of the point's lineage. */
  readonly backedUpRevision: number;
  /** The cluster as the newest snapshot of the lineage has it. */
  readonly lastKnown: readonly OldCluster[];
  readonly storeUrl: string;
  /** All snapshots that e2d has written to the backup store. */
  readonly records: readonly SnapshotRecord[];
}

/** Exports the requested point to the file `to`, as `e2d snapshot get` does. */
export async function exportPoint(
  { to, localRevision }: { readonly to: string; readonly localRevision: number },
  invocation: Invocation,
  session: StoreSession,
): Promise<ExportedPoint> {
  const { snapshots, signal } = session;
  const backup = await readBackup(session, invocation);
  const lineage = await chosenLineage(invocation, session, backup);
  const query = {
    request: requestOf(invocation, backup),
    seeker: restoreTargetFor(lineage, backup),
  };
  const progress = byteProgress(invocation.terminal);
  const build = async (plan: RestorePlan): Promise<ExportedPoint> => {
    const { entry } = plan;
    const record = isE2dEntry(entry) ? entry.record : null;
    const isById = query.request.kind === 'snapshot' || query.request.from !== undefined;
    // Otherwise the lineage selects a cluster, and the point can be in one of its earlier lineages.
    if (isById && record && givenFlag('lineage', invocation) && record.lineage !== lineage) {
      throw needsFlag(
        `${nameOfPlan(plan)} is of lineage ${record.lineage}, but --lineage names ${lineage}.`,
        'Check that this is the right restore point. Then correct --lineage, or leave it out.',
      );
    }
    printWarnings([...plan.warnings, ...(await laterChangesWarnings(plan, backup))], invocation);
    const revisions = { revision: 0, highestRevision: 0, finalRevision: 0 };
    // S5: the member may be ahead of the backup store, by a whole earlier restore.
    const bump: BuildRequest['bump'] = (point, stored) => {
      const { highestStoredRevision } = revisionBumpFor(point, revisionJump, stored);
      const highestRevision = Math.max(highestStoredRevision, localRevision);
      const given = commandFlag('final-revision', invocation) as number | undefined;
      const finalRevision = given ?? highestRevision + revisionJump;
      if (finalRevision <= point.revision) {
        throw needsFlag(
          `--final-revision ${finalRevision} is not above the restored revision ${point.revision}.`,
          'Run the command that the first member printed, or leave the flag out.',
        );
      }
      Object.assign(revisions, { revision: point.revision, highestRevision, finalRevision });
      return { revision: finalRevision, highestStoredRevision };
    };
    const { sizeBytes, verifiedRevision } = await buildExport(plan, {
      ...{ to, signal, snapshots, backup, invocation, bump },
      // The backups of other tools have their members only in the database.
      clearsMembers: isE2dEntry(entry),
      onProgress: (doneBytes) =>
        progress.show({ what: 'Fetching', doneBytes, totalBytes: entry.storedBytes }),
      onReplay: progress.showReplay,
      onDefragment: (doneBytes, totalBytes) =>
        progress.show({ what: 'Defragmenting', doneBytes, totalBytes }),
    });
    const records = backup.listing.entries.filter(isE2dEntry).map((one) => one.record);
    const sameLineage = records
      .filter((one) => one.lineage === record?.lineage)
      .sort((a, b) => a.takenAt.localeCompare(b.takenAt));
    return {
      ...(record ? clusterOf(record) : { clusterId: null, voters: await readDatabaseMembers(to) }),
      ...revisions,
      entry,
      name: nameOfPlan(plan),
      lineage: record?.lineage ?? entry.id,
      description: await describePlan(plan, backup),
      verification: describeVerification(verifiedRevision, plan.revision),
      keys: await readPointKeys(to, signal),
      sizeBytes,
      lastKnown: sameLineage.slice(-1).map(clusterOf),
      records,
      backedUpRevision: largest(
        [revisions.revision, ...sameLineage.map(({ revision }) => revision)],
        newestListedRevision(record?.lineage ?? '', backup),
      ),
      storeUrl: snapshots.config.url,
    };
  };
  return runWithPlan(backup, query, build)
    .catch((error: unknown) => {
      // An offered point may be of another lineage.
      throw withCommands(error, invocation, ['lineage']);
    })
    .finally(() => progress.end());
}

/** A member that never started has no name. */
function clusterOf({ clusterId, external, members }: SnapshotRecord): OldCluster {
  const voters = votersOf(members).filter(({ name }) => name !== '');
  return { clusterId: clusterId ?? external?.clusterId ?? null, voters };
}
