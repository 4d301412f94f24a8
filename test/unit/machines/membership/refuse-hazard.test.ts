import { describe, expect, test } from 'vitest';
import { refuseChange } from '../../../../machines/membership/refuse-change.ts';
import {
  refuseDefragmentation,
  whyNoAddition,
} from '../../../../machines/membership/refuse-hazard.ts';
import { evidence, member, peerUrlOf, policy, status } from '../../../support/builders.ts';

const old = '3.5.16';

function observation(version: string, changes: Parameters<typeof status>[1] = {}) {
  return {
    members: ['a', 'b', 'c'].map((name) => member(name)),
    statuses: {
      ma: status('a', { version, leaderId: 'ma', raftIndex: 90_000, raftAppliedIndex: 90_000 }),
      mb: status('b', { version, leaderId: 'ma', raftIndex: 90_000, raftAppliedIndex: 90_000 }),
      mc: status('c', {
        version,
        leaderId: 'ma',
        raftIndex: 90_000,
        raftAppliedIndex: 90_000,
        ...changes,
      }),
    },
  };
}

describe('S23: a defragmentation', () => {
  const lagging = { raftAppliedIndex: 1_000 };

  test.each([
    ['members that keep up', observation(old)],
    ['a version that fixes the bug', observation('3.5.23', lagging)],
  ])('is allowed with %s', (_, seen) => {
    expect(refuseDefragmentation(seen)).toBeNull();
  });

  test('waits for a member that may receive a snapshot', () => {
    expect(refuseDefragmentation(observation(old, lagging))).toMatchObject({
      rule: 'S23',
      sentence: expect.stringMatching(
        /^c may be receiving a snapshot, .* defragmentation corrupts the data of a member/,
      ),
    });
    const { members, ...seen } = observation(old);
    const joining = [...members, member('d', { learner: true })];
    expect(refuseDefragmentation({ ...seen, members: joining })?.sentence).toContain(
      'd may be receiving a snapshot',
    );
    const { mc: _, ...statuses } = seen.statuses;
    expect(refuseDefragmentation({ members, statuses })?.sentence).toContain(
      'c may be receiving a snapshot',
    );
  });
});

describe('S23: the peer URLs of a learner', () => {
  const learner = member('c', { learner: true });
  const refuse = (version: string, kind: 'move' | 'relist') => {
    const { members, statuses } = observation(version, { learner: true });
    const facts = evidence({ members: [...members.slice(0, 2), learner], statuses });
    const change =
      kind === 'move'
        ? { kind, memberId: learner.id, peerUrl: peerUrlOf('c'), isUnheard: false }
        : { kind, memberId: learner.id, peerUrls: [peerUrlOf('c').replace('http:', 'https:')] };
    return refuseChange(change, facts, policy);
  };

  test.each(['move', 'relist'] as const)(
    'are not changed on an affected etcd version (%s)',
    (kind) => {
      const refusal = refuse(old, kind);
      expect(refusal).toMatchObject({ rule: 'S23' });
      expect(refusal?.sentence).toContain('c is a learner, and with etcd 3.5.16');
      expect(refuse('3.5.31', kind)).toBeNull();
    },
  );
});

test('S23: explains that etcd refused an addition because another member is down', () => {
  const seen = observation(old);
  expect(whyNoAddition(seen)).toBeNull();
  const { mc: _, ...statuses } = seen.statuses;
  expect(whyNoAddition({ ...seen, statuses })).toMatch(
    /^c is unreachable, and with etcd 3\.5\.16, no member can be added.*start or remove the member that is down$/,
  );
  const later = Object.entries(statuses).map(([id, one]) => [id, { ...one, version: '3.5.30' }]);
  expect(whyNoAddition({ ...seen, statuses: Object.fromEntries(later) })).toBeNull();
});
