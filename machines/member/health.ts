import { otherEndpoints } from '../membership/change-inputs.ts';
import type { EffectInput } from '../runtime/effect-input.ts';
import { because } from '../runtime/effect-input.ts';
import type { MemberContext, MemberUpdate } from './context.ts';
import { recordFallbackServed } from './fallback.ts';
import { etcdServes } from './status.ts';

/** etcd answers, whatever it says: an etcd that refuses a request is alive too. */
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

/** S2: most members have other data than this one, and etcd did not compare it at its start. */
export function ownDataDiffers({ probe, identity }: MemberContext): boolean {
  const { dataVerdict, alarms = [] } = probe ?? {};
  const isNamed = dataVerdict?.kind === 'differing' && dataVerdict.names.includes(identity.name);
  return isNamed && dataVerdict.copies === undefined && !alarms.includes('corrupt');
}

/** etcd has its whole log well before it has applied it: by so much for each megabyte of data. */
const applyingMsPerMegabyte = 30;

/**
 * Our log has long caught up, but etcd does not open its client port. A new member announces itself
 * before it serves; if a snapshot comes in just then, the announcement is lost, and etcd waits
 * seven seconds before it tries again. Started anew, it announces itself at once.
 */
export function learnerIsStuck(
  { muteSinceMs, settings, wasRoused, observation }: MemberContext,
  atMs: number,
): boolean {
  if (wasRoused || muteSinceMs === null) return false;
  const sizes = Object.values(observation?.statuses ?? {}).map(({ dbSizeBytes }) => dbSizeBytes);
  const applyingMs = Math.floor(Math.max(0, ...sizes) / 1_000_000) * applyingMsPerMegabyte;
  return atMs - muteSinceMs >= settings.muteGraceMs + applyingMs;
}

/** Ends an etcd that runs without serving. */
export function unresponsiveStopRequest(context: MemberContext): EffectInput<'stopEtcd'> {
  return {
    graceMs: 1_000,
    ...(context.wasRoused
      ? because('S13', 'this learner has caught up, but its etcd does not open its port')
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
 * The jitter keeps apart two members that hang. An etcd that has never served gets more time: it
 * may have much to read.
 */
export function hangTimeoutMs({ settings, hasServed }: MemberContext): number {
  const patienceMs = Math.min(settings.policy.healthCheckTimeoutMs, 60_000);
  return patienceMs * (hasServed ? 1 : 5) * (0.75 + settings.jitter / 2);
}

export function hungRequest(context: MemberContext): EffectInput<'endHungEtcd'> {
  return {
    // An earlier e2d may have seen one serve that was adopted.
    hasServed: context.hasServed || context.adoptedPid !== null,
    endpoints: otherEndpoints(context),
    clusterId: context.identity.clusterId,
    ...because('S14', 'etcd does not even say how it is: does it hang?'),
  };
}

export function recordServed(context: MemberContext): MemberUpdate {
  return { hasServed: true, hangExcuse: null, ...recordFallbackServed(context) };
}

export function recordHangCheck(_: MemberContext, hangExcuse: string | null): MemberUpdate {
  return { hangExcuse };
}
