import type { StoredRevision } from '../../../../machines/backup/change-log-segments.ts';
import type { RestorePlan } from '../../../../machines/backup/planner/types.ts';
import type { BackupReader } from '../../../cluster/backup/listing/backup-reader.ts';
import { digestCheckFor } from '../../../cluster/restore/digest-check.ts';
import { KeyHistory } from '../etcd/key-history.ts';
import type { Keyspace } from '../etcd/keyspace.ts';
import { applyChanges } from './apply-changes.ts';
import { digestsOf } from './simulated-scan.ts';

/** Replays a plan's changes on its snapshot, and verifies the keys like a real restore (S35). */
export async function replayPlan(
  plan: RestorePlan,
  base: Keyspace,
  backup: BackupReader,
): Promise<Keyspace> {
  const changes: StoredRevision[] = [];
  for await (const change of backup.changes(plan.ranges)) changes.push(change);
  const built = applyChanges(base, changes);
  const keysAt = (last: number) =>
    last === built.revision
      ? built
      : applyChanges(
          base,
          changes.filter(({ revision }) => revision <= last),
        );
  const check = await digestCheckFor(plan, backup, base.revision);
  await check?.compare(async (first) => ({ first, at: (revision) => digestOf(keysAt(revision)) }));
  return built;
}

function digestOf({ keys, revision }: Keyspace): string | null {
  const history = new KeyHistory();
  history.restore(keys, revision);
  return digestsOf(history.keptAt(revision), revision).at(revision);
}
