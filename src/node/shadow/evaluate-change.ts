import type { NodeEffects } from '../../../machines/effects.ts';
import type { ErrorInfo } from '../../../machines/facts.ts';
import type { MembershipChange, RaftProgressPair } from '../../../machines/membership/evidence.ts';
import { refuseChange } from '../../../machines/membership/refuse-change.ts';
import type { Refusal } from '../../../machines/rules.ts';
import { plainErrorOf } from '../../adapters/etcd/client/etcd-error.ts';
import { firstWithQuorum } from '../../adapters/etcd/client/require-quorum.ts';
import { observe, observeOptionsFor } from '../../cluster/membership/change-membership.ts';
import { leaderTimeoutMs, stepOptionsOf } from '../../cluster/membership/locked-work.ts';
import { type NodeResources, peersOf } from '../../cluster/shared/resources.ts';
import type { ReadOnlyHost } from '../host.ts';

/** A stand-in for the lock. An observing e2d takes no lock and has counted no changes. */
const unlocked = {
  leaseId: 'none',
  removedLastHour: [],
  replacements: [],
  unfinishedAdditions: [],
  size: null,
} as const;

export type Verdict =
  | { readonly kind: 'allowed' }
  | { readonly kind: 'refused'; readonly refusal: Refusal }
  | { readonly kind: 'failed'; readonly fault: ErrorInfo }
  /** The member is unresponsive, and only a new write would show whether it still replicates. */
  | { readonly kind: 'undecided' };

type Request = Pick<
  NodeEffects['changeMembership']['input'],
  'requiredSize' | 'policy' | 'endpoints' | 'clusterId'
>;

/**
 * Checks a change against the rules with fresh evidence, as e2d does before making one. An active
 * e2d first writes an entry to see who replicates it. An observing e2d must wait for other writers.
 */
export async function evaluateChange(
  change: MembershipChange,
  { requiredSize, policy, endpoints: urls, clusterId }: Request,
  {
    resources,
    signal,
  }: { readonly resources: NodeResources<ReadOnlyHost>; readonly signal: AbortSignal },
): Promise<Verdict> {
  const { endpoints, gossip, config, clock } = resources;
  const candidates = urls.map((url) => endpoints.at(url));
  try {
    const endpoint = await firstWithQuorum(clusterId, candidates, {
      signal,
      timeoutMs: leaderTimeoutMs,
    });
    const nodeName = gossip?.name ?? config.host;
    const peers = () => peersOf(resources);
    const deps = { endpoint, endpoints, peers, requiredSize, policy, nodeName, clock, signal };
    const changeContext = { deps, lock: unlocked, bounds: stepOptionsOf(deps) };
    const { evidence } = await observe(changeContext, observeOptionsFor(change));
    const refusal = refuseChange(change, evidence, policy);
    if (refusal === null) return { kind: 'allowed' };
    const { raft, statuses } = evidence;
    const simulated = raft && afterOneWrite(raft, Object.keys(statuses));
    const mayBeAllowed =
      simulated !== null && refuseChange(change, { ...evidence, raft: simulated }, policy) === null;
    return mayBeAllowed ? { kind: 'undecided' } : { kind: 'refused', refusal };
  } catch (problem) {
    return { kind: 'failed', fault: plainErrorOf(problem) };
  }
}

/**
 * Returns the raft progress as it would be if a write now reached all answering members. Null if
 * there was a real write between the two samples, which are then sufficient.
 */
export function afterOneWrite(
  { first, second }: RaftProgressPair,
  responding: readonly string[],
): RaftProgressPair | null {
  if (second.commit > first.commit) return null;
  const commit = second.commit + 1;
  const match = Object.entries(second.match).map(([id, index]) => [
    id,
    responding.includes(id) ? commit : index,
  ]);
  return { first: { ...first, commit }, second: { commit, match: Object.fromEntries(match) } };
}
