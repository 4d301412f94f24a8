import type { Identity } from '../../../machines/facts.ts';
import { backInLineage } from '../../../machines/lifecycle/going-back.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { restoredTerm } from '../../etcd/data-dir/wal-end.ts';
import type { Host } from '../../runtime/host.ts';

/**
 * Takes back a restore that too few others have followed: this node has what it had before, which
 * is nothing where all had lost their data. Returns the identity that goes with that.
 */
export async function takeDataBack(host: Host): Promise<Identity> {
  const identity = await host.readIdentity();
  if (identity === null) throw new Error('a node without an identity has left no cluster');
  if (identity.plan?.plan.snapshot?.replaces === undefined) {
    await leaveRestored(host);
    return identity;
  }
  // What is still staged has never taken the place of the data of before.
  const isStaged = await host.hasStaged(identity.plan.plan);
  const owner = (isStaged ? await host.readOwner() : null) ?? (await host.takeDataBack());
  const back = backInLineage(identity, owner);
  await host.writeIdentity(back);
  return back;
}

/** S2: moves aside what holds nothing beyond its snapshot, for it has never had a leader. */
async function leaveRestored(host: Host): Promise<void> {
  const { data } = await host.surveyData();
  if (data.kind === 'none') return;
  if (data.kind !== 'readable' || (data.logEnd?.term ?? Number.POSITIVE_INFINITY) > restoredTerm) {
    throw new E2dError('What was restored here may have taken writes, and stays in its place.', {
      code: 'E2D_RESTORE_FAILED',
      remedy:
        'If it is all that is left, stop e2d and its etcd here, move "member" out of the data dir, and start e2d again: the nodes then restore the snapshot anew.',
    });
  }
  await host.moveDataAside('unfollowed');
}
