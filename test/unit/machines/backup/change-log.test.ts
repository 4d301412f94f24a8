import { describe, expect, test } from 'vitest';
import { recentReplacements, replacementPauseMs } from '../../../../machines/backup/change-log.ts';
import { recordRestoreTests } from '../../../../machines/backup/restore-tests.ts';
import type { FollowedChanges } from '../../../../machines/backup/snapshot-facts.ts';
import { snapshotIsDue } from '../../../../machines/backup/taking-snapshots.ts';
import type { Peer } from '../../../../machines/facts.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import { votersKeyOf } from '../../../../machines/quorum.ts';
import { changesWarning } from '../../../../src/cluster/backup/reports/snapshot-status.ts';
import { clusterEventReporter } from '../../../../src/node/reports/cluster-events.ts';
import { member, peer, settings, status, statuses } from '../../../support/builders.ts';
import { type ChartRun, observed, probed, settledVoter } from '../../../support/chart-run.ts';
import {
  expectIntendedChange,
  replacing,
  withoutEffect,
} from '../../../support/intended-change.ts';

const hourMs = 3_600_000;
const snapshots = {
  intervalMs: 60_000,
  verifyIntervalMs: null,
  presumeLostAfterMs: null,
  backupDelayMs: 5_000,
  fullIntervalMs: 24 * hourMs,
};
const taken = { kind: 'taken', id: 's1', revision: 900, storedBytes: 10, atMs: 0 } as const;
const pruned = { atMs: 0, kept: 1, removed: 0, refusal: null };

/** A node that has taken a full snapshot and is running continuous backup from it. */
function withContinuousBackup(more: Partial<FollowedChanges> = {}): ChartRun {
  const run = settledVoter(settings('a', { snapshots })).elapse('snapshotPause');
  run.done('takeSnapshot', taken).done('thinStore', pruned);
  return reportChanges(run, more);
}

function reportChanges(run: ChartRun, more: Partial<FollowedChanges> = {}): ChartRun {
  const changes = { snapshotId: 's1', revision: 900, waits: false, ...more };
  return run.send({ type: 'changes.followed', atMs: 0, changes });
}

const writeUpTo = (run: ChartRun, revision: number) =>
  run.send(probed({ status: status('a', { revision }) }));

describe('continuous backup', () => {
  test('starts after a full snapshot, on the node that takes snapshots', () => {
    const run = settledVoter(settings('a', { snapshots }));
    expect(run.state).toContain('changes.idle');
    run.elapse('snapshotPause');
    expect(run.input('takeSnapshot').mayContinue).toBe(true);
    run.done('takeSnapshot', taken).done('thinStore', pruned);
    expect(run.input('followChanges')).toEqual({ snapshotId: 's1' });
    const { backupDelayMs: _, ...withoutEffect } = snapshots;
    const other = settledVoter(settings('a', { snapshots: withoutEffect })).elapse('snapshotPause');
    expect(other.input('takeSnapshot').mayContinue).toBeUndefined();
    other.done('takeSnapshot', taken).done('thinStore', pruned);
    expect(other.state).toContain('changes.idle');
    run.send(probed({ status: status('a', { leaderId: 'mb' }) }));
    expect(run.state).toContain('changes.idle');
  });

  test('uploads pending changes, retries after a failure, and then uploads newer changes', () => {
    const run = withContinuousBackup({ revision: 905, waits: true });
    expect(run.input('storeChanges')).toMatchObject({ snapshotId: 's1', reason: { rule: 'S6' } });
    run.fails('storeChanges');
    expect(run.state).toContain('changes.following.failing');
    run.elapse('changesRetry');
    reportChanges(run, { revision: 910, waits: true });
    run.done('storeChanges', { snapshotId: 's1', revision: 905, atMs: 1 });
    expect(run.running).toContain('storeChanges');
    run.done('storeChanges', { snapshotId: 's1', revision: 910, atMs: 2 });
    expect(run.state).toContain('changes.following.waiting');
    expect(run.snapshot.context.changes).toMatchObject({ failures: 0, stored: { revision: 910 } });
  });

  test('postpones full snapshots until many revisions have accumulated', () => {
    const run = writeUpTo(withContinuousBackup(), 950);
    run.elapse('snapshotPause');
    expect(run.state).toContain('backup.resting');
    reportChanges(run, { revision: 1_000_900 });
    run.elapse('snapshotPause');
    expect(run.running).toContain('takeSnapshot');
    run.done('takeSnapshot', { ...taken, id: 's2', revision: 1_000_900 });
    expect(run.input('followChanges')).toEqual({ snapshotId: 's2' });
  });

  test('takes a full snapshot when the change log reaches 1 GiB', () => {
    const run = writeUpTo(withContinuousBackup({ storedBytes: 2 ** 30 - 1 }), 950);
    run.elapse('snapshotPause');
    expect(run.state).toContain('backup.resting');
    reportChanges(run, { storedBytes: 2 ** 30 });
    run.elapse('snapshotPause');
    expect(run.running).toContain('takeSnapshot');
  });

  test('falls back to full snapshots when it fails, unless the backup store is unreachable', () => {
    const run = writeUpTo(withContinuousBackup({ isStuck: true }), 950);
    run.elapse('snapshotPause');
    expect(run.running).toContain('takeSnapshot');
    const denied = writeUpTo(withContinuousBackup({ waits: true }), 950);
    denied.fails('storeChanges', 'E2D_STORE_DENIED').elapse('snapshotPause');
    expect(denied.running).toContain('takeSnapshot');
    const unreachable = writeUpTo(withContinuousBackup({ waits: true }), 950);
    unreachable.fails('storeChanges', 'E2D_STORE_UNREACHABLE').elapse('snapshotPause');
    expect(unreachable.state).toContain('backup.resting');
  });

  test('falls back to full snapshots while a peer’s e2d is too old to restore changes', () => {
    const oldPeer = peer('b', { status: 'running', lineage: 'l1' });
    const run = writeUpTo(withContinuousBackup(), 950).send({
      type: 'gossip.changed',
      atMs: 0,
      peers: [oldPeer],
    });
    expect(run.state).toContain('changes.idle');
    expect(changesWarning(run.snapshot.context)).toContain('e2d on b is too old');
    run.elapse('snapshotPause').done('takeSnapshot', { ...taken, id: 's2', revision: 950 });
    run.send({ type: 'gossip.changed', atMs: 0, peers: [{ ...oldPeer, readsChanges: true }] });
    expect(run.input('followChanges')).toEqual({ snapshotId: 's2' });
  });

  test('uploads the last changes at shutdown, unless the backup store fails or is slow', () => {
    const id = 'storeLastChanges';
    const stopped = (run: ChartRun) =>
      run.send({ type: 'operator.stop.requested' }).done('takeSnapshot', taken, 'takeLastSnapshot');
    const run = stopped(withContinuousBackup());
    expect(run.input('storeChanges', id)).toMatchObject({ areLast: true });
    run.done('storeChanges', { snapshotId: 's1', revision: 905, atMs: 1 }, id);
    const others = [
      stopped(withContinuousBackup()).fails(id),
      stopped(withContinuousBackup()).elapse('lastChangesDeadline'),
    ];
    for (const one of [run, ...others]) expect(one.state).toContain('stopping.handingOver');
  });

  test('uploads the last changes at shutdown even on a node that was not writing them', () => {
    const run = withContinuousBackup().send(probed({ status: status('a', { leaderId: 'mb' }) }));
    run.send({ type: 'operator.stop.requested' }).done('takeSnapshot', taken, 'takeLastSnapshot');
    expect(run.input('storeChanges', 'storeLastChanges')).toMatchObject({
      areLast: true,
      lineage: 'l1',
    });
    run.done('storeChanges', null, 'storeLastChanges').fails('handOverLeadership');
    expectIntendedChange('last-changes-on-every-node', run, withoutEffect('storeLastChanges'));
  });

  test('triggers unscheduled snapshots while it is stuck, at most once per interval', () => {
    const scheduled = { ...snapshots, isScheduled: true } as const;
    const { context } = writeUpTo(withContinuousBackup({ isStuck: true }), 950).snapshot;
    const own = { ...context, settings: settings('a', { snapshots: scheduled }) };
    expect(snapshotIsDue({ ...own, observedAtMs: 10_000 })).toBe(false);
    expect(snapshotIsDue({ ...own, observedAtMs: 60_000 })).toBe(true);
    const peers = [peer('b', { status: 'running', lineage: 'l1' })];
    expect(snapshotIsDue({ ...own, observedAtMs: 60_000, peers })).toBe(false);
  });

  test.each([
    [12, 12, null],
    [23.5, 23.3, 's1'],
    [23.9, 0.4, null],
    [0.5, 24, 's1'],
  ])(
    'at hour %d, %d hours after the last restore test, selects %s for testing',
    (hours, hoursSinceTest, toProve) => {
      const daily = settings('a', { snapshots: { ...snapshots, verifyIntervalMs: 24 * hourMs } });
      const now = {
        ...withContinuousBackup().snapshot.context,
        settings: daily,
        observedAtMs: hours * hourMs,
      };
      const restoreTestStatus = { latest: null, ageMs: hoursSinceTest * hourMs, newestId: 's1' };
      expect(recordRestoreTests(now, restoreTestStatus)).toMatchObject({ backup: { toProve } });
    },
  );

  test('restarts from a new snapshot immediately when the change log cannot be continued', () => {
    const run = withContinuousBackup({ ended: 'etcd compacted revisions' });
    expect(run.state).toContain('changes.idle');
    expect(replacementPauseMs(run.snapshot.context)).toBe(0);
    run.elapse('replacementPause');
    expect(run.input('takeSnapshot').mayContinue).toBeUndefined();
    expect(run.input('takeSnapshot')).toMatchObject({ replaces: 's1', startsLog: true });
    run.done('takeSnapshot', { ...taken, id: 's2', revision: 950 });
    expect(run.input('followChanges')).toEqual({ snapshotId: 's2' });
    expectIntendedChange(
      'replacement-snapshot',
      run,
      replacing('replacementPause', 'snapshotPause'),
    );
  });

  test('continues during a snapshot for changed users, and such snapshots back off', () => {
    const run = withContinuousBackup();
    const pausesMs = ['s1', 's2', 's3', 's4'].map((snapshotId, at) => {
      reportChanges(run, { snapshotId, usersChanged: true });
      const pauseMs = replacementPauseMs({ ...run.snapshot.context, observedAtMs: 0 });
      run.elapse('replacementPause');
      expect(run.input('followChanges')).toEqual({ snapshotId });
      run.done('takeSnapshot', { ...taken, id: `s${at + 2}` });
      return pauseMs;
    });
    expect(pausesMs).toEqual([0, 1_000, 2_000, 4_000]);
    const { context } = reportChanges(run, { snapshotId: 's5', usersChanged: true }).snapshot;
    expect(recentReplacements({ ...context, observedAtMs: hourMs })).toBe(0);
  });

  test('takes a new snapshot when a restore test fails, and tests it soon', () => {
    const daily = { ...snapshots, verifyIntervalMs: 24 * hourMs };
    const run = settledVoter(settings('a', { snapshots: daily })).elapse('snapshotPause');
    run.done('takeSnapshot', taken).done('thinStore', pruned);
    const latest = {
      snapshotId: 's1',
      outcome: 'failed',
      sentence: '',
      provenAt: '',
      rtoMs: null,
    } as const;
    run.elapse('proofPause').done('readProofs', { latest, ageMs: 0, newestId: 's1' });
    expect(replacementPauseMs(run.snapshot.context)).toBe(0);
    const step = { atMs: 0, event: { type: 'any' }, snapshot: run.snapshot, effects: [] };
    expect(clusterEventReporter()(step).map(({ news }) => news)).toContain('backup.testFailed');
    expect(run.elapse('replacementPause').input('takeSnapshot').replaces).toBe('s1');
    run.done('takeSnapshot', { ...taken, id: 's2' });
    run.elapse('proofPause').done('readProofs', { latest, ageMs: 0, newestId: 's2' });
    expectIntendedChange('immediate-retest', run, (entries) => {
      // The older release waited for the next check instead.
      const pause = entries.flatMap(({ effects }) => effects).find(({ id }) => id === 'proofPause');
      return entries.map((entry) => ({
        ...entry,
        effects: entry.effects.map((one) => (one.id === 'proveSnapshot' && pause ? pause : one)),
      }));
    });
    run.done('proveSnapshot', { ...latest, snapshotId: 's2' });
    expect(replacementPauseMs({ ...run.snapshot.context, observedAtMs: 0 })).toBe(60_000);
  });

  test('switches to a change log that another node has started', () => {
    const run = withContinuousBackup({ isSuperseded: true }).elapse('snapshotPause');
    expect(run.input('takeSnapshot').mayContinue).toBe(true);
    run.done('takeSnapshot', { ...taken, kind: 'continued', id: 's2' });
    expect(run.input('followChanges')).toEqual({ snapshotId: 's2' });
  });
});

describe('S2: new voters', () => {
  const seen = (...names: string[]) => ({
    members: names.map((name) => member(name)),
    statuses: statuses(...names),
  });
  const [before, after] = [seen('a', 'b'), seen('a', 'c')];

  function withNewVoter(more: Partial<FollowedChanges> = {}, own = { coversMemberChanges: true }) {
    const run = settledVoter(settings('a', { snapshots: { ...snapshots, ...(own as object) } }));
    const electorate = votersKeyOf(before.members);
    run.elapse('snapshotPause').done('takeSnapshot', { ...taken, electorate });
    return reportChanges(run.done('thinStore', pruned), more).send(observed(5, after));
  }

  test('are recorded without a snapshot, and the change log continues', () => {
    const run = withNewVoter();
    expect(run.input('takeSnapshot').mayUseLog).toBe(true);
    const electorate = votersKeyOf(seen('a', 'c', 'd').members);
    run.done('takeSnapshot', { ...taken, kind: 'covered', electorate, atMs: 9 });
    expect(run.running, 'the observation is older than the record').not.toContain('takeSnapshot');
    expect(run.context.backup.last).toMatchObject({ kind: 'taken', atMs: 0, electorate });
    expect(run.context.changes?.followed).toBeDefined();
    expect(run.send(observed(10, after)).running).toContain('takeSnapshot');
  });

  test('do not keep a new writer waiting for a change log that has been superseded', () => {
    const run = reportChanges(withNewVoter(), { isSuperseded: true });
    expect(run.running).not.toContain('takeSnapshot');
    expect(run.elapse('snapshotPause').input('takeSnapshot').mayContinue).toBe(true);
    const uploading = reportChanges(withNewVoter({ usersChanged: true }), { isSuperseded: true });
    expect(uploading.running, 'a snapshot that is needed continues').toContain('takeSnapshot');
  });

  test.each([
    ['the change log is stuck', () => withNewVoter({ isStuck: true })],
    ['users have changed', () => withNewVoter({ usersChanged: true })],
    ['the event log is older', () => withNewVoter({}, {} as never)],
  ])('get a snapshot if %s', (_, start) => {
    expect(start().input('takeSnapshot').mayUseLog).toBeUndefined();
  });
});

describe('a takeover', () => {
  const current = settings('a', { snapshots: { ...snapshots, awaitsChangeLog: true } });
  function continued(): ChartRun {
    const run = settledVoter(current).elapse('snapshotPause');
    run.done('takeSnapshot', { ...taken, kind: 'continued' }).done('thinStore', pruned);
    return writeUpTo(run, 950);
  }

  test('takes no snapshot while the change log starts, or etcd is briefly busy', () => {
    const run = continued().elapse('snapshotPause');
    expect(run.running).not.toContain('takeSnapshot');
    expect(snapshotIsDue({ ...run.snapshot.context, observedAtMs: 24 * hourMs })).toBe(true);
    reportChanges(run, { isStuck: true, isBriefOutage: true }).elapse('snapshotPause');
    expect(run.running).not.toContain('takeSnapshot');
    reportChanges(run, { isStuck: true }).elapse('snapshotPause');
    expect(run.running).toContain('takeSnapshot');
  });

  const uploader = peer('b', { lineage: 'l1', readsChanges: true, uploadsSnapshot: true });

  test.each<[Partial<Peer>, boolean]>([
    [{}, false],
    [{ liveness: 'suspect' }, false],
    [{ liveness: 'failed' }, true],
    [{ snapshotsFail: true }, true],
    [{ lineage: 'l2' }, true],
  ])('during the upload of a peer with %o, a snapshot is due: %s', (more, isDue) => {
    const { context } = reportChanges(continued(), { isStuck: true }).snapshot;
    expect(snapshotIsDue({ ...context, peers: [{ ...uploader, ...more }] })).toBe(isDue);
  });

  test('S30: looks for a change log at once, unless the leader’s node is uploading', () => {
    const run = settledVoter(current);
    const isDue = () => snapshotIsDue({ ...run.snapshot.context, peers: [uploader] });
    expect(isDue()).toBe(true);
    run.send(probed({ status: status('a', { leaderId: 'mb' }) }));
    const members = ['a', 'b', 'c'].map((name) => member(name));
    run.send(observed(0, { members, statuses: statuses('a', 'b', 'c') }));
    expect(isDue()).toBe(false);
  });

  test('announces an upload only until it ends', () => {
    const run = settledVoter(current).elapse('snapshotPause');
    run.send(probed({ uploadsSnapshot: true }));
    expect(announcementOf(run.snapshot).uploadsSnapshot).toBe(true);
    expect(announcementOf(run.fails('takeSnapshot').snapshot).uploadsSnapshot).toBeUndefined();
  });
});
