import { clusterView } from '../../context.ts';
import { memberOfData } from '../../lifecycle/local-disk.ts';
import { changeRequest, clusterToJoin } from '../../membership/change-inputs.ts';
import { noFailedChanges, recordChange, refusalRetryMs } from '../../membership/change-results.ts';
import type { ChangeOutcome } from '../../membership/effects.ts';
import { spareInFreeZone } from '../../membership/zones.ts';
import { message } from '../../messages.ts';
import { memberAt } from '../../quorum.ts';
import { backoffMs } from '../../runtime/backoff.ts';
import { type ContextOf, defineContext, type UpdateOf } from '../../runtime/chart-context.ts';
import { because, type EffectInput, reasonFromDecision } from '../../runtime/effect-input.ts';

/** Each of the three paths that request a membership change has a context of this shape. */
export const admissionContext = defineContext({
  publishes: {},
  privateFields: { ...noFailedChanges, lastOutcome: null as ChangeOutcome | null },
  reads: [...clusterView, 'data', 'decision', 'lastChange', 'pid', 'adoptedPid'],
});

type AdmissionContext = ContextOf<typeof admissionContext>;
type AdmissionUpdate = UpdateOf<typeof admissionContext>;

/** No other node that wants to join would spread the members better across zones. */
export function noSpareIsBetterPlaced({ answer, peers, settings }: AdmissionContext): boolean {
  const members = answer.kind === 'answers' ? answer.members : [];
  return spareInFreeZone({ zone: settings.zone, members, peers }) === undefined;
}

/** One snapshot covers all attempts at a change, even if they move from one path to another. */
export function changeNeedsSnapshot({ settings, lastChange }: AdmissionContext): boolean {
  return settings.snapshots !== null && (lastChange === null || lastChange.kind === 'done');
}

/**
 * The cluster has decided on the member's address. A refusal does not count if this node's etcd is
 * already running, because the leader may have heard from that very etcd.
 */
export function addressIsDecided(
  { adoptedPid }: AdmissionContext,
  outcome: ChangeOutcome,
): boolean {
  if (outcome.kind !== 'refused') return outcome.kind === 'done';
  return outcome.refusal.rule === 'S22' && adoptedPid === null;
}

export function learnerRequest(context: AdmissionContext): EffectInput<'addLearner'> {
  return {
    ...changeRequest(context),
    clusterId: clusterToJoin(context),
    peerUrl: context.settings.peerUrl,
    ...reasonFromDecision(context),
  };
}

export function replacementRequest(context: AdmissionContext): EffectInput<'replaceMember'> {
  const { answer, settings } = context;
  const members = answer.kind === 'answers' ? answer.members : [];
  const ownMember = memberAt(members, settings.peerUrl);
  return { ...learnerRequest(context), memberId: ownMember?.id ?? '' };
}

/**
 * Asks the other members to update this member's peer URL, because its own etcd is down or cannot
 * reach them.
 */
export function addressRequest(context: AdmissionContext): EffectInput<'changeMembership'> {
  const memberId = memberOfData(context) ?? '';
  const { peerUrl } = context.settings;
  return {
    ...changeRequest(context),
    change: { kind: 'move', memberId, peerUrl, isUnheard: true },
    ...because('S22', `the cluster does not list member ${memberId} at its new address ${peerUrl}`),
  };
}

/**
 * Records the cluster's answer: either the member is now listed at this node, or it is running
 * elsewhere.
 */
export function addressIdentityRequest(context: AdmissionContext): EffectInput<'writeIdentity'> {
  const { identity, lastOutcome } = context;
  const { movedFrom: _, mayBeCopy: __, ...rest } = identity;
  return lastOutcome?.kind === 'refused'
    ? {
        identity: { ...identity, mayBeCopy: true },
        ...because('S22', lastOutcome.refusal.sentence),
      }
    : {
        identity: rest,
        ...because('S22', `the cluster now lists this member at ${rest.peerUrl}`),
      };
}

export function recordOutcome(context: AdmissionContext, outcome: ChangeOutcome): AdmissionUpdate {
  return { ...recordChange(context, outcome), lastOutcome: outcome };
}

export function recordAdmission(
  context: AdmissionContext,
  outcome: ChangeOutcome,
): AdmissionUpdate {
  const update = recordOutcome(context, outcome);
  if (outcome.kind !== 'done') return update;
  return { ...update, send: [...(update.send ?? []), message('member.admitted', outcome)] };
}

export function forgetFailures(): AdmissionUpdate {
  return noFailedChanges;
}

/**
 * Doubles with every failure, because each attempt costs the cluster a lock and a lease. etcd also
 * refuses a join for five seconds after another one, and then the retry must stay short.
 */
export function changeRetryMs(context: AdmissionContext): number {
  const { failedChanges, lastOutcome } = context;
  const isTooSoon =
    lastOutcome?.kind === 'failed' && lastOutcome.fault.code === 'unhealthy-cluster';
  return backoffMs(failedChanges, [250, isTooSoon ? 500 : 3_000], context);
}

/** An etcd with superseded data may still be running, and is adopted again between attempts. */
export function admissionRetryMs(context: AdmissionContext): number {
  const { decision } = context;
  const isSuperseded = decision?.kind === 'act' && decision.moveAside === 'superseded';
  return isSuperseded ? 10_000 : refusalRetryMs(context);
}
