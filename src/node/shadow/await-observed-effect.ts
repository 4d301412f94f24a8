import type { Member, MemberId, MemberList } from '../../../machines/facts.ts';
import type { MembershipChange } from '../../../machines/membership/evidence.ts';
import { isListedAt } from '../../../machines/quorum.ts';
import { hasSameUrls } from '../../../machines/tls-migration/listing.ts';
import type { Timers } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';

const pollIntervalMs = 1_000;

/**
 * Waits until the result of an effect can be observed, whoever caused it, so that the chart can
 * continue. `check` returns the effect's output at that point, and undefined before.
 */
export async function awaitObservedEffect<Output>(
  check: (signal: AbortSignal) => Promise<Output | undefined>,
  {
    clock,
    signal,
    everyMs = pollIntervalMs,
  }: { readonly clock: Timers; readonly signal: AbortSignal; readonly everyMs?: number },
): Promise<Output> {
  for (;;) {
    const output = await check(signal);
    signal.throwIfAborted();
    if (output !== undefined) return output;
    await pause(everyMs, clock, signal);
  }
}

/** Returns `done` if the member list shows the change, and `obsolete` if it is no longer needed. */
export function changeStatusIn(
  change: MembershipChange,
  { members }: Pick<MemberList, 'members'>,
): 'done' | 'obsolete' | null {
  if (change.kind === 'addLearner') {
    return members.some((one) => isListedAt(one, change.peerUrl)) ? 'done' : null;
  }
  const member = members.find(({ id }) => id === change.memberId);
  if (change.kind === 'remove')
    return member === undefined ? 'done' : removalIsObsolete(change, member);
  if (member === undefined) return 'obsolete';
  const isDone = {
    promote: !member.learner,
    move: change.kind === 'move' && isListedAt(member, change.peerUrl),
    relist: change.kind === 'relist' && hasSameUrls(member.peerUrls, change.peerUrls),
  }[change.kind];
  return isDone ? 'done' : null;
}

function removalIsObsolete(
  { ground }: Extract<MembershipChange, { kind: 'remove' }>,
  { learner }: Member,
): 'obsolete' | null {
  return ground.kind === 'staleLearner' && !learner ? 'obsolete' : null;
}

/** Returns the member that the change removes for being unreachable, or null. */
export function unreachableMemberIn(change: MembershipChange): MemberId | null {
  return change.kind === 'remove' && change.ground.kind === 'gone' ? change.memberId : null;
}
