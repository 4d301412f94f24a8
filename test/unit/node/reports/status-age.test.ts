import { expect, test } from 'vitest';
import { statusReport } from '../../../../src/node/reports/status.ts';
import { member, statuses } from '../../../support/builders.ts';
import { type ChartRun, observed, probed, settledVoter } from '../../../support/chart-run.ts';

const inputs = {
  processId: 1,
  stateSinceMs: 0,
  quorumSinceMs: 0,
  lastErrorAgeMs: 90_000,
  warnings: [],
  certificates: [],
  search: null,
  room: null,
  clock: { nowMs: () => 60_000, wallTime: () => new Date(0) },
};
const fault = { code: 'no-leader', message: 'no leader' } as const;
const reportOf = ({ snapshot }: ChartRun) => statusReport(snapshot, inputs);

function healthyThree(): ChartRun {
  const members = ['a', 'b', 'c'].map((name) => member(name));
  return settledVoter().send(observed(10_000, { members, statuses: statuses('a', 'b', 'c') }));
}

test('S24: members that died with the quorum are not shown as healthy any more', () => {
  const run = healthyThree();
  expect(reportOf(run)).toMatchObject({ membersAgeMs: 50_000 });
  run.send(probed({ linearizable: fault }));
  run.send({ type: 'members.unlisted', atMs: 58_000, fault, statuses: statuses('a') });
  const { members, membersAgeMs, waitingFor } = reportOf(run);
  expect(members.map(({ name, health }) => [name, health])).toEqual([
    ['a', 'leaderless'],
    ['b', 'unhealthy'],
    ['c', 'unhealthy'],
  ]);
  expect(membersAgeMs).toBe(2_000);
  expect(waitingFor?.sentence).toContain('It needs 2 of 3 voters, but only a is reachable');
});

test('S24: a member that has lost quorum is not shown as healthy from an earlier response', () => {
  const run = healthyThree().send(probed({ linearizable: fault }));
  const { members } = reportOf(run);
  expect(members.map(({ health }) => health)).toEqual(['leaderless', 'healthy', 'healthy']);
});

test('S24: a removed member is not waited for, even if the list was read without quorum', () => {
  const run = healthyThree().send(probed({ linearizable: fault }));
  const members = ['a', 'b'].map((name) => member(name));
  run.send({ type: 'members.unlisted', atMs: 58_000, fault, members, statuses: statuses('a') });
  expect(reportOf(run).members.map(({ name }) => name)).toEqual(['a', 'b']);
  expect(reportOf(run).waitingFor?.sentence).not.toMatch(/\bc\b/);
});

test.each([
  ['continues after a slow response', 16_000, 12_000],
  ['restarts after a longer gap', 19_000, 19_000],
])('S1: a suspicion %s, and the gap itself is not evidence', (_, atMs, sinceMs) => {
  const run = healthyThree();
  const members = ['a', 'b', 'c'].map((name) => member(name));
  run.send({ type: 'gossip.changed', atMs: 11_000, peers: [] });
  const suspicionsAt = (now: number) =>
    run.send(observed(now, { members, statuses: statuses('a', 'b') })).snapshot.context.suspicions;
  suspicionsAt(12_000);
  const [before] = suspicionsAt(13_000);
  expect(before).toMatchObject({ memberId: 'mc', sinceMs: 12_000 });
  run.send({ type: 'members.unlisted', atMs: 14_000, fault, statuses: statuses('a') });
  expect(run.snapshot.context.suspicions).toEqual([before]);
  expect(suspicionsAt(atMs)).toMatchObject([{ memberId: 'mc', sinceMs }]);
});

test('S24: an earlier failure is reported with its age', () => {
  const run = settledVoter().send({ type: 'operator.stop.requested' }).fails('handOverLeadership');
  expect(reportOf(run).warnings).toEqual(['last failure, 1m30s ago: handOverLeadership failed']);
});

test('S24: members are reported as unknown once they are no longer probed', () => {
  const run = healthyThree().send({ type: 'operator.stop.requested' });
  expect(reportOf(run)).toMatchObject({ members: [], membersAgeMs: null, leader: null });
});
