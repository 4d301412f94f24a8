import { expect, test } from 'vitest';
import {
  restartedPeers,
  withStoppedPeers,
} from '../../../../machines/membership/restarted-peers.ts';
import { chooseNextLeader } from '../../../../machines/membership/switchover.ts';
import { member, peer, status, statuses } from '../../../support/builders.ts';

test('the peer that was last to stop and return comes first', () => {
  const first = withStoppedPeers([], [peer('b', { liveness: 'left' }), peer('c')]);
  const both = withStoppedPeers(first, [peer('b'), peer('c', { status: 'stopping' })]);
  expect(restartedPeers(both, [peer('b'), peer('c')])).toEqual(['c', 'b']);
  expect(restartedPeers(both, [peer('b'), peer('c', { status: 'stopping' })])).toEqual(['b']);
  expect(restartedPeers(both, [peer('b'), peer('c', { isDamaged: true })])).toEqual(['b']);
  expect(withStoppedPeers([], [peer('b', { liveness: 'failed' })])).toEqual([]);
});

test.each([
  [500, 'c'],
  [501, 'b'],
])('if the preferred c is %i entries behind, %s becomes the leader', (lag, name) => {
  const members = ['a', 'b', 'c'].map((one) => member(one));
  const mb = status('b', { raftAppliedIndex: 1_000 });
  const mc = status('c', { raftAppliedIndex: 1_000 - lag });
  const view = { members, statuses: { ...statuses('a'), mb, mc } };
  expect(chooseNextLeader(view, 'ma', ['gone', 'c'])?.name).toBe(name);
});
