import type { EtcdSettings } from '../../../machines/desired-state.ts';
import { learnersOf } from '../../../machines/quorum.ts';
import {
  writeSettingsReached,
  writeSizeReached,
} from '../../adapters/etcd/e2d-keys/cluster-requests.ts';
import {
  attemptRecoverableLock,
  type LockedWork,
  type MembershipDeps,
  stepOptionsOf,
} from './locked-work.ts';
import { releaseLock } from './membership-lock.ts';

type Deps = Pick<MembershipDeps, 'endpoint' | 'nodeName' | 'processes'>;

/**
 * Records that the cluster has reached the desired size, if it has. It takes the lock, because a
 * member that is just being added or removed would leave the size permanently wrong.
 */
export async function concludeSize(
  deps: Deps,
  { size, at }: { readonly size: number; readonly at: Date },
  signal: AbortSignal,
): Promise<void> {
  const { endpoint } = deps;
  await withLockIfFree(deps, signal, async (callOptions) => {
    const { members } = await endpoint.memberList(callOptions);
    if (members.length !== size || learnersOf(members).length > 0) return;
    await writeSizeReached(endpoint, { size, at }, callOptions);
  });
}

/**
 * Records that every member runs with these settings. A member that is just restarting may be doing
 * so for an earlier request.
 */
export async function concludeSettings(
  deps: Deps,
  reached: { readonly settings: EtcdSettings; readonly at: Date },
  signal: AbortSignal,
): Promise<void> {
  await withLockIfFree(deps, signal, (callOptions) =>
    writeSettingsReached(deps.endpoint, reached, callOptions),
  );
}

/** Runs `work` under the membership lock. Does nothing if another node holds the lock. */
async function withLockIfFree(
  deps: Deps,
  signal: AbortSignal,
  work: (callOptions: LockedWork['bounds']) => Promise<unknown>,
): Promise<void> {
  const callOptions = stepOptionsOf({ signal });
  const attempt = await attemptRecoverableLock('complete a request', deps, callOptions);
  if (attempt.kind === 'busy') return;
  try {
    await work(callOptions);
  } finally {
    await releaseLock(deps.endpoint, attempt.lock);
  }
}
