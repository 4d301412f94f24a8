/** What each scenario in `recordings/` shows. `claims.heavy.test.ts` checks these descriptions. */
export const scenarioDescriptions = {
  bootstrap: 'Three empty nodes agree on one plan, form a cluster, and are then stopped cleanly.',
  'power-cycle':
    'All three nodes and their etcd processes are killed at once. Each restarts from its own data, without reading the backup store.',
  'lost-disk':
    'The leader is killed and loses its disk. It returns empty, replaces its own dead member, and becomes a voter with a new member ID.',
  partition:
    'The leader is partitioned for less than the timeout. The majority elects a new leader, the membership is unchanged, and the node returns when the network heals.',
  'long-partition':
    'The leader is partitioned for longer than the timeout. It stays a member because no replacement is waiting, and returns when the network heals.',
  replacement:
    'A node is permanently lost. It is removed after the timeout, and a node at a new address replaces it.',
  paused:
    'The leader and its etcd are paused for less than the timeout, as in a VM migration. It distrusts its own observations, and no member is removed.',
  'etcd-killed':
    'The etcd of one node is killed. Its e2d restarts it from the same data, as the same member.',
  'e2d-killed':
    'One e2d is killed and restarted. It adopts the etcd that kept running, and starts no new one.',
  'total-loss':
    'All three nodes lose their disks. They agree on one snapshot, each restores that file, and the cluster continues as a new lineage.',
} as const;

export type ScenarioName = keyof typeof scenarioDescriptions;

export const scenarioNames = Object.keys(scenarioDescriptions) as readonly ScenarioName[];
