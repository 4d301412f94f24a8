import { expect, test } from 'vitest';
import type { BackupHealthReport, StatusReport } from '../../../../machines/status-report.ts';
import {
  differencesOf,
  type MemberView,
} from '../../../../src/cluster/membership/compare-members.ts';
import { healthOf, verdictOf } from '../../../../src/node/reports/health.ts';
import { degraded } from '../../cli/status-example.ts';

const [member] = degraded.members;
if (member === undefined) throw new Error('the example has members');
const members = ['m1', 'm2', 'm3'].map((name) => ({ ...member, name }));
const healthy: StatusReport = { ...degraded, members, waitingFor: null, snapshots: null };
const withBackup = (health: Partial<BackupHealthReport>) =>
  ({ snapshots: { health } }) as Partial<StatusReport>;

test.each<[string, Partial<StatusReport>, string]>([
  ['all voters are healthy', {}, 'well'],
  ['a voter is missing', { members: members.slice(1) }, 'degraded'],
  [
    'a voter is unhealthy',
    { members: [{ ...member, health: 'unhealthy' }, ...members.slice(1)] },
    'degraded',
  ],
  [
    'a member is still a learner',
    { members: [...members, { ...member, learner: true }] },
    'degraded',
  ],
  [
    'the node is waiting',
    { waitingFor: { rule: 'S1', sentence: 'it waits', command: null } },
    'degraded',
  ],
  ['a member is damaged', withBackup({ damagedMembers: ['m1'] }), 'degraded'],
  ['the backup is disputed', withBackup({ isDisputed: true }), 'degraded'],
  [
    'a member has skipped writes',
    { members: [{ ...member, lacksWrites: true }, ...members.slice(1)] },
    'degraded',
  ],
  ['only the backup is unhealthy', withBackup({ lacksKey: true }), 'well'],
  ['there is no quorum', { quorum: { state: 'lost', sinceMs: 5, witnesses: [] } }, 'down'],
  ['etcd is not serving', { etcd: { ...healthy.etcd, state: 'starting' } }, 'down'],
  ['etcd rejects writes', { etcd: { ...healthy.etcd, alarms: ['nospace'] } }, 'down'],
])('health when %s', (_, changes, health) => {
  for (const warnings of [[], ['any warning']]) {
    const report = { ...healthy, ...changes, warnings };
    expect(healthOf(report)).toBe(health);
    expect(verdictOf(report) === 'well').toBe(health === 'well' && warnings.length === 0);
  }
});

test('names the members that differ', () => {
  const view: MemberView = {
    name: 'a',
    clientUrl: 'http://a:2379',
    clusterId: 'c1',
    leader: 'a',
    members: 'a, b, c',
    version: '3.6.14',
    revision: 9,
    hash: null,
  };
  const b = { ...view, name: 'b' };
  expect(differencesOf([view, b])).toEqual([]);
  const unreachable = { ...view, name: 'c', revision: null, leader: null, hash: null };
  expect(differencesOf([view, { ...b, leader: 'b' }, unreachable])).toEqual([
    'c is unreachable',
    'the members follow different leaders (a: a; b: b)',
  ]);
});
