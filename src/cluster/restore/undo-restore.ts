import { words } from '../../../machines/advice/wording.ts';
import type { Identity } from '../../../machines/facts.ts';
import { identityAfterUndo } from '../../../machines/lifecycle/rollback.ts';
import { restoredTerm } from '../../adapters/etcd/data-dir/wal-end.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { DiskHost } from '../disk/host.ts';
import type { RestoreHost } from './host.ts';

/**
 * Undoes a restore that too few other nodes followed. This node gets its previous data back, or no
 * data if every node had lost it. Returns the matching identity.
 */
export async function takeDataBack(host: RestoreHost & DiskHost): Promise<Identity> {
  const identity = await host.readIdentity();
  if (identity === null) throw new Error('cannot reverse a restore on a node without an identity');
  if (identity.plan?.plan.snapshot?.replaces === undefined) {
    await moveRestoredDataAside(host);
    return identity;
  }
  // If the restored data is still staged, it never replaced the previous data.
  const isStaged = await host.hasStaged(identity.plan.plan);
  const owner = (isStaged ? await host.readOwner() : null) ?? (await host.takeDataBack());
  const previousIdentity = identityAfterUndo(identity, owner);
  await host.writeIdentity(previousIdentity);
  return previousIdentity;
}

/**
 * S2: moves the restored data aside. It never had a leader, so it holds nothing but its snapshot.
 */
async function moveRestoredDataAside(host: RestoreHost & DiskHost): Promise<void> {
  const { data } = await host.inspectData();
  if (data.kind === 'none') return;
  if (data.kind !== 'readable' || (data.logEnd?.term ?? Number.POSITIVE_INFINITY) > restoredTerm) {
    throw new E2dError(
      'Cannot reverse the restore on this node: the restored cluster may have accepted writes.',
      {
        code: 'E2D_RESTORE_FAILED',
        remedy: words`If no other data is left, ${{ action: 'stop', withEtcd: true }}, move "member" out of the data directory, and ${{ action: 'start-again' }}. The nodes then restore the snapshot again.`,
      },
    );
  }
  await host.moveDataAside('unfollowed');
}
