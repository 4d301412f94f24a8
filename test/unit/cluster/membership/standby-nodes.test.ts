import { expect, test } from 'vitest';
import type { Member } from '../../../../machines/facts.ts';
import { standingBy } from '../../../../src/cluster/membership/standby-nodes.ts';
import { degraded, surveying } from '../../cli/status-example.ts';

const member: Member = {
  id: 'a1',
  name: 'm2',
  peerUrls: ['http://m2:2380'],
  clientUrls: ['http://m2:2379'],
  learner: false,
};

test('a standby node counts itself among the nodes that would join', () => {
  const node = { ...surveying.node, state: 'active.deciding.surveying' };
  const report = { ...surveying, node, peers: degraded.peers };
  expect(standingBy(report, [member], {})).toEqual([node.name]);
  expect(standingBy(report, [member], { leaving: [{ id: 'b2', name: node.name }] })).toEqual([]);
  // A node in the deciding state that is already a member is not a standby.
  const { clientUrl } = surveying.etcd;
  expect(standingBy(report, [{ ...member, clientUrls: [clientUrl] }], {})).toEqual([]);
  expect(standingBy({ ...report, node: degraded.node }, [member], {})).toEqual([]);
});
