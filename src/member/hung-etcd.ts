import type { NodeEffects } from '../../machines/effects.ts';
import { refusePaused } from '../../machines/membership/refuse-paused.ts';
import { pause } from '../clock/pause.ts';
import type { EtcdEndpoint } from '../etcd/client/endpoint.ts';
import { requireQuorumOf } from '../etcd/client/quorum-of.ts';
import { attemptLock, stepTimeoutMs } from '../etcd/membership/locked-work.ts';
import { releaseLock } from '../etcd/membership/membership-lock.ts';
import type { VitalSigns } from '../runtime/host.ts';
import type { NodeResources } from '../runtime/resources.ts';

type Effect = NodeEffects['endHungEtcd'];

/** The time-out of the last question to an etcd before it is ended; long, for a slow etcd. */
const lastQuestionMs = 5_000;
const graceMs = 5_000;
/**
 * The lifetime of the restart lock. By its end etcd most likely serves again, and the next node may
 * have its turn.
 */
const lockSeconds = 30;

/**
 * Ends our etcd if it still does not answer and its process shows that it hangs. Its end counts as
 * a crash, so that it is started again. Returns the reason why it was spared, or null.
 */
export async function endHungEtcd(
  resources: NodeResources,
  request: Effect['input'],
  signal: AbortSignal,
): Promise<Effect['output']> {
  const { etcd, own, clock } = resources;
  if (etcd === null) return { spared: null };
  let found = await examine(resources, request, signal);
  const turnsBefore = request.endpoints.filter((url) => url < own.url).length;
  if (found.kind === 'unresponsive' && turnsBefore > 0) {
    await pause(turnsBefore * lockSeconds * 1_000, clock, signal);
    found = await examine(resources, request, signal);
  }
  if (found.kind === 'spared') return { spared: found.because };
  if (signal.aborted) return { spared: null };
  await etcd.stop(
    found.kind === 'halted'
      ? { graceMs: 0, hang: 'its process was halted by a signal (SIGSTOP), and answered nothing' }
      : { graceMs, hang: 'its process was there, and answered nothing at any of its ports' },
  );
  return { spared: null };
}

/**
 * - `halted`: its process stands still, as the kernel says
 * - `hangs`: it is silent, and this node has the turn to restart it
 * - `unresponsive`: it is silent, and so is everybody who could give a turn. Then it may be this
 *   e2d that hears nobody, and others with it: the nodes take turns by the order of their URLs.
 */
type Finding =
  | { readonly kind: 'spared'; readonly because: string | null }
  | { readonly kind: 'halted' | 'hangs' | 'unresponsive' };

async function examine(
  resources: NodeResources,
  { hasServed, ...through }: Effect['input'],
  signal: AbortSignal,
): Promise<Finding> {
  const { etcd, own, host } = resources;
  const answers = own.status({ signal, timeoutMs: lastQuestionMs }).then(
    () => true,
    () => false,
  );
  if (etcd === null || (await answers)) return { kind: 'spared', because: null };
  const signs = await host.vitalSigns(etcd.pid);
  const excuse = excuseOf(signs, hasServed);
  if (excuse !== null) return { kind: 'spared', because: excuse };
  const turn = await askForTurn(resources, through, signal);
  if (turn.kind === 'spared') return turn;
  return signs.condition === 'stopped' ? { kind: 'halted' } : turn;
}

/**
 * Returns the reason to spare an etcd that does not answer, or null. S1: silence alone is no proof.
 */
export function excuseOf(
  { condition, responds }: Pick<VitalSigns, 'condition' | 'responds'>,
  hasServed: boolean,
): string | null {
  if (condition === 'stopped') return null;
  if (condition === 'traced') return 'a debugger holds it';
  if (condition === 'disk') {
    return 'it waits for a disk that does not answer: look at the kernel log';
  }
  if (responds === null) return 'the addresses at which it listens are not known';
  if (responds && !hasServed) {
    return 'it has not served yet: it waits for quorum, or a firewall or a certificate is in the way of its clients';
  }
  if (responds) {
    return 'one of its ports answers: it may be defragmenting, or a firewall or a certificate is in the way of its clients';
  }
  return hasServed ? null : 'it has not served yet, and may be reading its data';
}

/** S14: takes the restart lock, so that two hung etcds are not restarted at once. */
async function askForTurn(
  { endpoints, config, gossip }: NodeResources,
  { endpoints: urls, clusterId }: Pick<Effect['input'], 'endpoints' | 'clusterId'>,
  signal: AbortSignal,
): Promise<Finding> {
  const nodeName = gossip?.name ?? config.host;
  const bounds = { signal, timeoutMs: stepTimeoutMs, ttlSeconds: lockSeconds };
  const ask = async (endpoint: EtcdEndpoint) => {
    await requireQuorumOf(clusterId, endpoint, bounds);
    return attemptLock('restart', { endpoint, nodeName }, bounds);
  };
  for (const url of urls) {
    const endpoint = endpoints.at(url);
    const attempt = await ask(endpoint).catch(() => null);
    if (attempt?.kind === 'held') {
      const paused = refusePaused(attempt.lock);
      if (paused === null) return { kind: 'hangs' };
      await releaseLock(endpoint, attempt.lock).catch(() => undefined);
      return { kind: 'spared', because: paused.sentence };
    }
    if (attempt?.kind === 'busy') {
      const because = `${attempt.holder.node} changes or restarts a member now`;
      return { kind: 'spared', because };
    }
  }
  return { kind: 'unresponsive' };
}
