import { expect, test } from 'vitest';
import {
  type ClusterQuery,
  chooseCluster,
  type SeenCluster,
} from '../../../../machines/lifecycle/choose-cluster.ts';
import { identity, member } from '../../../support/builders.ts';

function cluster(clusterId: string, names: string, record: SeenCluster['record']): SeenCluster {
  return { clusterId, members: [...names].map((name) => member(name)), record };
}

const ours = cluster('c1', 'abc', { lineage: 'l1', requiredSize: 3 });
const large = cluster('c5', 'uvwxy', { lineage: 'l5', requiredSize: 5 });
const other = cluster('c3', 'rst', { lineage: 'l3', requiredSize: 3 });
const parent = { lineage: 'l1', snapshotId: 's1', revision: 9 };
const rebuilt = cluster('c2', 'b', { lineage: 'l2', requiredSize: 3, parent });
const withoutRecord = cluster('c4', 'jkl', null);
const known = { clusterId: 'c1', lineage: 'l1' };

test.each<[string, Partial<ClusterQuery>, readonly SeenCluster[], string]>([
  ['a member chooses its own cluster', known, [other, ours], 'c1'],
  [
    'a member prefers its own cluster to one that was built from a copy',
    known,
    [rebuilt, ours],
    'c1',
  ],
  [
    'a member prefers the successor of its cluster',
    { ...known, successor: 'c2' },
    [ours, rebuilt],
    'c2',
  ],
  ['a member chooses the cluster that was rebuilt from its own', known, [other, rebuilt], 'c2'],
  ['a member does not join an unrelated cluster', known, [other], ''],
  ['a new node chooses the cluster that lists its address', {}, [other, large, ours], 'c1'],
  ['a new node chooses the cluster of its size', { peerUrl: 'http://n:1' }, [large, ours], 'c1'],
  ['a new node chooses the only cluster, whatever its size', { requiredSize: 7 }, [large], 'c5'],
  [
    'a new node cannot choose between two clusters of its size',
    { peerUrl: 'http://n:1' },
    [ours, other],
    'c1 c3',
  ],
  [
    'a cluster without a record may be of any size',
    { peerUrl: '' },
    [ours, withoutRecord],
    'c1 c4',
  ],
  [
    'a new node cannot choose between two clusters that list its address',
    {},
    [ours, { ...ours, clusterId: 'c8' }],
    'c1 c8',
  ],
])('S22: %s', (_, changes, seen, expected) => {
  const chosen = chooseCluster(seen, { ...identity('a'), ...changes });
  expect(chosen.map(({ clusterId }) => clusterId).join(' ')).toBe(expected);
});
