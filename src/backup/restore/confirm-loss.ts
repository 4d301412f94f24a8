import type { NodeEffects } from '../../../machines/effects.ts';
import type { FormerMember } from '../../../machines/facts.ts';
import { pause } from '../../clock/pause.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import type { NodeResources } from '../../runtime/resources.ts';
import { refuseWhileMembersAnswer } from './living-mates.ts';

type Asked = Pick<NodeResources, 'own' | 'host' | 'clock'>;
type Request = Pick<NodeEffects['confirmLoss']['input'], 'pid' | 'hasServed'>;

/** The most looks before a rebuild is given up, and the pause between them. */
const looks = 5;
const pauseMs = 1_000;

/**
 * S15: resolves once our etcd shows that quorum is lost. Throws `E2D_RESTORE_REFUSED` when it has
 * quorum, and when it does not tell (S1).
 */
export async function confirmLoss(
  resources: Asked,
  request: Request,
  signal: AbortSignal,
): Promise<null> {
  for (let look = 1; look <= looks; look += 1) {
    if (look > 1) await pause(pauseMs, resources.clock, signal);
    const quorum = await quorumSeen(resources, request, signal);
    if (quorum === 'lost') return null;
    if (quorum === 'held') {
      throw new E2dError('The cluster has quorum again, and nothing is rebuilt.', {
        code: 'E2D_RESTORE_REFUSED',
      });
    }
  }
  throw new E2dError(
    `The etcd of this node was asked ${looks} times, and does not tell whether the cluster has quorum: nothing is rebuilt.`,
    {
      code: 'E2D_RESTORE_REFUSED',
      remedy: 'Look at "e2d status", and run "e2d recover" again once that etcd answers.',
    },
  );
}

async function quorumSeen(
  { own, host }: Asked,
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
  // Before it has found a leader for the first time, etcd serves its peers only. One that was
  // adopted may have served before this e2d came, and refuse only us: that shows at its other port.
  const { responds, serves } = await host.vitalSigns(pid);
  return !hasServed && responds && serves === false ? 'lost' : 'unknown';
}

/**
 * S2: resolves while none of these members answers. Throws `E2D_DATA_AT_STAKE` once one is back: it
 * has data, and nothing is restored from a snapshot.
 */
export async function confirmAbsence(
  members: readonly FormerMember[],
  { endpoints, config }: Pick<NodeResources, 'endpoints' | 'config'>,
  signal: AbortSignal,
): Promise<null> {
  const mates = members.map(({ id, peerUrl }) => {
    return { id, name: '', peerUrls: [peerUrl], clientUrls: [] };
  });
  const clientUrl = config.urls.clientAdvertise;
  await refuseWhileMembersAnswer(mates, { endpoints, clientUrl, signal });
  return null;
}
