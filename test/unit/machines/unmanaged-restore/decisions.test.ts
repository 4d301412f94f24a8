import { describe, expect, test } from 'vitest';
import {
  hasServed,
  isConfirmedByFlags,
  type PeerAnswer,
  peersInTheWay,
  possibleOldQuorum,
} from '../../../../machines/unmanaged-restore/answers.ts';
import {
  areDistinct,
  chooseMembers,
  initialClusterOf,
  type LocalCluster,
  parseInitialCluster,
} from '../../../../machines/unmanaged-restore/members.ts';

const urlOf = (name: string) => `https://${name}.example:2380`;
const peer = (name: string) => ({ name, peerUrls: [urlOf(name)] });
const peers = (names: string) => [...names].map(peer);
const etcd = (clusterId: string): PeerAnswer => ({ kind: 'etcd', clusterId, members: [] });
const unidentified: PeerAnswer = { kind: 'unidentified', problem: 'no response' };
const probe = (answers: Record<string, PeerAnswer>) =>
  Object.entries(answers).map(([name, answer]) => ({ name, url: urlOf(name), answer }));

describe('the members of a restored cluster', () => {
  const point = { clusterId: 'old', voters: peers('abc'), revision: 100 };
  const local = { clusterId: 'old', isRunning: true, revision: 200, hasBackupKeys: true };

  test.each<[string, string, Partial<LocalCluster>, string]>([
    ['the same members in another order', 'cba', { hasBackupKeys: null }, 'point'],
    ['a member that was replaced since', 'abd', {}, 'running'],
    ['a cluster that was restored before', 'xyz', { clusterId: 'other' }, 'running'],
    ['a wiped node with the old cluster ID', 'a', { hasBackupKeys: false, revision: 3 }, 'point'],
    ['a new installation', 'a', { hasBackupKeys: false, clusterId: 'other' }, 'point'],
    ['a cluster whose keys were deleted', 'abd', { hasBackupKeys: false }, 'ambiguous'],
    ['stopped data, which may be stale', 'abd', { isRunning: false }, 'ambiguous'],
    ['an unreadable database', 'abd', { hasBackupKeys: null }, 'ambiguous'],
  ])('with %s', (_, names, facts, kind) => {
    expect(chooseMembers(point, { ...local, voters: peers(names), ...facts }).kind).toBe(kind);
  });

  test('may have several URLs each, but share neither a name nor an address', () => {
    const members = parseInitialCluster('b=http://b:1/,a=http://a:2,a=http://a:1');
    expect(initialClusterOf(members)).toBe('a=http://a:1,a=http://a:2,b=http://b:1');
    expect(areDistinct(members)).toBe(true);
    expect(areDistinct(parseInitialCluster('a=http://a:1,b=https://a:1'))).toBe(false);
    expect(areDistinct([peer('a'), { ...peer('b'), name: 'a' }])).toBe(false);
  });
});

test('S2: a member waits for every etcd that is not known to be of its cluster', () => {
  const probed = probe({ a: etcd('new'), b: etcd('old'), c: unidentified, d: { kind: 'none' } });
  expect(peersInTheWay(probed, 'new').map(({ name }) => name)).toEqual(['b', 'c']);
});

test.each<[string, string, Record<string, PeerAnswer>, string]>([
  ['all answer', 'abc', { b: etcd('old'), c: etcd('old') }, ''],
  ['one is silent', 'abc', { b: etcd('old') }, ''],
  ['two are silent', 'abc', { b: unidentified }, 'bc'],
  ['one is restored', 'abc', { b: etcd('new') }, ''],
  ['two are left out', 'a', { b: etcd('old'), c: etcd('old') }, 'bc'],
  ['two are left out, and one is wiped', 'a', { b: etcd('empty'), c: etcd('old') }, ''],
])('S2: the old members that could form a quorum if %s', (_, members, answers, expected) => {
  const next = { clusterId: 'new', members: peers(members), own: peer('a') };
  const old = [{ clusterId: 'old', voters: peers('abc') }];
  expect(possibleOldQuorum(old, next, probe(answers))).toEqual(peers(expected));
});

test("S2: --yes gives up a possible quorum only with the restore point's lineage", () => {
  const confirms = (lineage: string | null, oldQuorum: string, isYes = true) =>
    isConfirmedByFlags({ isYes, lineage }, { oldQuorum: peers(oldQuorum), lineage: 'oak' });
  expect([confirms('oak', 'bc'), confirms(null, '')]).toEqual([true, true]);
  for (const other of [null, 'elm', 'latest']) expect(confirms(other, 'bc')).toBe(false);
  expect(confirms('oak', '', false)).toBe(false);
});

test('a member has served once it has published its client URLs in the new cluster', () => {
  const answer = (clusterId: string, clientUrls: string[]): PeerAnswer => ({
    ...{ kind: 'etcd', clusterId },
    members: [{ ...peer('a'), clientUrls, learner: false }],
  });
  expect(hasServed(peer('a'), 'new', answer('new', ['https://a:2379']))).toBe(true);
  expect(hasServed(peer('a'), 'new', answer('new', []))).toBe(false);
  expect(hasServed(peer('a'), 'new', answer('old', ['https://a:2379']))).toBe(false);
});
