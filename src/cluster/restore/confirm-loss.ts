import type { NodeEffects } from '../../../machines/effects.ts';
import type { FormerMember } from '../../../machines/facts.ts';
import { pause } from '../../base/clock/pause.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { EtcdHost } from '../local-member/host.ts';
import type { NodeResources } from '../shared/resources.ts';
import { refuseWhileMembersRespond } from './restore-peers.ts';

type ProbeResources = Pick<
  NodeResources<Pick<EtcdHost, 'processActivity'>>,
  'own' | 'host' | 'clock'
>;
type Request = Pick<NodeEffects['confirmLoss']['input'], 'pid' | 'hasServed'>;

/** The number of probes before a rebuild is abandoned, and the pause between them. */
const maxProbes = 5;
const pauseMs = 1_000;
/** How often old members are probed while new machines wait to take over (S29). */
const probeEveryMs = 1_000;

/**
 * S15: resolves once the local etcd shows that quorum is lost. Throws `E2D_RESTORE_REFUSED` if it
 * has quorum or gives no clear answer (S1).
 */
export async function confirmLoss(
  resources: ProbeResources,
  request: Request,
  signal: AbortSignal,
): Promise<null> {
  for (let probe = 1; probe <= maxProbes; probe += 1) {
    if (probe > 1) await pause(pauseMs, resources.clock, signal);
    const quorum = await probeLocalQuorum(resources, request, signal);
    if (quorum === 'lost') return null;
    if (quorum === 'held') {
      throw new E2dError('The rebuild was cancelled because the cluster has quorum again.', {
        code: 'E2D_RESTORE_REFUSED',
      });
    }
  }
  throw new E2dError(
    `The rebuild was cancelled: after ${maxProbes} checks, this node's etcd has not confirmed ` +
      'that quorum is lost.',
    {
      code: 'E2D_RESTORE_REFUSED',
      remedy: 'Check "e2d status", and run "e2d recover" again once etcd responds.',
    },
  );
}

async function probeLocalQuorum(
  { own, host }: ProbeResources,
  { pid, hasServed }: Request,
  signal: AbortSignal,
): Promise<'held' | 'lost' | 'unknown'> {
  const bounds = { signal, timeoutMs: 1_000 };
  const read = own.linearizableRead(bounds).then(
    () => true,
    () => false,
  );
  if (await read) return 'held';
  const status = await own.status(bounds).catch(() => null);
  signal.throwIfAborted();
  if (status !== null) return status.leaderId === null ? 'lost' : 'unknown';
  if (pid === null) return 'lost';
  // Until it first finds a leader, etcd serves only its peers. An adopted etcd may have served
  // clients before this e2d started, and be rejecting only this e2d. Its other port shows which
  // applies.
  const { responds, serves } = await host.processActivity(pid);
  return !hasServed && responds && serves === false ? 'lost' : 'unknown';
}

/**
 * S2: resolves if none of these members responds. Throws `E2D_DATA_AT_STAKE` if one is back,
 * because it has data and a snapshot must not replace it.
 */
export async function confirmAbsence(
  members: readonly FormerMember[],
  { endpoints, config, probePeer }: Pick<NodeResources, 'endpoints' | 'config' | 'probePeer'>,
  signal: AbortSignal,
): Promise<null> {
  const peers = members.map(({ id, peerUrl }) => {
    return { id, name: '', peerUrls: [peerUrl], clientUrls: [] };
  });
  const clientUrl = config.urls.clientAdvertise;
  await refuseWhileMembersRespond(peers, { endpoints, probePeer, clientUrl, signal });
  return null;
}

/** Resolves once none of the old members has answered for `forMs` without a break. */
export async function awaitSilence(
  resources: Pick<NodeResources, 'endpoints' | 'config' | 'clock' | 'probePeer'>,
  { members, forMs }: NodeEffects['awaitSilence']['input'],
  signal: AbortSignal,
): Promise<null> {
  const { clock } = resources;
  for (let silentSinceMs = clock.nowMs(); ;) {
    await confirmAbsence(members, resources, signal).catch(() => {
      silentSinceMs = clock.nowMs();
    });
    const leftMs = silentSinceMs + forMs - clock.nowMs();
    if (leftMs <= 0) return null;
    await pause(Math.min(leftMs, probeEveryMs), clock, signal);
  }
}
