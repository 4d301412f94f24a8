import { describe, expect, test } from 'vitest';
import type { Peer } from '../../../../machines/facts.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import type { NodeEvent } from '../../../../machines/node/events.ts';
import { snapshotReport } from '../../../../src/cluster/backup/reports/snapshot-status.ts';
import { ownProbeEveryMs } from '../../../../src/cluster/shared/probe-intervals.ts';
import { status, statuses } from '../../../support/builders.ts';
import { type ChartRun, observed, probed } from '../../../support/chart-run.ts';
import {
  beforeBackup,
  followedUpTo,
  keptWriter,
  laggingWriter,
  ledBy,
  threeMembers,
  writerGossip,
} from '../../../support/writer-walks.ts';

const timeout = { code: 'deadline', message: 'no answer' };
const missedProbe = probed({ status: timeout, linearizable: timeout, serializable: timeout });
const writes = { writesBackup: true } as const;
const lags = { backupLags: true } as const;

function roleOf(run: ChartRun): string {
  const { writesBackup, backupLags } = announcementOf(run.snapshot);
  const isFollowing = run.running.includes('followChanges');
  return `${isFollowing ? 'follows' : 'idle'}${writesBackup ? ', claims' : ''}${backupLags ? ', lags' : ''}`;
}

describe('the writer', () => {
  test('keeps the backup after a change of leader and a missed probe', () => {
    const run = keptWriter();
    expect([roleOf(run), run.state]).toEqual([
      'follows, claims',
      expect.stringContaining('backup.resting'),
    ]);
    run.send(missedProbe);
    expect(roleOf(run)).toBe('follows, claims');
    expect(run.state, 'a snapshot needs quorum').toContain('backup.idle');
    run.send(ledBy('b'));
    expect(run.state).toContain('backup.resting');
    expect(run.delayOf('writerLagLimit')).toBeUndefined();
  });

  test('S30: asks for a successor after two backup delays, and keeps trying', () => {
    const run = keptWriter().send(ledBy('b', 910)).send(followedUpTo(905));
    expect(run.delayOf('writerLagLimit')).toBe(10_000);
    run.elapse('writerLagLimit').send(writerGossip(writes));
    expect(roleOf(run)).toBe('follows, lags');
    run.send(ledBy('b', 990)).send(followedUpTo(910));
    expect(roleOf(run), 'it still holds later changes').toBe('follows, lags');
    expect(roleOf(run.send(followedUpTo(990)))).toBe('idle');
  });

  test('keeps the role if it catches up before it has a successor', () => {
    expect(roleOf(laggingWriter().send(followedUpTo(910)))).toBe('follows, claims');
  });

  test('S30: steps down without quorum, even if it still stores old revisions', () => {
    const leader = status('b', { leaderId: 'mb', revision: 950 });
    const run = keptWriter().send(observed(1, { members: threeMembers, statuses: { mb: leader } }));
    run.send(missedProbe).send(followedUpTo(901)).send(followedUpTo(902));
    expect(run.contextOf('backup')).toMatchObject({ awaitedRevision: 950 });
    expect(roleOf(run.elapse('writerLagLimit'))).toBe('idle');
  });

  const reason = { kind: 'killed', sentence: 'It was killed.' } as const;
  test.each<[string, NodeEvent]>([
    ['its etcd exits', { type: 'etcd.exited', atMs: 0, reason }],
    ['its e2d stops', { type: 'operator.stop.requested' }],
    ['its member is damaged', ledBy('b', 900, { isDamaged: true })],
    ['the leader writes too', writerGossip(writes)],
    ['a node of an earlier release runs', writerGossip({}, { keepsWriter: undefined as never })],
  ])('steps down at once if %s', (_, event) => {
    expect(roleOf(keptWriter().send(event))).toBe('idle');
  });

  test('stays if a second writer neither leads nor has a smaller name', () => {
    expect(roleOf(keptWriter().send(writerGossip({}, writes)))).toBe('follows, claims');
  });

  test('stands by like any other node once it has lost the role', () => {
    const run = keptWriter().send(writerGossip(writes));
    const idleProbeMs = ownProbeEveryMs(run.snapshot);
    run.send(writerGossip({ liveness: 'failed' }));
    expect(roleOf(run)).toBe('idle');
    expect(ownProbeEveryMs(run.snapshot)).toBeLessThan(idleProbeMs);
    expect(roleOf(run.elapse('standInPause').send(followedUpTo(900)))).toBe('follows, claims');
  });
});

describe('the leader', () => {
  test.each<[string, Partial<Peer>, string]>([
    ['works', {}, 'idle'],
    ['has missed a probe', { status: 'starting' }, 'idle'],
    ['is suspected by gossip', { liveness: 'suspect' }, 'idle'],
    ['has failed', { liveness: 'failed' }, 'resting'],
    ['has left', { liveness: 'left' }, 'resting'],
    ['has another lineage', { lineage: 'l0' }, 'resting'],
  ])('if the writer %s', (_, writer, state) => {
    const run = beforeBackup().send(writerGossip({ ...writes, ...writer }));
    expect(run.state).toContain(`backup.${state}`);
  });

  test('names the writer in its status', () => {
    const run = beforeBackup().send(writerGossip(writes));
    const clock = { nowMs: () => 0, wallTime: () => new Date(0) };
    expect(snapshotReport(run.snapshot, clock)?.writer).toBe('b');
  });

  test('takes over from a suspected writer whose etcd is unreachable', () => {
    const run = beforeBackup().send(writerGossip({ ...writes, liveness: 'suspect' }));
    run.send(observed(1, { members: threeMembers, statuses: statuses('a', 'c') }));
    expect(run.state).toContain('backup.resting');
  });

  test('S30: takes over from a writer whose backups do not arrive', () => {
    const run = beforeBackup().send(writerGossip(writes));
    expect(run.send(probed({ snapshotsAreMissed: true })).state).toContain('backup.resting');
  });
});

test.each<[string, Partial<Peer>, Partial<Peer>, string]>([
  ['lags', lags, {}, 'standingBy'],
  ['is damaged', { isDamaged: true }, {}, 'standingBy'],
  ['lags, and so does its successor', lags, lags, 'idle'],
  ['lags, and has a successor', lags, writes, 'idle'],
  ['is about to transfer leadership', { status: 'stopping' }, {}, 'idle'],
  ['has left', { status: 'stopping', liveness: 'left' }, {}, 'standingBy'],
])('a follower, if the leader’s node %s', (_, leader, other, state) => {
  const run = beforeBackup().send(ledBy('b')).send(writerGossip(leader, other));
  expect(run.state).toContain(`backup.${state}`);
});
