import type { NodeEffects } from '../../../machines/effects.ts';
import type { MemberId } from '../../../machines/facts.ts';
import { memberAt, memberName } from '../../../machines/quorum.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { withClusterCheck } from '../../adapters/etcd/client/with-cluster-check.ts';
import {
  readClusterRequests,
  storeDepartureRequest,
} from '../../adapters/etcd/e2d-keys/cluster-requests.ts';
import { pause } from '../../base/clock/pause.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import type { Log } from '../../base/log/create-log.ts';
import type { NodeResources } from '../shared/resources.ts';

type Request = NodeEffects['handOverMember']['input'];

interface HandOverDeps extends Pick<NodeResources, 'endpoints' | 'clock' | 'config'> {
  readonly log: Pick<Log, 'debug'>;
  /** The ID in this node's identity, if it has one. */
  readonly memberId: MemberId | null;
}

const pollIntervalMs = 1_000;
const timeoutMs = 2_000;

/**
 * Asks for the removal of this node's member, and resolves once the cluster confirms it. The
 * managing node removes it under the membership lock, and only while the others are healthy (S25),
 * so several terminations happen one at a time. Rejects only when it is cancelled.
 */
export async function handOverMember(
  request: Request,
  deps: HandOverDeps,
  signal: AbortSignal,
): Promise<null> {
  let urls = request.endpoints;
  for (;;) {
    // The local etcd may be down, and the other members change while this node waits.
    for (const url of urls) {
      try {
        const etcd = withClusterCheck(deps.endpoints.at(url), request.clusterId);
        const next = await requestRemoval(etcd, request, { ...deps, signal });
        if (next === null) return null;
        urls = next;
        break;
      } catch (error) {
        deps.log.debug(`Cannot hand over through ${url}: ${textOf(error)}`);
      }
    }
    await pause(pollIntervalMs, deps.clock, signal);
  }
}

/** Returns the client URLs of the members, or null if this node is no longer one of them. */
async function requestRemoval(
  etcd: EtcdEndpoint,
  { clusterId, downTo }: Request,
  { config, clock, memberId, signal }: HandOverDeps & { readonly signal: AbortSignal },
): Promise<readonly string[] | null> {
  const bounds = { signal, timeoutMs };
  // Older etcd versions answer from their own member list, even without quorum.
  const { record } = await readClusterRequests(etcd, bounds);
  const { members, clusterId: answering } = await etcd.memberList(bounds);
  if (answering !== clusterId) throw new Error(`it belongs to cluster ${answering} (rule S22)`);
  const own =
    members.find(({ id }) => id === memberId) ?? memberAt(members, config.urls.peerAdvertise);
  if (own === undefined) return null;
  const stored = record.leaving?.find(({ id, isEnding }) => id === own.id && !isEnding);
  // An operator's request that the node must not return is stricter, and stays.
  if (stored === undefined || (stored.mayReturn && stored.downTo !== downTo)) {
    const limit = downTo === undefined ? {} : { downTo };
    const member = { id: own.id, name: memberName(own), mayReturn: true, ...limit } as const;
    const by = `the Auto Scaling group of ${config.host}`;
    await storeDepartureRequest(etcd, { by, member, at: clock.wallTime() }, bounds);
  }
  return members.flatMap(({ clientUrls }) => clientUrls);
}
