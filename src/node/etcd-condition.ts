import type { EtcdEndpoint } from '../adapters/etcd/client/endpoint.ts';
import { ignoreAuthError } from '../adapters/etcd/client/etcd-error.ts';
import { clusterRecordKey } from '../adapters/etcd/e2d-keys/keys.ts';

/** Conditions of the local etcd. Each one implies the one before. */
export type EtcdCondition = 'answers' | 'has quorum' | 'leads';

const callOptions = { timeoutMs: 1_000 };

/**
 * Checks with a fresh call to the local etcd, because an observation from before this machine
 * stalled may be stale (S24). A linearizable read comes first, because an etcd that was stalled
 * still believes that it is the leader.
 */
export async function checkCondition(
  localEtcd: EtcdEndpoint,
  condition: EtcdCondition,
): Promise<boolean> {
  try {
    if (condition !== 'answers')
      await localEtcd.get(clusterRecordKey, callOptions).catch(ignoreAuthError);
    const { memberId, leaderId } = await localEtcd.status(callOptions);
    return condition !== 'leads' || leaderId === memberId;
  } catch {
    return false;
  }
}
