import type { MemberId } from '../../../machines/facts.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import {
  readClusterRequests,
  storeDepartureRequest,
} from '../../adapters/etcd/e2d-keys/cluster-requests.ts';
import { pause } from '../../base/clock/pause.ts';
import type { NodeResources } from '../shared/resources.ts';
import type { LockHost } from './host.ts';

const pollIntervalMs = 250;

/**
 * Requests the removal of the local member, and waits until it is removed. The e2d that manages
 * membership, on another node, removes it under the usual safety rules. This node may join again as
 * a new member. The last member is never removed.
 */
export async function leaveCluster(
  resources: NodeResources<LockHost>,
  name: string,
  signal: AbortSignal,
): Promise<null> {
  for (;;) {
    // A leader election may be in progress.
    const members = await requestOwnDeparture(resources, name, signal).catch(() => null);
    if (members !== null) return waitUntilRemoved(resources, members, signal);
    await pause(pollIntervalMs, resources.clock, signal);
  }
}

interface Membership {
  readonly id: MemberId;
  readonly others: readonly EtcdEndpoint[];
}

async function requestOwnDeparture(
  { own: localEtcd, endpoints, clock, config }: NodeResources<LockHost>,
  name: string,
  signal: AbortSignal,
): Promise<Membership> {
  const callOptions = { signal, timeoutMs: 2_000 };
  // The member may be so new that the chart does not know its ID yet.
  const [{ memberId: id }, { members }] = await Promise.all([
    localEtcd.status(callOptions),
    localEtcd.memberList(callOptions),
  ]);
  const others = members
    .filter((member) => member.id !== id)
    .flatMap(({ clientUrls }) => clientUrls)
    .map((url) => endpoints.at(url));
  if (others.length === 0) return { id, others };
  const { record } = await readClusterRequests(localEtcd, callOptions);
  // Keep an operator's removal request, which outlasts this node's shutdown.
  const isOperatorRequested = record.leaving?.some((one) => one.id === id && one.isEnding !== true);
  const member = { id, name, mayReturn: true, isEnding: true } as const;
  const request = { by: `e2d on ${config.host}`, member, at: clock.wallTime() };
  if (isOperatorRequested !== true) await storeDepartureRequest(localEtcd, request, callOptions);
  return { id, others };
}

async function waitUntilRemoved(
  { clock }: NodeResources<LockHost>,
  { id, others }: Membership,
  signal: AbortSignal,
): Promise<null> {
  const callOptions = { signal, timeoutMs: 2_000 };
  while (others.length > 0) {
    const requests = others.map((etcd) => etcd.memberList(callOptions));
    const list = await Promise.any(requests).catch(() => null);
    if (list !== null && !list.members.some((member) => member.id === id)) return null;
    await pause(pollIntervalMs, clock, signal);
  }
  return null;
}
