import type { NodeContext } from '../context.ts';
import { takeoverOf, unreachableSinceKey } from '../lifecycle/clean-shutdown.ts';
import { because, type EffectInput } from '../runtime/effect-input.ts';
import type { ShutdownCheck } from '../shutdown/facts.ts';
import type { SupervisorContext, SupervisorUpdate } from './context.ts';
import { formerMembersIn } from './identities.ts';
import type { Prepared } from './prepared.ts';

/** Returns the members that the decision says a restore is waiting for, or null. */
function membersMissed({ decision }: Pick<NodeContext, 'decision'>): string | null {
  const missed = decision?.facts['membersMissed'];
  return typeof missed === 'string' ? missed : null;
}

/** Returns the cloud ids of those members' machines, or an empty list if any is unknown. */
export function machinesMissed({ decision }: Pick<NodeContext, 'decision'>): readonly string[] {
  const missed = decision?.facts['machinesMissed'];
  return typeof missed === 'string' ? missed.split(' ') : [];
}

export function missingMembersCanBePresumedLost(context: SupervisorContext): boolean {
  const isPossible = presumptionIsAllowed(context) || machinesMissed(context).length > 0;
  return membersMissed(context) !== null && isPossible;
}

/** The operator has configured a time after which missing members are presumed lost. */
export function presumptionIsAllowed({ settings }: SupervisorContext): boolean {
  return (settings.snapshots?.presumeLostAfterMs ?? null) !== null;
}

/** Different members are missing now, or a newer snapshot shows that the missing ones are alive. */
export function missingMembersChanged(context: SupervisorContext): boolean {
  const index = context.storeOrigin?.raftIndex ?? null;
  return membersMissed(context) !== context.membersMissed || index !== context.indexWhenMissed;
}

export function recordMissingMembers(context: SupervisorContext): SupervisorUpdate {
  return {
    membersMissed: membersMissed(context),
    indexWhenMissed: context.storeOrigin?.raftIndex ?? null,
  };
}

export function presumeMembersLost({ membersMissed: missed }: SupervisorContext): SupervisorUpdate {
  return { membersPresumedLost: missed };
}

export function shutdownIsRecorded({ decision }: SupervisorContext): boolean {
  return decision?.kind === 'wait' && decision.facts['shutdown'] !== undefined;
}

export function shutdownIsNoLongerRecorded(context: SupervisorContext): boolean {
  return !shutdownIsRecorded(context);
}

export function awaitUnreachableRequest(context: SupervisorContext): EffectInput<'awaitSilence'> {
  return {
    members: formerMembersIn(context).formerMembers ?? [],
    forMs: context.settings.policy.healthCheckTimeoutMs,
    ...because('S29', 'the old members may only be restarting'),
  };
}

/** Presumes the old members lost, because they stayed unreachable after a clean shutdown (S29). */
export function recordSilence({
  membersMissed: missed,
  storeOrigin,
}: SupervisorContext): SupervisorUpdate {
  return {
    membersPresumedLost: unreachableSinceKey(missed ?? '', storeOrigin?.shutdown?.number ?? 0),
  };
}

export function shutdownCheckIsPending(_: SupervisorContext, { shutdownCheck }: Prepared): boolean {
  return shutdownCheck?.kind === 'pending';
}

export function recordShutdownCheck(
  _: SupervisorContext,
  shutdownCheck: ShutdownCheck,
): SupervisorUpdate {
  return { shutdownCheck };
}

export function clusterWasTakenOver(context: SupervisorContext): boolean {
  return takeoverOf(context) !== null;
}
