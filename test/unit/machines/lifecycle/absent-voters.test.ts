import { describe, expect, test } from 'vitest';
import type { Peer } from '../../../../machines/facts.ts';
import {
  nextAbsenceProbe,
  runningAmong,
  withAbsentVoters,
} from '../../../../machines/lifecycle/absent-voters.ts';
import { member, peer } from '../../../support/builders.ts';

const [a, b] = ['http://a:2380', 'http://b:2380'];
const c = member('c');
const voters = [member('a'), member('b'), c];

describe('members that the cluster has kept writing without', () => {
  const before = { index: 10, missing: [{ voter: c, looks: 10 }], without: [] };
  const now = { index: 11, voters, running: [a, b] };
  test.each([
    ['include a member that has been missing for a long time', now, before, [c]],
    ['include no member while nothing is written', { ...now, index: 10 }, before, []],
    [
      'exclude a member that was only briefly missing',
      now,
      { ...before, missing: [{ voter: c, looks: 9 }] },
      [],
    ],
    ['include no member before the first probe', now, { ...before, index: 0 }, []],
    [
      'include a member that was recorded earlier',
      { ...now, index: 10 },
      { ...before, without: [c] },
      [c],
    ],
    [
      'include a member that was removed',
      { ...now, voters: voters.slice(0, 2) },
      { ...before, without: [c] },
      [c],
    ],
    [
      'exclude a member that is running again',
      { ...now, running: [a, b, 'http://c:2380'] },
      { ...before, without: [c] },
      [],
    ],
  ])('%s', (_, seen, known, expected) => {
    expect(nextAbsenceProbe(seen, known).without).toEqual(expected);
  });
});

test('matches a member listed by host name to its running node', () => {
  const named = member('b', { peerUrls: ['http://b.example:2380'] });
  const listed = [member('a'), named, c];
  const running = (mate: Peer) => runningAmong(listed, 'ma', [mate]);
  expect(running(peer('b'))).toEqual([a, 'http://b.example:2380']);
  expect(running(peer('x', { clientUrl: named.clientUrls[0] ?? '' }))).toHaveLength(2);
  expect(running(peer('x'))).toEqual([a]);
});

test('uses the recorded absentees only if the record belongs to the same member', () => {
  const owner = { memberId: 'ma', clusterId: 'c1' };
  const data = { kind: 'readable', member: owner } as const;
  const reach = { ...owner, index: 9, without: [c] };
  expect(withAbsentVoters(data, reach)).toEqual({ ...data, servedWithout: [c] });
  expect(withAbsentVoters(data, { ...reach, clusterId: 'c2' })).toBe(data);
  expect(withAbsentVoters(data, null)).toBe(data);
});
