import { expect, test } from 'vitest';
import type { PeerGossip } from '../../../../src/cluster/peers/peer-gossip.ts';
import { type NodeResources, peersOf } from '../../../../src/cluster/shared/resources.ts';
import { peer } from '../../../support/builders.ts';

test('S22: no change of the member list counts on nodes of another cluster', () => {
  const ours = { clusterId: 'c1', lineage: 'l1' };
  const seen = [peer('b', ours), peer('x', { clusterId: 'c9', lineage: 'l9' })];
  const gossip: Pick<PeerGossip, 'peers'> = { peers: () => seen };
  const resources = { gossip, belonging: ours } as unknown as NodeResources;
  expect(peersOf(resources).map(({ name }) => name)).toEqual(['b']);
});
