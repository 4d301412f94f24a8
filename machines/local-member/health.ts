import { loadingMs } from '../database-time.ts';
import type { MembersObservation } from '../facts.ts';
import { otherEndpoints } from '../membership/change-inputs.ts';
import { isUndecided } from '../membership/compare-data-hashes.ts';
import { committedIndex } from '../quorum.ts';
import { because, type EffectInput } from '../runtime/effect-input.ts';
import type { MemberContext, MemberUpdate } from './context.ts';
import { recordFallbackServed } from './fallback.ts';
import { logFor } from './local-raft-log.ts';
import { etcdServes, isAdmittedLearner, ownStatus } from './status.ts';

/** Any answer counts, because an etcd that rejects a request is alive too. */
export function etcdAnswers({ probe }: MemberContext): boolean {
  if (probe === null) return false;
  return 'memberId' in probe.status || !['deadline', 'unavailable'].includes(probe.status.code);
}

export function etcdIsUnresponsive(context: MemberContext): boolean {
  return !etcdAnswers(context);
}

export function etcdIsNotProbed({ probe }: MemberContext): boolean {
  return probe === null;
}

export function etcdFails(context: MemberContext): boolean {
  return context.probe !== null && !etcdServes(context);
}

/**
 * Most members have different data, and etcd did not compare its data when it started (S2). Or this
 * is a learner, and it has copied damaged data (S38).
 */
export function ownDataDiffers({ probe, identity }: MemberContext): boolean {
  const { dataVerdict, copyCheck, alarms = [] } = probe ?? {};
  if (copyCheck === 'damaged') return true;
  const isListed = dataVerdict?.kind === 'differing' && dataVerdict.names.includes(identity.name);
  return isListed && !isUndecided(dataVerdict) && !alarms.includes('corrupt');
}

/**
 * The learner's log caught up long ago, but etcd has not opened its client port. A new member
 * announces itself before it serves. If a snapshot arrives at that moment, the announcement is lost
 * and etcd waits seven seconds to retry. After a restart, it announces itself at once.
 */
export function learnerIsStuck(
  { muteSinceMs, settings, wasRoused, observation }: MemberContext,
  atMs: number,
): boolean {
  if (wasRoused || muteSinceMs === null) return false;
  const sizes = Object.values(observation?.statuses ?? {}).map(({ dbSizeBytes }) => dbSizeBytes);
  // etcd receives its log well before it has applied it.
  const applyingMs = loadingMs(Math.max(0, ...sizes));
  return atMs - muteSinceMs >= settings.muteGraceMs + applyingMs;
}

/** Much longer than an election, and shorter than an operator needs to start a recovery. */
const strandedLearnerMs = 15_000;

/**
 * Tells whether this learner would block a recovery while no reachable voter has a leader (S24,
 * S28). A learner holds no elections, so it keeps naming a lost leader and reporting quorum. If its
 * etcd does not answer, the end of its log is unknown until the disk is read. A restart fixes both.
 */
export function learnerBlocksRecovery(
  context: MemberContext,
  statuses: MembersObservation['statuses'],
): boolean {
  if (committedIndex(statuses) !== undefined) return false;
  const own = ownStatus(context);
  if (own !== null) return own.learner && own.leaderId !== null;
  const member = context.observation?.members.find(({ id }) => id === context.identity.memberId);
  return (member?.learner ?? isAdmittedLearner(context)) && logFor(context).log === undefined;
}

export function learnerIsStranded(
  context: MemberContext,
  { atMs, statuses }: Pick<MembersObservation, 'statuses'> & { readonly atMs: number },
): boolean {
  const isOverdue = atMs - (context.strandedSinceMs ?? atMs) >= strandedLearnerMs;
  return isOverdue && learnerBlocksRecovery(context, statuses);
}

/** Requests the stop of an etcd that runs but does not serve. */
export function unresponsiveStopRequest(context: MemberContext): EffectInput<'stopEtcd'> {
  return {
    graceMs: 1_000,
    ...(context.wasRoused
      ? because('S13', 'this learner has caught up, but its etcd has not opened the client port')
      : because('S27', 'etcd does not serve with the new binary or settings, so it falls back')),
  };
}

export function recordLearnerRestart(_: MemberContext): MemberUpdate {
  return { wasRoused: true, muteSinceMs: null, probe: null };
}

/** A node that is admitted again may restart an unresponsive learner again. */
export function allowLearnerRestart(): MemberUpdate {
  return { wasRoused: false };
}

/**
 * The jitter keeps two hung members from being killed together. An etcd that has never served gets
 * more time, because it may have a lot of data to read.
 */
export function hangTimeoutMs({ settings, hasServed }: MemberContext): number {
  const baseTimeoutMs = Math.min(settings.policy.healthCheckTimeoutMs, 60_000);
  return baseTimeoutMs * (hasServed ? 1 : 5) * (0.75 + settings.jitter / 2);
}

export function hungRequest(context: MemberContext): EffectInput<'endHungEtcd'> {
  return {
    // An adopted etcd may have served under the previous e2d process.
    hasServed: context.hasServed || context.adoptedPid !== null,
    endpoints: otherEndpoints(context),
    clusterId: context.identity.clusterId,
    ...because('S14', 'etcd does not answer status requests, and may be hung'),
  };
}

export function recordServed(context: MemberContext): MemberUpdate {
  return { hasServed: true, hangExcuse: null, ...recordFallbackServed(context) };
}

export function recordHangCheck(_: MemberContext, hangExcuse: string | null): MemberUpdate {
  return { hangExcuse };
}
