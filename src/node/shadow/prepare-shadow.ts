import { randomBytes } from 'node:crypto';
import { type SeenMember, shadowIdentity } from '../../../machines/lifecycle/shadow-identity.ts';
import type { Prepared } from '../../../machines/node/prepared.ts';
import { currentGossipState } from '../../cluster/peers/peerless-etcds.ts';
import type { ShadowResources } from './shadow-host.ts';

/**
 * Derives this node's identity from the etcd that another manager runs here. The chart sees a
 * running etcd as adopted, but e2d only watches it.
 */
export async function prepareShadow(
  resources: ShadowResources,
  signal: AbortSignal,
): Promise<Prepared> {
  const { host, config } = resources;
  const etcd = await host.neighbour();
  resources.etcd = etcd.kind === 'gone' ? null : await host.observedProcess();
  const remembered = await host.readIdentity();
  const { name, urls, requiredSize, dataDir } = config;
  const configured = { name, peerUrl: urls.peerAdvertise, requiredSize, dataDir };
  const seen = await observedMember(resources, signal);
  const newNodeId = () => randomBytes(6).toString('hex');
  const identity = shadowIdentity(configured, { remembered, seen }, newNodeId);
  await host.writeIdentity(identity);
  if (identity.requiredSize > 1) resources.gossip ??= await resources.meetPeers(identity);
  const { data } = await host.inspectData();
  return {
    identity,
    data,
    adoptedPid: resources.etcd?.pid ?? null,
    ...currentGossipState(resources),
    store: 'none',
    etcdVersion: etcd.kind === 'answers' ? etcd.version : 'unknown',
    lastEtcdVersion: null,
  };
}

async function observedMember(
  { host, own: localEtcd }: ShadowResources,
  signal: AbortSignal,
): Promise<SeenMember | null> {
  const owner = await host.readOwner();
  if (owner === null) return null;
  // The member's local list is enough, because only the names and their number are used.
  const bounds = { signal, linearizable: false };
  const { members } = await localEtcd.memberList(bounds).catch(() => ({ members: [] }));
  return { owner, members };
}
