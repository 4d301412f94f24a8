import type { ClusterId } from '../../../../machines/facts.ts';
import type { EtcdEndpoint } from './endpoint.ts';
import { toEtcdError } from './etcd-error.ts';
import { requireQuorumOf } from './require-quorum.ts';

/** This is short, so that one unresponsive member barely delays a command. */
const firstTimeoutMs = 2_000;
const retryTimeoutMs = 10_000;

/**
 * Returns the first member that has quorum. A timeout does not show that quorum is lost (S1), so
 * if there is none, the members that timed out get a second, longer attempt.
 * @throws AggregateError with each member's latest error.
 */
export async function findQuorum(
  clusterId: ClusterId | null,
  members: readonly EtcdEndpoint[],
  signal: AbortSignal,
): Promise<EtcdEndpoint> {
  const check = (member: EtcdEndpoint, timeoutMs: number) =>
    requireQuorumOf(clusterId, member, { signal, timeoutMs }).then(() => member);
  const errors: unknown[] = [];
  for (const member of members) {
    try {
      return await check(member, firstTimeoutMs);
    } catch (error) {
      errors.push(error);
    }
  }
  const timedOut = (index: number) => toEtcdError(errors[index]).code === 'deadline';
  const retry = (timeoutMs: number) =>
    Promise.any(
      members.map(async (member, index) => {
        if (!timedOut(index)) throw errors[index];
        return check(member, timeoutMs).catch((error: unknown) => {
          errors[index] = error;
          throw error;
        });
      }),
    );
  // A read that began before the leader was lost times out. Only a new one reports the loss.
  return retry(retryTimeoutMs)
    .catch(() => retry(firstTimeoutMs))
    .catch(() => {
      throw new AggregateError(errors, 'No member has confirmed quorum.');
    });
}
