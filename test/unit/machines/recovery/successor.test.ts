import { describe, expect, test } from 'vitest';
import type { OwnData } from '../../../../machines/disk-facts.ts';
import { successorKnown } from '../../../../machines/recovery/successor.ts';
import { identity, peer } from '../../../support/builders.ts';

const member = { memberId: 'ma', clusterId: 'c1' };
const ours = identity('a', { ...member, lineage: 'l1' });
const data: OwnData = { kind: 'readable', member };
const laterMember = { memberId: 'ma2', clusterId: 'c2' };
const former: OwnData = { ...data, ranLast: laterMember };
const successorPeer = peer('b', { clusterId: 'c2', lineage: 'l2', parentLineage: 'l1' });
const successor = { clusterId: 'c2', lineage: 'l2' };

describe('S15: the cluster that replaced ours', () => {
  test.each([
    ['does not exist if no node knows of one', data, [peer('b', { clusterId: 'c1' })], null],
    ['is known from the machine’s marker file', former, [], { clusterId: 'c2', lineage: null }],
    ['gets its lineage from a peer', former, [successorPeer], successor],
    ['is known from a peer whose lineage descends from ours', data, [successorPeer], successor],
    [
      'is not taken from a failed peer',
      data,
      [{ ...successorPeer, liveness: 'failed' as const }],
      null,
    ],
    [
      'is not a cluster that descends from another lineage',
      data,
      [{ ...successorPeer, parentLineage: 'l7' }],
      null,
    ],
  ])('%s', (_, own, peers, expected) => {
    expect(successorKnown({ identity: ours, data: own, peers })).toEqual(expected);
  });

  test('is remembered even if no peer announces it', () => {
    expect(
      successorKnown({ identity: { ...ours, supersededBy: successor }, data, peers: [] }),
    ).toEqual(successor);
  });

  test('is not one that our cluster refused to step down for', () => {
    const contesting = { ...ours, withstood: ['l2'] };
    expect(successorKnown({ identity: contesting, data, peers: [successorPeer] })).toBeNull();
  });
});
