import { expect, test } from 'vitest';
import { lacksWrites, problemOf } from '../../../../../machines/member-health.ts';
import { EtcdError } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import {
  stallTracker,
  withStalls,
} from '../../../../../src/adapters/etcd/probes/stalled-members.ts';
import { member, status } from '../../../../support/builders.ts';
import { scriptedEndpoint } from '../scripted-endpoint.ts';

const at = (leader: number, follower: number) => ({
  ma: status('a', { raftIndex: leader }),
  mb: status('b', { raftIndex: follower, raftAppliedIndex: 1 }),
});

test.each([
  ['is stuck', [at(9, 5), at(9, 5), at(12, 5)], 1_000, 2_000],
  ['moves again', [at(9, 5), at(9, 5), at(900, 6)], 1_000, undefined],
  ['was idle until now', [at(5, 5), at(5, 5), at(6, 5)], 1_000, undefined],
  ['was not watched for long (S17)', [at(9, 5), at(9, 5)], 60_000, 2_000],
])('measures the stall of a follower that %s', (_, probes, everyMs, stalledMs) => {
  const track = stallTracker();
  const last = probes.map((probe, index) => track(probe, index * everyMs)).at(-1);
  expect(last?.['mb']?.stalledMs).toBe(stalledMs);
});

const timesOut = () => Promise.reject(new EtcdError('deadline', 'too slow'));

test.each([
  ['catches up', async () => null, 9, undefined],
  ['is slow, but advances', timesOut, 6, undefined],
  ['receives nothing', timesOut, 5, 3_000],
])('S14: before a stop, checks a follower that %s', async (_, get, raftIndex, stalledMs) => {
  const later = async () => ({ ...status('b', { raftIndex }), alarms: [] });
  const found = new Map([['mb', scriptedEndpoint('http://b:1', { get, status: later })]]);
  const { statuses } = await withStalls(
    { statuses: at(9, 5), faults: {}, found },
    new AbortController().signal,
  );
  expect(statuses['mb']?.stalledMs).toBe(stalledMs);
});

test.each([
  ['applies nothing', () => ({ raftAppliedIndex: 5, revision: 4 }), 'not-applying'],
  ['applies slowly', (step: number) => ({ raftAppliedIndex: 5 + step, revision: 4 }), null],
  ['has all writes, but an old applied index', () => ({ raftAppliedIndex: 5 }), null],
])('S14: status and a stop agree on a follower that %s', async (_, applied, problem) => {
  const probe = (step: number) => ({ ma: status('a'), mb: status('b', applied(step)) });
  const track = stallTracker();
  const tracked = [0, 1, 2].map((step) => track(probe(step), step * 2_000)).at(-1) ?? {};
  const later = async () => ({ ...probe(1).mb, alarms: [] });
  const found = new Map([['mb', scriptedEndpoint('http://b:1', { get: timesOut, status: later })]]);
  const { signal } = new AbortController();
  const { statuses } = await withStalls({ statuses: probe(0), faults: {}, found }, signal);
  expect([tracked, statuses].map((one) => problemOf(member('b'), one))).toEqual([problem, problem]);
});

test.each([
  ['the same index', { raftAppliedIndex: 100, revision: 51 }, true],
  ['a lag that is too small', { raftAppliedIndex: 98, revision: 51 }, true],
  ['a lag that explains it', { raftAppliedIndex: 94, revision: 51 }, false],
  ['no leader', { raftAppliedIndex: 100, revision: 51, leaderId: null }, false],
])('S38: a member has a lower revision, and %s', (_, own, isNamed) => {
  const track = stallTracker();
  const ma = status('a', { raftIndex: 100, raftAppliedIndex: 100, revision: 57 });
  const probe = (mb = status('b', { raftIndex: 100, ...own })) => track({ ma, mb }, 0);
  const named = [probe(), probe(), probe(), probe()].map((seen) => lacksWrites(seen['mb']));
  expect(named).toEqual([false, false, false, isNamed]);
  expect(lacksWrites(probe()['ma'])).toBe(false);
  const level = { ma, mb: { ...ma, memberId: 'mb' } };
  expect(lacksWrites(track(level, 0)['mb'])).toBe(isNamed);
  expect(lacksWrites(track(level, 21_000)['mb'])).toBe(false);
});

test('S38: a probe that cannot tell does not hide skipped writes', () => {
  const track = stallTracker();
  const ma = status('a', { raftIndex: 200, raftAppliedIndex: 200, revision: 99 });
  const mb = status('b', { raftIndex: 200, raftAppliedIndex: 200, revision: 100 });
  const isNamed = (statuses, atMs = 0) => lacksWrites(track(statuses, atMs)['ma']);
  expect([1, 2, 3, 4].map(() => isNamed({ ma, mb })).at(-1)).toBe(true);
  expect(isNamed({ ma, mb: { ...mb, raftIndex: 201 } })).toBe(true);
  // It has the revision of entry 201, but does not report that entry as applied yet.
  expect(isNamed({ ma: { ...ma, raftIndex: 201, revision: 100 }, mb })).toBe(true);
  expect(isNamed({ mb })).toBe(false);
  expect(isNamed({ ma }, 20_000)).toBe(true);
  expect(isNamed({ ma }, 21_000)).toBe(false);
});
