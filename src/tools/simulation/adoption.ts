import { combineCleanups, type Inject } from './injection.ts';
import { simulatedEtcdVersion } from './store/stored-snapshot.ts';

/** The time that the former manager's cluster gets to elect a leader before the first adoption. */
const initialElectionMs = 4_000;

/**
 * Another manager starts the cluster, and e2d adopts the running members one after the other. They
 * have no identity file, no recorded settings and no cluster record.
 */
export const adoptMembers: Inject = (world, { forMs }) => {
  const { machines, time } = world;
  if (machines.some(({ disk, processes }) => !disk.isEmpty || processes.length > 0)) return null;
  const initialCluster = machines
    .map(({ name, config }) => `${name}=${config.urls.peerAdvertise}`)
    .join(',');
  const launch = { clusterState: 'new', initialCluster, clusterToken: 'etcd-cluster' } as const;
  const adoptions = machines.map((machine, index) => {
    const { name, disk, address: host, config } = machine;
    const { peerAdvertise: peerUrl, clientAdvertise: clientUrl } = config.urls;
    const version = simulatedEtcdVersion;
    machine.etcd = world.etcd.start({ disk, host, name, peerUrl, clientUrl, launch, version });
    const adopt = once(machine.holdE2d());
    time.setTimeout(
      adopt,
      initialElectionMs + (index * (forMs - initialElectionMs)) / machines.length,
    );
    return adopt;
  });
  return combineCleanups(...adoptions);
};

function once(action: () => void): () => void {
  let isDone = false;
  return () => {
    if (!isDone) action();
    isDone = true;
  };
}
