import { describe, expect, test } from 'vitest';
import { isManagingNode } from '../../../../machines/membership/managing-node.ts';
import { membersWithoutE2d } from '../../../../machines/membership/members-without-e2d.ts';
import { member, peer } from '../../../support/builders.ts';
import { degraded } from '../../cli/status-example.ts';

describe('the managing node', () => {
  const members = [member('a'), member('b'), member('c')];
  const running = (name: string) => peer(name, { status: 'running' });
  const own = (name: string) => ({ name, memberId: `m${name}` });

  test.each<[string, boolean, Parameters<typeof isManagingNode>[0]]>([
    [
      'the leader',
      true,
      { own: own('b'), leaderId: 'mb', members, peers: [running('a'), running('c')] },
    ],
    [
      'not a follower while the leader’s e2d is running',
      false,
      { own: own('a'), leaderId: 'mb', members, peers: [running('b'), running('c')] },
    ],
    [
      'the smallest name when the leader has no e2d',
      true,
      { own: own('a'), leaderId: 'mb', members, peers: [running('c')] },
    ],
    [
      'not the larger name when the leader has no e2d',
      false,
      { own: own('c'), leaderId: 'mb', members, peers: [running('a')] },
    ],
    [
      'the smallest name when there is no leader',
      true,
      { own: own('a'), leaderId: null, members, peers: [running('b')] },
    ],
    [
      'unaffected by a non-member with a smaller name',
      true,
      { own: own('b'), leaderId: 'mc', members, peers: [running('Z')] },
    ],
    [
      'unaffected by a learner with a smaller name',
      true,
      {
        own: own('b'),
        leaderId: 'mc',
        members: [member('a', { learner: true }), member('b'), member('c')],
        peers: [running('a')],
      },
    ],
  ])('is %s', (_, expected, seen) => {
    expect(isManagingNode(seen)).toBe(expected);
  });

  test.each(['ma', 'mb', null])(
    'is exactly one node when members are listed under other host names: %s',
    (leaderId) => {
      const listed = ['a', 'b', 'c'].map((name) =>
        member(name, { peerUrls: [`http://${name}.example:2380`] }),
      );
      const managingNodes = ['a', 'b', 'c'].filter((name) => {
        const peers = ['a', 'b', 'c'].filter((other) => other !== name).map(running);
        return isManagingNode({ own: own(name), leaderId, members: listed, peers });
      });
      expect(managingNodes).toHaveLength(1);
    },
  );
});

describe('members without an e2d', () => {
  const [own, other, learner] = degraded.members;
  const report = {
    etcd: { ...degraded.etcd, memberId: own?.id ?? '' },
    members: [own, other, learner].flatMap((one) => one ?? []),
    peers: degraded.peers.map((one) => ({ ...one, peerUrl: 'http://m2:2380' })).slice(0, 1),
  };
  const namesWithoutE2d = (changes: Partial<typeof report>) =>
    membersWithoutE2d({ ...report, ...changes }).map(({ name }) => name);

  test('are those that respond but have no live node in gossip', () => {
    expect(namesWithoutE2d({ peers: [] })).toEqual(['m2']);
    expect(
      namesWithoutE2d({ peers: report.peers.map((one) => ({ ...one, liveness: 'failed' })) }),
    ).toEqual(['m2']);
  });

  test('exclude the local member before its ID is known', () => {
    const etcd = { ...report.etcd, memberId: null, clientUrl: own?.clientUrl };
    expect(namesWithoutE2d({ peers: [], etcd })).toEqual(['m2']);
  });

  test('exclude those that are only listed under a different host name than their node', () => {
    const peers = report.peers.map((one) => ({
      ...one,
      peerUrl: 'http://elsewhere:2380',
      clientUrl: other?.clientUrl ?? '',
    }));
    expect(namesWithoutE2d({ peers })).toEqual([]);
  });

  test('exclude our own member, unresponsive members and members of live nodes', () => {
    expect(namesWithoutE2d({})).toEqual([]);
    expect(namesWithoutE2d({ peers: [], members: report.members.slice(0, 1) })).toEqual([]);
  });
});
