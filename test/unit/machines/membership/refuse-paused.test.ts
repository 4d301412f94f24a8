import { expect, test } from 'vitest';
import type {
  ClusterEvidence,
  MembershipChange,
} from '../../../../machines/membership/evidence.ts';
import { refuseChange } from '../../../../machines/membership/refuse-change.ts';
import { refuseRestart } from '../../../../machines/membership/refuse-restart.ts';
import {
  evidence,
  removalOfGone as gone,
  member,
  peer,
  peerUrlOf,
  policy,
  status,
  statuses,
} from '../../../support/builders.ts';

const pause = { by: 'ann@db1', why: 'moving racks' };
const peerUrl = peerUrlOf('c');
const two = [member('a'), member('b')];
const withLearner = [...two, member('c', { learner: true })];
const caughtUp = { ...statuses('a', 'b'), mc: status('c', { learner: true }) };
const lostDisk = { kind: 'sameAddress', peerUrl } as const;

test.each<[string, MembershipChange, Partial<ClusterEvidence>]>([
  ['removed', gone, {}],
  ['replaced', { kind: 'remove', memberId: 'mc', ground: lostDisk }, {}],
  ['added', { kind: 'addLearner', peerUrl }, { members: two }],
  ['promoted', { kind: 'promote', memberId: 'mc' }, { members: withLearner, statuses: caughtUp }],
])('S14: in a paused cluster no member is %s', (_, change, changes) => {
  expect(refuseChange(change, evidence(changes), policy)).toBeNull();
  expect(refuseChange(change, evidence({ ...changes, pause }), policy)).toEqual({
    rule: 'S14',
    sentence: 'the cluster is paused by ann@db1 (moving racks)',
    command: 'e2d cluster resume',
    remedies: [expect.objectContaining({ args: ['cluster', 'resume'] })],
  });
});

test.each<MembershipChange>([
  { kind: 'move', memberId: 'ma', peerUrl: peerUrlOf('x'), isUnheard: true },
  { kind: 'relist', memberId: 'ma', peerUrls: ['https://a:2380'] },
])('S14: in a paused cluster no peer URL is changed: $kind', (change) => {
  expect(refuseChange(change, evidence({ pause }), policy)?.command).toBe('e2d cluster resume');
});

test('S14: in a paused cluster no etcd is restarted', () => {
  const healthy = {
    statuses: statuses('a', 'b', 'c'),
    peers: [peer('b', { status: 'running' }), peer('c', { status: 'running' })],
  };
  expect(refuseRestart(evidence(healthy))).toBeNull();
  expect(refuseRestart(evidence({ ...healthy, pause }))).toMatchObject({ rule: 'S14' });
});

test('S1: an unreadable pause record still pauses the cluster', () => {
  const unreadablePause = { by: null, why: null };
  expect(refuseChange(gone, evidence({ pause: unreadablePause }), policy)).toMatchObject({
    sentence: 'the cluster is paused by an unknown operator (reason unreadable)',
  });
});
