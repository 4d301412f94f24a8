import { expect, test } from 'vitest';
import type { StatusReport } from '../../../../machines/status-report.ts';
import { nextRecord, type ReadinessFacts } from '../../../../src/node/readiness/next-record.ts';
import type { ReadinessRecord } from '../../../../src/node/readiness/record.ts';
import { identity, member, peerUrlOf } from '../../../support/builders.ts';
import { degraded } from '../../cli/status-example.ts';

const [own] = degraded.members;
if (own === undefined) throw new Error('the example has members');
const etcd = { ...degraded.etcd, memberId: own.id, accessDenied: false };
const lockedOut = { etcd: { ...etcd, state: 'unhealthy', accessDenied: true }, members: [] };
const starting = { etcd: { ...etcd, state: 'starting', accessDenied: null }, members: [] };
const members = [member('a'), member('b'), member('c', { learner: true })];
const context: ReadinessFacts['context'] = {
  probe: null,
  observation: { members, statuses: {}, progress: null },
  data: { kind: 'none' },
  identity: identity('a', { memberId: member('a').id }),
};

function next(
  before: Partial<ReadinessRecord>,
  changes: Partial<StatusReport>,
  facts: Partial<ReadinessFacts> = {},
) {
  const report = { ...degraded, etcd, ...changes };
  const all = { revision: 'new', report, context, watchedMs: 0, ...facts };
  return nextRecord({ worked: 'old', voters: [], ...before }, all);
}

test('a pod template has worked once e2d has seen its voter serve, and has logged in', () => {
  const { hostname, port } = new URL(peerUrlOf('b'));
  expect(next({ veto: 'joining' }, {})).toEqual({
    worked: 'new',
    launched: 'new',
    voters: [`${hostname} ${port}`],
  });
  expect(next({}, { etcd: { ...etcd, accessDenied: true } }).worked).toBe('old');
  expect(next({}, { etcd: { ...etcd, accessDenied: null } }).worked).toBe('old');
});

test('S16: an e2d that is locked out or starting takes nothing back', () => {
  for (const report of [lockedOut, starting]) {
    expect(next({ worked: 'new' }, report)).toMatchObject({ worked: 'new', veto: undefined });
  }
  expect(next({ veto: 'joining' }, starting).veto).toBe('joining');
  expect(next({ veto: 'joining' }, lockedOut).veto).toBeUndefined();
});

test('a learner and the etcd of another cluster are vetoed', () => {
  expect(next({}, { members: [{ ...own, learner: true }] }).veto).toBe('joining');
  const error = { code: 'foreign-cluster', message: 'another cluster' };
  const probe = { status: error, linearizable: error, serializable: error, alarms: [] };
  expect(next({}, starting, { context: { ...context, probe } }).veto).toBe('foreign');
});

test('S33: the veto of a split outlasts a restart of e2d, and ends with the split', () => {
  const split = { otherClusterId: 'c2', otherNodes: ['x'], staysReady: false };
  expect(next({}, { split }).veto).toBe('split');
  expect(next({}, { split: { ...split, staysReady: true } }).veto).toBeUndefined();
  expect(next({ veto: 'split' }, {}).veto).toBe('split');
  expect(next({ veto: 'split' }, {}, { watchedMs: 15_000 }).veto).toBeUndefined();
});

test('an etcd that has not served may lack a leader only if no peer has reported one', () => {
  const later = { watchedMs: 15_000 };
  const quorum = { ...degraded.quorum, witnesses: ['b'] };
  expect(next({}, starting).launched).toBeUndefined();
  expect(next({}, { ...starting, quorum }, later).launched).toBeUndefined();
  expect(next({}, starting, later)).toMatchObject({ launched: 'new', worked: 'old' });
});

test('S22: data from another address is not ready before it has had quorum', () => {
  const moved = { ...context.identity, movedFrom: 'http://a.old:2380' };
  const facts = { watchedMs: 15_000, context: { ...context, identity: moved } };
  const quorum = { ...degraded.quorum, state: 'lost' } as const;
  expect(next({}, { ...starting, quorum }, facts).launched).toBeUndefined();
  expect(next({}, { quorum }, facts).launched).toBeUndefined();
  expect(next({}, {}, facts).launched).toBe('new');
  expect(next({ launched: 'new' }, { ...starting, quorum }, facts).launched).toBe('new');
});
