import { describe, expect, test } from 'vitest';
import type { Peer } from '../../../../machines/facts.ts';
import type {
  ClusterEvidence,
  MembershipChange,
} from '../../../../machines/membership/evidence.ts';
import { refuseChange } from '../../../../machines/membership/refuse-change.ts';
import { updateSuspicions } from '../../../../machines/membership/suspicions.ts';
import {
  evidence,
  removalOfGone as gone,
  member,
  peer,
  peerUrlOf,
  policy,
  statuses,
} from '../../../support/builders.ts';

/** The view from `a`: `b` and `c` have swapped addresses but are still listed at the old ones. */
const b = peer('b', { data: 'readable', peerUrl: peerUrlOf('c'), unreachable: ['mc'] });
const c = peer('c', { data: 'readable', peerUrl: peerUrlOf('b') });
const running = peer('b', { status: 'running', unreachable: ['mc'] });
const empty = peer('d', { data: 'none', peerUrl: peerUrlOf('c') });

function refusal(change: MembershipChange, changes: Partial<ClusterEvidence>) {
  return refuseChange(change, evidence(changes), policy);
}

describe('S11: a member whose machine has changed address', () => {
  test.each<[string, Partial<ClusterEvidence>]>([
    ['its own machine is alive elsewhere', { peers: [b, c] }],
    [
      'its machine is only suspected at the new address',
      { peers: [b, { ...c, liveness: 'suspect' }] },
    ],
    ['its data at the new address cannot be inspected', { peers: [b, { ...c, data: 'unknown' }] }],
  ])('is neither suspected nor removed while %s', (_, changes) => {
    expect(refusal(gone, changes)).toMatchObject({ rule: 'S11' });
    const facts = { ...evidence(changes), atMs: 0, ownMemberId: 'ma', maxGapMs: 5_000 };
    expect(updateSuspicions([], facts)).toEqual([]);
  });

  test.each<[string, Partial<ClusterEvidence>]>([
    ['another member’s machine has its address', { peers: [b] }],
    ['its machine has lost its disk', { peers: [b, { ...c, data: 'lost' }] }],
    ['an empty machine of another name waits at its address', { peers: [running, empty] }],
    ['the data on its machine may be a copy', { peers: [b, { ...c, mayBeCopy: true }] }],
  ])('is removed if there is no other sign of life and %s', (_, changes) => {
    const peers = [...(changes.peers ?? []), peer('e')];
    expect(refusal(gone, { peers })).toBeNull();
  });

  test.each<[string, Partial<Peer>]>([
    ['it has its name', { name: 'c' }],
    ['its data cannot be inspected', { data: 'unknown' }],
    ['its data is damaged', { data: 'unreadable' }],
    ['it has lost a disk', { data: 'lost' }],
  ])('is not removed if the machine at its address could be its own: %s', (_, changes) => {
    const peers = [running, { ...empty, ...changes }];
    expect(refusal(gone, { peers })).toMatchObject({ rule: 'S11' });
  });

  test('S12: is not replaced by a node with an empty disk at its old address', () => {
    const ground = { kind: 'sameAddress', peerUrl: peerUrlOf('c') } as const;
    const replace = { kind: 'remove', memberId: 'mc', ground } as const;
    const running = peer('b', { status: 'running' });
    expect(refusal(replace, { peers: [running] })).toBeNull();
    expect(refusal(replace, { peers: [running, c] })).toMatchObject({
      rule: 'S12',
      sentence: `the data of member c is on c, which is now at ${peerUrlOf('b')}`,
    });
  });
});

describe('an address at which another member is listed', () => {
  const move = { kind: 'move', memberId: 'mb', peerUrl: peerUrlOf('c'), isUnheard: false } as const;
  const elsewhere = { ...c, peerUrl: 'http://elsewhere:2380' };

  test.each<[string, Partial<ClusterEvidence>]>([
    ['now runs at the requester’s old address', { peers: [peer('a'), c] }],
    [
      'now runs at a third address, and responds',
      { peers: [elsewhere], statuses: statuses('a', 'c') },
    ],
    ['is dead', {}],
    [
      'is dead, and an empty machine has the requester’s old address',
      { peers: [{ ...empty, peerUrl: peerUrlOf('b') }] },
    ],
  ])('can be taken over if that member %s', (_, changes) => {
    const peers = evidence().peers.filter(({ name }) => name !== 'b');
    expect(refusal(move, { peers: [peer('a'), ...peers], ...changes })).toBeNull();
  });

  test.each<[string, Partial<ClusterEvidence>]>([
    ['is alive there', { peers: [peer('a'), peer('c', { data: 'readable' })] }],
    [
      'responds, but gossip does not know its address',
      { peers: [peer('a')], statuses: statuses('a', 'c') },
    ],
  ])('S12: cannot be taken over while that member %s', (_, changes) => {
    expect(refusal(move, changes)).toMatchObject({ rule: 'S12' });
  });

  test('S13: blocks new members while two members are listed at it', () => {
    const members = [member('a'), member('b'), member('c', { peerUrls: ['HTTP://b:2380'] })];
    const add = { kind: 'addLearner', peerUrl: peerUrlOf('d') } as const;
    const four = { requiredSize: 4, peers: [peer('b'), peer('d')] };
    expect(refusal(add, four)).toBeNull();
    expect(refusal(add, { ...four, members })).toMatchObject({ rule: 'S13' });
  });
});
