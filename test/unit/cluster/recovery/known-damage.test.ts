import { expect, test } from 'vitest';
import { withoutStore } from '../../../../src/cluster/recovery/stored-sources.ts';
import { degraded } from '../../cli/status-example.ts';

test('S38: without the backup store, a recovery warns of the damage that the nodes know', () => {
  const clusterId = degraded.cluster.id;
  const peers = [
    { name: 'n2', clusterId, isDamaged: true },
    { name: 'n3', clusterId },
    { name: 'stranger', clusterId: 'other', isDamaged: true },
  ];
  const snapshots = { health: { damagedMembers: ['n1'] } };
  const report = { ...degraded, peers, snapshots } as never;
  const stored = withoutStore('it is down', { report, identity: null, named: null, nowMs: 0 });
  expect(stored.damagedNames).toEqual(['n1', 'n2']);
  expect(stored.warnings?.join()).toMatch(/n1 is damaged.*n2 is damaged/);
});
