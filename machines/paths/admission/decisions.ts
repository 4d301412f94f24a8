import { clusterView } from '../../context.ts';
import { memberOfData } from '../../lifecycle/own-disk.ts';
import { changeRequest, clusterToJoin } from '../../membership/change-inputs.ts';
import { noFailedChanges, recordChange, refusalRetryMs } from '../../membership/change-results.ts';
import type { ChangeOutcome } from '../../membership/effects.ts';
import { spareInFreeZone } from '../../membership/zones.ts';
import { message } from '../../messages.ts';
import { memberAt } from '../../quorum.ts';
import { backoffMs } from '../../runtime/backoff.ts';
import { type ContextOf, defineContext, type UpdateOf } from '../../runtime/chart-context.ts';
import { because, type EffectInput, ofDecision } from '../../runtime/effect-input.ts';

/** The three paths that ask the cluster for a change each have a context of this shape. */
export const admissionContext = defineContext({
  publishes: {},
  keeps: { ...noFailedChanges, lastChange: null as ChangeOutcome | null },
  reads: [...clusterView, 'data', 'decision', 'pid', 'adoptedPid'],
});

export type AdmissionContext = ContextOf<typeof admissionContext>;
type AdmissionUpdate = UpdateOf<typeof admissionContext>;

/** No other node that seeks a seat would spread the members better over their zones. */
export function noSpareIsBetterPlaced({ answer, peers, settings }: AdmissionContext): boolean {
  const members = answer.kind === 'answers' ? answer.members : [];
  return spareInFreeZone({ zone: settings.zone, members, peers }) === undefined;
}

/** True once for each change, however often the change has to be tried again. */
export function changeNeedsSnapshot({ settings, failedChanges }: AdmissionContext): boolean {
  return settings.snapshots !== null && failedChanges === 0;
}

/**
 * The cluster has decided about the member's address. A refusal does not count if this node's etcd
 * runs already: that may be the etcd that the leader has just heard.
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
    ...ofDecision(context),
  };
}

export function replacementRequest(context: AdmissionContext): EffectInput<'replaceMember'> {
  const { answer, settings } = context;
  const members = answer.kind === 'answers' ? answer.members : [];
  const own = memberAt(members, settings.peerUrl);
  return { ...learnerRequest(context), memberId: own?.id ?? '' };
}

/** Asks the other members to list this one here: they do not hear its etcd, or it is not up. */
export function addressRequest(context: AdmissionContext): EffectInput<'changeMembership'> {
  const memberId = memberOfData(context) ?? '';
  const { peerUrl } = context.settings;
  return {
    ...changeRequest(context),
    change: { kind: 'move', memberId, peerUrl, isUnheard: true },
    ...because('S22', `the others look for member ${memberId} elsewhere than at ${peerUrl}`),
  };
}

/**
 * Records the cluster's answer about the data here: the member is now listed at this node, or it
 * lives elsewhere.
 */
export function addressPinRequest(context: AdmissionContext): EffectInput<'writeIdentity'> {
  const { identity, lastChange } = context;
  const { movedFrom: _, mayBeCopy: __, ...known } = identity;
  return lastChange?.kind === 'refused'
    ? { identity: { ...identity, mayBeCopy: true }, ...because('S22', lastChange.refusal.sentence) }
    : { identity: known, ...because('S22', `the cluster finds this member at ${known.peerUrl}`) };
}

export function recordOutcome(context: AdmissionContext, outcome: ChangeOutcome): AdmissionUpdate {
  return { ...recordChange(context, outcome), lastChange: outcome };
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
  const { failedChanges, lastChange } = context;
  const isTooSoon = lastChange?.kind === 'failed' && lastChange.fault.code === 'unhealthy-cluster';
  return backoffMs(failedChanges, [250, isTooSoon ? 500 : 3_000], context);
}

/** The etcd of superseded data may still run, and is adopted again between two attempts. */
export function admissionRetryMs(context: AdmissionContext): number {
  const { decision } = context;
  const isSuperseded = decision?.kind === 'act' && decision.moveAside === 'superseded';
  return isSuperseded ? 10_000 : refusalRetryMs(context);
}
