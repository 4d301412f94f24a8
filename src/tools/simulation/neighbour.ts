import type { NodeStatus } from '../../../machines/facts.ts';
import { clusterRecordKey } from '../../adapters/etcd/e2d-keys/keys.ts';
import { createGossip } from '../../adapters/gossip/gossip.ts';
import { PeerGossip } from '../../cluster/peers/peer-gossip.ts';
import { EtcdDisk } from './etcd/disk.ts';
import { clusterIdOf, memberIdOf } from './etcd/identifiers.ts';
import type { EtcdProcess } from './etcd/process.ts';
import { ProcessTime } from './process-time.ts';
import type { SimulatedMachine } from './simulated-machine.ts';
import type { World } from './world.ts';

const gossipPort = 7980;
const probeEveryMs = 1_000;

interface UnrelatedEtcdOptions {
  readonly host: string;
  readonly clientUrl: string;
  readonly token: string;
}

/** Starts an unrelated single-member etcd cluster. */
export function startUnrelatedEtcd(
  world: World,
  { host, clientUrl, token }: UnrelatedEtcdOptions,
): { readonly etcd: EtcdProcess; readonly clusterId: string } {
  const peerUrl = `http://${host}:2390`;
  const clusterId = clusterIdOf([memberIdOf([peerUrl], token)]);
  const disk = new EtcdDisk();
  world.strangers.set(clusterId, disk);
  const launch = {
    clusterState: 'new',
    initialCluster: `default=${peerUrl}`,
    clusterToken: token,
  } as const;
  const etcd = world.etcd.start({ disk, host, name: 'default', peerUrl, clientUrl, launch });
  return { etcd, clusterId };
}

/** Starts an unrelated etcd on the machine's client address. Returns a function that stops it. */
export function occupyPort(world: World, machine: SimulatedMachine): () => void {
  const { address: host, config } = machine;
  const token = `stranger-${world.strangers.size}`;
  const { etcd } = startUnrelatedEtcd(world, {
    host,
    clientUrl: config.urls.clientAdvertise,
    token,
  });
  return () => etcd.kill();
}

/** Returns the unrelated clusters that run e2d and share the gossip. */
export function runningNeighbours({ neighbourRecords, etcd }: World) {
  return [...neighbourRecords]
    .filter(([id]) => (etcd.clusters().get(id)?.processes.length ?? 0) > 0)
    .map(([id, record]) => ({ id, size: Number(JSON.parse(record).requiredSize) }));
}

/**
 * Starts a node of another cluster that has the same gossip addresses and label. Returns a
 * function that stops it, unless `stays` is set.
 */
export function startNeighbourNode(
  world: World,
  { requiredSize, stays }: { readonly requiredSize: number; readonly stays: boolean },
): () => void {
  const number = world.strangers.size;
  const host = `10.0.8.${number + 1}`;
  const clientUrl = `http://${host}:2379`;
  const { etcd, clusterId } = startUnrelatedEtcd(world, {
    host,
    clientUrl,
    token: `other-${number}`,
  });
  const lineage = `other-${number}`;
  const endpoint = world.etcd.endpoint(host, clientUrl);
  const record = JSON.stringify({ lineage, requiredSize });
  world.neighbourRecords.set(clusterId, record);
  const written = endpoint.put(clusterRecordKey, record, { timeoutMs: 10_000 });
  void written.catch(() => undefined).then(() => endpoint.close());
  const time = new ProcessTime(world.time);
  const address = { addr: host, port: gossipPort };
  const transport = world.network.transport(address, time);
  const name = `other-${number}`;
  const label = world.machines[0]?.config.gossipLabel ?? null;
  const pool = createGossip(
    {
      name,
      bind: address,
      advertise: address,
      bootstrap: world.machines.map((machine) => `${machine.address}:${gossipPort}`),
      ...(label === null ? {} : { label }),
      settings: { deadNodeReclaimTimeMs: 1, plaintext: 'refused' },
    },
    { clock: time, random: world.random.fork(), transport },
  );
  // Our nodes may join it by mistake, and then take its quorum with them.
  const hasQuorum = () => {
    const member = world.etcd.listenerAt(clientUrl)?.member;
    return !member || member.config.voters.length <= 1 || member.leaderId !== null;
  };
  const announceChanges = (gossip: PeerGossip, announced?: NodeStatus) => {
    const status = hasQuorum() ? 'running' : 'starting';
    time.setTimeout(() => announceChanges(gossip, status), probeEveryMs);
    if (status === announced) return;
    gossip.announce({
      nodeId: `${number}`.padStart(12, '0'),
      name,
      peerUrl: `http://${host}:2390`,
      clientUrl,
      requiredSize,
      status,
      data: 'readable',
      clusterId,
      lineage,
      plan: null,
      unreachable: [],
      etcdVersion: '3.6.14',
      e2dVersion: '0.0.0',
    });
  };
  void PeerGossip.start(name, pool).then((gossip) => announceChanges(gossip));
  return () => {
    if (stays) return;
    time.end();
    transport.vanish();
    etcd.kill();
  };
}
