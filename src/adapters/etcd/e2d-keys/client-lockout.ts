import type { Alarm, CallOptions, EtcdEndpoint } from '../client/endpoint.ts';
import { isEtcdAuthError, toEtcdError } from '../client/etcd-error.ts';

/**
 * While the `corrupt` alarm is raised, all members reject writes from the same log entry onward.
 * e2d raises it for a nonexistent member to lock clients out. After that, every acknowledged write
 * can be read.
 */
const lockoutAlarm: Alarm = { memberId: 'e2dc105ed', kind: 'corrupt' };

/** Returns the kind of an alarm, or `shut-out` if e2d raised it to lock clients out. */
export function alarmKindOf({ memberId, kind }: Alarm): string {
  return kind === lockoutAlarm.kind && memberId === lockoutAlarm.memberId ? 'shut-out' : kind;
}

export function lockClientsOut(endpoint: EtcdEndpoint, options?: CallOptions): Promise<void> {
  return endpoint.raise(lockoutAlarm, options);
}

export function readmitClients(endpoint: EtcdEndpoint, options?: CallOptions): Promise<void> {
  return endpoint.disarm(lockoutAlarm, options);
}

/**
 * Returns why clients must not be locked out now for a copy of all keys, as a clause. Null if there
 * is no blocker.
 */
export async function blockerToCopy(
  endpoint: Pick<EtcdEndpoint, 'status' | 'usersMark'>,
  options?: CallOptions,
): Promise<string | null> {
  const fingerprint = await endpoint.usersMark(options).catch((error: unknown) => {
    if (isEtcdAuthError(toEtcdError(error))) return authEnabledSuffix;
    throw error;
  });
  if (fingerprint?.endsWith(authEnabledSuffix)) {
    return (
      'etcd authentication is enabled, and user passwords cannot be copied: run ' +
      '"e2d etcd auth disable" first'
    );
  }
  const { alarms } = await endpoint.status(options);
  // Freeing space disarms alarms, and etcd 3.5 then forgets that other alarms are still raised.
  return alarms.some(({ kind }) => kind === 'nospace')
    ? 'the database is full: free up space in it first'
    : null;
}

/** The suffix of the fingerprint from `usersMark` when auth is enabled. */
const authEnabledSuffix = ' on';
