import type { NodeEffects } from '../../../machines/effects.ts';
import { refusePaused } from '../../../machines/membership/refuse-paused.ts';
import { memberAt } from '../../../machines/quorum.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { requireQuorumOf } from '../../adapters/etcd/client/require-quorum.ts';
import { withClusterCheck } from '../../adapters/etcd/client/with-cluster-check.ts';
import type { ProcessActivity } from '../../adapters/etcd/process/etcd-process.ts';
import { pause } from '../../base/clock/pause.ts';
import { attemptLock, stepTimeoutMs } from '../membership/locked-work.ts';
import { releaseLock } from '../membership/membership-lock.ts';
import type { MemberResources } from './host.ts';

type Effect = NodeEffects['endHungEtcd'];

/**
 * The timeout of the last status request before etcd is killed. It is long, to allow for a slow
 * etcd.
 */
const finalProbeTimeoutMs = 5_000;
const graceMs = 5_000;
/**
 * The lifetime of the restart lock. By then etcd is probably serving again, and the next node can
 * restart.
 */
const lockSeconds = 30;

/**
 * Stops the local etcd if it still does not respond and its process appears hung. The exit counts
 * as a crash, so etcd is restarted. Returns the reason if it was left running, or null.
 */
export async function endHungEtcd(
  resources: MemberResources,
  request: Effect['input'],
  signal: AbortSignal,
): Promise<Effect['output']> {
  const { etcd, own: localEtcd, clock } = resources;
  if (etcd === null) return { spared: null };
  let finding = await diagnose(resources, request, signal);
  const nodesAhead = request.endpoints.filter((url) => url < localEtcd.url).length;
  if (finding.kind === 'unresponsive' && nodesAhead > 0) {
    await pause(nodesAhead * lockSeconds * 1_000, clock, signal);
    finding = await diagnose(resources, request, signal);
  }
  if (finding.kind === 'spared') return { spared: finding.because };
  if (signal.aborted) return { spared: null };
  await etcd.stop(
    finding.kind === 'halted'
      ? { graceMs: 0, hang: 'its process was suspended by a signal (SIGSTOP)' }
      : { graceMs, hang: 'its process was running, but did not respond on any port' },
  );
  return { spared: null };
}

/**
 * - `spared`: etcd is left running, and `because` says why unless it responded or is gone.
 * - `halted`: the kernel reports that the process is stopped.
 * - `hangs`: etcd does not respond, and this node holds the restart lock.
 * - `unresponsive`: neither etcd nor any member that could grant the lock responds. This e2d may be
 * the one that is cut off, and others too, so the nodes restart in the order of their URLs.
 */
type Finding =
  | { readonly kind: 'spared'; readonly because: string | null }
  | { readonly kind: 'halted' | 'hangs' | 'unresponsive' };

async function diagnose(
  resources: MemberResources,
  { hasServed, ...lockRequest }: Effect['input'],
  signal: AbortSignal,
): Promise<Finding> {
  const { etcd, own: localEtcd, host } = resources;
  const responded = localEtcd.status({ signal, timeoutMs: finalProbeTimeoutMs }).then(
    () => true,
    () => false,
  );
  if (etcd === null || (await responded)) return { kind: 'spared', because: null };
  const activity = await host.processActivity(etcd.pid);
  const spareReason = reasonNotToKill(activity, hasServed);
  if (spareReason !== null) return { kind: 'spared', because: spareReason };
  const lockResult = await requestRestartLock(resources, lockRequest, signal);
  if (lockResult.kind === 'spared') return lockResult;
  return activity.condition === 'stopped' ? { kind: 'halted' } : lockResult;
}

/**
 * Returns a reason not to kill an unresponsive etcd, or null. S1: a missing response alone proves
 * nothing.
 */
export function reasonNotToKill(
  { condition, responds }: Pick<ProcessActivity, 'condition' | 'responds'>,
  hasServed: boolean,
): string | null {
  if (condition === 'stopped') return null;
  if (condition === 'traced') return 'a debugger is attached to it';
  if (condition === 'disk') {
    return 'it is blocked on an unresponsive disk. Check the kernel log';
  }
  if (responds === null) return 'its listen addresses are unknown';
  if (responds && !hasServed) {
    return (
      'it has not served yet. It may be waiting for quorum, or a firewall or certificate ' +
      'problem may block its clients'
    );
  }
  if (responds) {
    return (
      'one of its ports responds. It may be defragmenting, or a firewall or certificate ' +
      'problem may block its clients'
    );
  }
  return hasServed ? null : 'it has not served yet, and may still be loading its data';
}

/** S14: takes the restart lock, so that two hung etcds are not restarted at once. */
async function requestRestartLock(
  { endpoints, config, gossip }: MemberResources,
  { endpoints: urls, clusterId }: Pick<Effect['input'], 'endpoints' | 'clusterId'>,
  signal: AbortSignal,
): Promise<Finding> {
  const nodeName = gossip?.name ?? config.host;
  const callOptions = { signal, timeoutMs: stepTimeoutMs, ttlSeconds: lockSeconds };
  const tryLock = async (endpoint: EtcdEndpoint) => {
    await requireQuorumOf(clusterId, endpoint, callOptions);
    // S22: a node that has never served knows no cluster ID, and gossip may show another cluster.
    if (clusterId === null) {
      const { members } = await endpoint.memberList(callOptions);
      if (memberAt(members, config.urls.peerAdvertise) === undefined) return null;
    }
    return attemptLock('restart', { endpoint, nodeName }, callOptions);
  };
  for (const url of urls) {
    const endpoint = withClusterCheck(endpoints.at(url), clusterId);
    const attempt = await tryLock(endpoint).catch(() => null);
    if (attempt?.kind === 'held') {
      const paused = refusePaused(attempt.lock);
      if (paused === null) return { kind: 'hangs' };
      await releaseLock(endpoint, attempt.lock).catch(() => undefined);
      return { kind: 'spared', because: paused.sentence };
    }
    if (attempt?.kind === 'busy') {
      const because = `${attempt.holder.node} is changing or restarting a member`;
      return { kind: 'spared', because };
    }
  }
  return { kind: 'unresponsive' };
}
