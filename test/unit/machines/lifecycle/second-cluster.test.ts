import { expect, test } from 'vitest';
import type { BootstrapPlan, Peer, PinnedSnapshot } from '../../../../machines/facts.ts';
import { isRivalOf } from '../../../../machines/lifecycle/second-cluster.ts';
import { identity, peer } from '../../../support/builders.ts';

const snapshot: PinnedSnapshot = { id: 's1', sha256: '1'.repeat(64), revision: 9, isByHand: true };
const own = { nodeId: 'na', name: 'a', peerUrl: 'http://a:2380' };
const plan = (replaces?: string): BootstrapPlan => ({
  id: 'p1',
  coordinator: 'na',
  members: [own],
  snapshot: { ...snapshot, ...(replaces === undefined ? {} : { replaces }) },
});
const serving = (changes: Partial<Peer> = {}) =>
  peer('b', { status: 'running', data: 'readable', clusterId: 'c2', lineage: 'l1', ...changes });

/** Judges `other` for one of three nodes, manually restored as the only member of cluster `c1`. */
const isRival = (other: Peer, replaces?: string) => {
  const restored = identity('a', { requiredSize: 3, parentLineage: 'l0' });
  return isRivalOf({ identity: restored, plan: plan(replaces), clusterId: 'c1' }, other);
};

test('S2: a manually restored node does not start alongside the cluster that it replaces', () => {
  expect(isRival(serving(), 'l1')).toBe(true);
  expect(isRival(serving({ lineage: 'l7' }), 'l1')).toBe(false);
  expect(isRival(serving({ status: 'surveying' }), 'l1')).toBe(false);
});

test('S2: only one of two nodes restored from the same snapshot starts the cluster', () => {
  expect(isRival(serving({ parentLineage: 'l0' }))).toBe(true);
  expect(isRival(serving({ parentLineage: 'l7' }))).toBe(false);
  expect(isRival(serving({ parentLineage: 'l0', clusterId: 'c1' }))).toBe(false);
  const proposal = { members: [own], snapshot };
  const launched = { id: 'p2', stage: 'launched', proposal } as unknown as Peer['plan'];
  expect(isRival(peer('b', { plan: launched }))).toBe(true);
});
