import { describe, expect, test } from 'vitest';
import type { Peer } from '../../../../machines/facts.ts';
import {
  type ClusterAffiliation,
  isForeignNode,
} from '../../../../machines/lifecycle/foreign-nodes.ts';
import { peer } from '../../../support/builders.ts';

const ours: ClusterAffiliation = { clusterId: 'c1', lineage: 'l1', parentLineage: 'l0' };
const settled = { clusterId: 'c9', lineage: 'l9' };
const plan = { id: 'p9', stage: 'launched' } as const;

const rows: readonly [string, Partial<Peer>, boolean][] = [
  ['of another cluster', settled, true],
  ['of another cluster, its disk lost', { ...settled, data: 'lost' }, true],
  ['of our cluster', { clusterId: 'c1', lineage: 'l1' }, false],
  ['of no cluster yet', {}, false],
  ['of a cluster that is only being formed', { ...settled, plan }, false],
  ['of a cluster whose lineage is not known', { clusterId: 'c9' }, false],
  ['of a cluster that was restored from ours', { ...settled, parentLineage: 'l1' }, false],
  ['of what our cluster was restored from', { clusterId: 'c0', lineage: 'l0' }, false],
  ['of another copy of what ours came from', { ...settled, parentLineage: 'l0' }, true],
];

describe('S22: peers that are ignored as belonging to another cluster', () => {
  test.each(rows)('a peer %s', (_, changes, expected) => {
    expect(isForeignNode(peer('x', changes), ours)).toBe(expected);
  });

  test('a node that does not know its own cluster ignores no peer', () => {
    expect(isForeignNode(peer('x', settled), { clusterId: null, lineage: null })).toBe(false);
  });
});
