import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Peer } from '../../../../machines/facts.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import type { NodeEvent } from '../../../../machines/node/events.ts';
import { votersKeyOf } from '../../../../machines/quorum.ts';
import { evidence, member, peer, settings, status, statuses } from '../../../support/builders.ts';
import { ChartRun, observed, prepared, probed, settledVoter } from '../../../support/chart-run.ts';

const snapshots = { intervalMs: 60_000, verifyIntervalMs: 86_400_000, presumeLostAfterMs: null };
const nodeSettings = settings('a', { snapshots });
const timeoutError = { code: 'deadline', message: 'no answer' };
const taken = { kind: 'taken', id: 's1', revision: 900, storedBytes: 10, atMs: 5 } as const;
const pruned = { atMs: 5, kept: 1, removed: 0, refusal: null };
const proof = {
  snapshotId: 's1',
  outcome: 'proven',
  sentence: 'It is.',
  provenAt: '2026-01-01T00:00:00Z',
  rtoMs: 10,
} as const;

const leader = () => settledVoter(nodeSettings);
const probeWithLeader = (leaderId: string | null) => probed({ status: status('a', { leaderId }) });
const probeAtRevision = (revision: number) => probed({ status: status('a', { revision }) });

function backedUp(): ChartRun {
  return leader().elapse('snapshotPause').done('takeSnapshot', taken).done('thinStore', pruned);
}

const gossip = (...peers: Peer[]) => ({ type: 'gossip.changed', atMs: 0, peers }) as const;

test('S2: a snapshot records the members’ machine IDs where they are known', () => {
  const otherPeer = peer('b', {
    status: 'running',
    clusterId: 'c1',
    lineage: 'l1',
    machine: 'i-2',
  });
  const run = settledVoter(settings('a', { snapshots, machine: 'i-1' }))
    .send(gossip(otherPeer, peer('c'), peer('d', { liveness: 'failed' })))
    .elapse('snapshotPause');
  expect(run.input('takeSnapshot').machines).toEqual({
    'http://a:2380': 'i-1',
    'http://b:2380': 'i-2',
    'http://c:2380': '',
  });
});

test('S2: accepts a machine ID that the cloud reports late, and keeps the configured zone', () => {
  const run = settledVoter(settings('a', { snapshots, zone: 'rack-1' }));
  run.send(probed({ place: { machine: 'i-1', zone: 'eu-1a' } })).elapse('snapshotPause');
  expect(run.input('takeSnapshot').machines).toEqual({ 'http://a:2380': 'i-1' });
  expect(announcementOf(run.snapshot)).toMatchObject({ machine: 'i-1', zone: 'rack-1' });
});

test('S6: prunes between the hourly runs only when there are too many snapshots', () => {
  const run = backedUp().send(probeAtRevision(901)).elapse('snapshotPause');
  run.done('takeSnapshot', { ...taken, id: 's2' });
  expect(run.state).toContain('backup.resting');
  run.send(probeAtRevision(902)).elapse('snapshotPause');
  run.done('takeSnapshot', { ...taken, id: 's3', isOneTooMany: true });
  expect(run.running).toContain('thinStore');
});

test('with a schedule, takes snapshots at the scheduled time and not after writes', () => {
  const run = settledVoter(settings('a', { snapshots: { ...snapshots, isScheduled: true } }))
    .elapse('snapshotPause')
    .done('takeSnapshot', taken)
    .done('thinStore', pruned)
    .send(probeAtRevision(901))
    .elapse('snapshotPause');
  expect(run.running).not.toContain('takeSnapshot');
  run.send(probed({ scheduledAtMs: 6 })).elapse('snapshotPause');
  expect(run.running).toContain('takeSnapshot');
  run.done('takeSnapshot', { ...taken, atMs: 7 }).elapse('snapshotPause');
  expect(run.running).not.toContain('takeSnapshot');
});

test('S24: replaces a deleted snapshot at once, without writes or a change log', () => {
  const run = settledVoter(settings('a', { snapshots: { ...snapshots, isScheduled: true } }))
    .elapse('snapshotPause')
    .done('takeSnapshot', taken)
    .done('thinStore', pruned);
  const deleted = probed({ missingSnapshotId: taken.id });
  expect(run.send(deleted).delayOf('replacementPause')).toBe(0);
  run.elapse('replacementPause').done('takeSnapshot', { ...taken, id: 'replacement' });
  expect(run.send(deleted).state).toContain('backup.resting');
});

describe('snapshots', () => {
  test('are taken by the leader alone, the first at once, the others by the interval', () => {
    expect(settledVoter().state).toContain('backup.idle');
    const run = leader();
    expect(run.delayOf('snapshotPause')).toBeLessThan(1_000);
    run.elapse('snapshotPause');
    expect(run.input('takeSnapshot')).toMatchObject({
      trigger: 'interval',
      lineage: 'l1',
      endpoints: ['http://a:2379'],
    });
    expect(run.input('takeSnapshot').machines).toBeUndefined();
    run.done('takeSnapshot', taken).done('thinStore', pruned);
    expect(run.delayOf('snapshotPause')).toBe(60_000);
    expect(leader().send(probeWithLeader('mb')).state).toContain('backup.idle');
  });

  const running = (name: string, liveness: Peer['liveness'] = 'alive') =>
    peer(name, { status: 'running', data: 'readable', lineage: 'l1', liveness });
  const follower = () =>
    leader()
      .send(probeWithLeader('mb'))
      .send(
        observed(0, {
          members: [member('a'), member('b'), member('c')],
          statuses: statuses('a', 'b', 'c'),
        }),
      )
      .send(gossip(running('b'), running('c')));

  test('keep their interval when one probe briefly reports another leader', () => {
    const run = backedUp().send(gossip(running('b'), running('c')));
    const members = [member('a'), member('b'), member('c')];
    const at = (atMs: number) =>
      run.send(observed(atMs, { members, statuses: statuses('a', 'b', 'c') }));
    at(40_005).send(probeWithLeader('mb')).send(probeWithLeader('ma'));
    expect(run.delayOf('snapshotPause')).toBe(20_000);
    at(90_005).send(probeAtRevision(901)).send(probeWithLeader('mb')).send(probeAtRevision(901));
    expect(run.delayOf('snapshotPause'), 'it is overdue').toBeLessThan(1_000);
    run.send(probeWithLeader('mb')).send(probeWithLeader('ma'));
    expect(run.delayOf('snapshotPause'), 'nothing was written since').toBe(30_000);
  });

  test('are taken by one standby, after a delay, when the leader’s e2d is down', () => {
    const run = follower();
    expect(run.state).toContain('backup.idle');
    run.send(gossip(running('b', 'failed'), running('c')));
    expect(run.state).toContain('backup.standingBy');
    expect(run.delayOf('standInPause')).toBe(30_000);
    run.send(gossip(running('b'), running('c'))).send(gossip(running('b', 'failed'), running('c')));
    run.elapse('standInPause').elapse('snapshotPause');
    expect(run.running).toContain('takeSnapshot');
    run.send(gossip(running('b'), running('c'))).done('takeSnapshot', taken);
    run.done('thinStore', pruned);
    expect(run.state).toContain('backup.idle');
  });

  test('are taken by one standby, after a delay, when the leader’s snapshots fail', () => {
    const failing = { ...running('b'), snapshotsFail: true } as const;
    const run = follower().send(gossip(failing, running('c')));
    expect(run.state).toContain('backup.standingBy');
    run.elapse('standInPause').elapse('snapshotPause');
    expect(run.running).toContain('takeSnapshot');
    run.send(gossip(running('b'), running('c'))).done('takeSnapshot', taken);
    run.done('thinStore', pruned);
    expect(run.state).toContain('backup.idle');
  });

  test.each<[string, Partial<Peer>]>([
    ['the leader’s node', {}],
    ['the leader’s node, like a node with a smaller name,', { name: 'A', hasNoStore: true }],
  ])('are taken by a standby when %s has no backup store', (_, overrides) => {
    const run = follower();
    run.send(gossip({ ...running('b'), hasNoStore: true }, { ...running('c'), ...overrides }));
    expect(run.state).toContain('backup.standingBy');
    expect(announcementOf(run.snapshot)).not.toHaveProperty('hasNoStore');
    expect(announcementOf(settledVoter().snapshot).hasNoStore).toBe(true);
  });

  test('are taken by a standby while the leader’s snapshots do not reach the backup store', () => {
    const followerStatus = status('a', { leaderId: 'mb' });
    const run = follower().send(probed({ status: followerStatus, snapshotsAreMissed: true }));
    expect(run.state).toContain('backup.standingBy');
    run.elapse('standInPause').elapse('snapshotPause');
    expect(run.running).toContain('takeSnapshot');
    run.done('takeSnapshot', taken).done('thinStore', pruned).send(probeWithLeader('mb'));
    expect(run.state).toContain('backup.idle');
  });

  test('are announced as failing after two failures, and only by the responsible node', () => {
    const run = leader().elapse('snapshotPause').fails('takeSnapshot');
    expect(announcementOf(run.snapshot)).not.toHaveProperty('snapshotsFail');
    run.elapse('snapshotRetry').fails('takeSnapshot');
    expect(announcementOf(run.snapshot).snapshotsFail).toBe(true);
    run.send(probeWithLeader('mb')).send(gossip(running('b'), running('c')));
    expect(announcementOf(run.snapshot)).not.toHaveProperty('snapshotsFail');
  });

  test('are taken immediately by a standby that becomes the leader', () => {
    const run = follower().send(gossip(running('b', 'left'), running('c')));
    expect(run.state).toContain('backup.standingBy');
    run.send(probeWithLeader('ma')).elapse('snapshotPause');
    expect(run.running).toContain('takeSnapshot');
  });

  test('are skipped while the revision is unchanged', () => {
    const run = backedUp().elapse('snapshotPause');
    expect(run.running).not.toContain('takeSnapshot');
    expect(run.send(probeAtRevision(901)).elapse('snapshotPause').running).toContain(
      'takeSnapshot',
    );
  });

  test('are taken after users change, although the revision stays the same', () => {
    const { raftAppliedIndex: raftIndex } = status('a');
    const run = leader()
      .elapse('snapshotPause')
      .done('takeSnapshot', { ...taken, raftIndex })
      .done('thinStore', pruned);
    expect(run.elapse('snapshotPause').running).not.toContain('takeSnapshot');
    run.send(probed({ status: status('a', { raftAppliedIndex: raftIndex + 1 }) }));
    expect(run.elapse('snapshotPause').running).toContain('takeSnapshot');
  });

  test('are checked in the backup store after long idle periods, in case of deletion', () => {
    const run = backedUp();
    const observation = { members: [member('a')], statuses: statuses('a') };
    run.send(observed(599_000, observation)).elapse('snapshotPause');
    expect(run.running).not.toContain('takeSnapshot');
    run.send(observed(600_005, observation)).elapse('snapshotPause');
    expect(run.running).toContain('takeSnapshot');
    run.done('takeSnapshot', { ...taken, kind: 'skipped', atMs: 600_005 }).elapse('snapshotPause');
    expect(run.running).not.toContain('takeSnapshot');
  });

  test('S2: are repeated immediately if a member joined during the upload', () => {
    const run = leader().elapse('snapshotPause');
    const both = { members: [member('a'), member('b')], statuses: statuses('a', 'b') };
    const electorate = votersKeyOf([member('a')]);
    run.send(observed(4, both)).done('takeSnapshot', { ...taken, electorate });
    run.done('thinStore', pruned);
    expect(run.running, 'that was seen before').not.toContain('takeSnapshot');
    run.send(observed(6, both));
    expect(run.running).toContain('takeSnapshot');
    run.done('takeSnapshot', { ...taken, electorate: votersKeyOf(both.members), atMs: 7 });
    run.send(observed(8, both));
    expect(run.running).not.toContain('takeSnapshot');
  });

  test.each([
    ['is promoted', [member('b', { id: 'new' })]],
    ['is removed', []],
    ['moves', [member('c', { learner: true })]],
  ])('S2: wait while a learner replaces a voter at its address, until it %s', (_, later) => {
    const voters = [member('a'), member('b')];
    const withOthers = (others) => ({ members: [member('a'), ...others], statuses: statuses('a') });
    const run = leader().elapse('snapshotPause');
    run.done('takeSnapshot', { ...taken, electorate: votersKeyOf(voters), voters });
    run.done('thinStore', pruned);
    run.send(observed(6, withOthers([member('b', { id: 'new', learner: true })])));
    expect(run.running).not.toContain('takeSnapshot');
    run.send(observed(7, withOthers(later)));
    expect(run.running).toContain('takeSnapshot');
  });

  test('are not taken before the node has settled, or without quorum', () => {
    const fresh = new ChartRun(nodeSettings)
      .done('prepare', prepared({ data: { kind: 'readable', member: null } }))
      .done('launchEtcd', { pid: 7 })
      .send(probed());
    expect(fresh.state).toContain('backup.idle');
    const lost = leader().send(probed({ linearizable: { code: 'unavailable', message: 'no' } }));
    expect(lost.state).toContain('backup.idle');
  });

  test('are completed even if leadership moves or they slow etcd down', () => {
    const run = leader().elapse('snapshotPause');
    run.send(probed({ linearizable: timeoutError })).send(probeWithLeader('mb'));
    expect(run.running).toContain('takeSnapshot');
    run.done('takeSnapshot', taken).done('thinStore', pruned);
    expect(run.state).toContain('backup.idle');
  });

  test('are retried after pruning when the backup store is full', () => {
    const run = leader().elapse('snapshotPause').fails('takeSnapshot', 'E2D_STORE_FULL');
    run.elapse('snapshotRetry').done('thinStore', pruned);
    expect(run.running).toContain('takeSnapshot');
    expect(run.context.backup).toMatchObject({ failures: 1, fault: { code: 'E2D_STORE_FULL' } });
  });

  test.each([
    [{ intervalMs: 3_600_000 }, 300_000],
    [{ intervalMs: 60_000 }, 60_000],
    [{ intervalMs: 5_000 }, 20_000],
    [{ backupDelayMs: 5_000 }, 20_000],
  ])('S30: with %j, are retried with a backoff of up to %i ms', (flags, limitMs) => {
    const run = settledVoter(settings('a', { snapshots: { ...snapshots, ...flags } }));
    run.elapse('snapshotPause');
    const pauses = Array.from({ length: 10 }, () => {
      run.fails('takeSnapshot', 'E2D_STORE_UNREACHABLE');
      expect(run.state).toContain('backup.failing');
      const pauseMs = run.delayOf('snapshotRetry') ?? 0;
      run.elapse('snapshotRetry');
      return pauseMs;
    });
    expect(pauses.slice(0, 3)).toEqual([2_000, 4_000, 8_000]);
    expect(pauses.at(-1)).toBe(limitMs);
    run.done('takeSnapshot', taken);
    expect(run.context.backup).toMatchObject({ failures: 0, fault: null });
  });

  test('are pruned at most once an hour', () => {
    const run = backedUp();
    const takenAt = (atMs: number, revision: number) =>
      run
        .send(probeAtRevision(revision))
        .elapse('snapshotPause')
        .done('takeSnapshot', { ...taken, revision, atMs });
    expect(takenAt(3_600_004, 901).state).toContain('backup.resting');
    expect(takenAt(3_600_005, 902).state).toContain('backup.thinning');
  });

  test('keep their interval when pruning fails', () => {
    const run = leader().elapse('snapshotPause').done('takeSnapshot', taken).fails('thinStore');
    expect(run.state).toContain('backup.resting');
    expect(run.delayOf('snapshotPause')).toBe(60_000);
    expect(run.context.backup.fault).not.toBeNull();
  });
});

describe('restore tests', () => {
  const checkingRestoreTests = () => leader().elapse('proofPause');
  const restoreTests = (ageMs: number | null, newestId: string | null = 's1') => ({
    latest: ageMs === null ? null : proof,
    ageMs,
    newestId,
  });

  test.each([
    ['never ran', null, 's1', 'proof.proving'],
    ['is too old', 86_400_000, 's1', 'proof.proving'],
    ['is recent', 86_399_999, 's1', 'proof.waiting'],
    ['never ran, and there is no snapshot', null, null, 'proof.waiting'],
  ])('run or wait when the last test %s', (_, ageMs, newestId, state) => {
    expect(
      checkingRestoreTests().done('readProofs', restoreTests(ageMs, newestId)).state,
    ).toContain(state);
  });

  test('use the newest snapshot, and their result is recorded', () => {
    const run = checkingRestoreTests().done('readProofs', restoreTests(null));
    expect(run.input('proveSnapshot').snapshotId).toBe('s1');
    run.done('proveSnapshot', proof);
    expect(run.state).toContain('proof.waiting');
    expect(run.context.backup).toMatchObject({ proof, toProve: null });
  });

  test('S6: lead to one pruning if ancestors may expire, which waits for another pruning', () => {
    const passes = (run: ChartRun, result: object = { ancestorsMayExpire: true }) =>
      run
        .elapse('proofPause')
        .done('readProofs', restoreTests(null))
        .done('proveSnapshot', { ...proof, ...result });
    expect(passes(backedUp(), {}).running).not.toContain('thinStore');
    const run = passes(backedUp()).done('thinStore', { ...pruned, refusal: 'Too many.' });
    expect(run.context.backup.thinning?.refusal).toBe('Too many.');
    expect(run.context.backup.proof).toEqual(proof);
    expect(run.running).not.toContain('thinStore');
    expect(passes(run).fails('thinStore').running).not.toContain('thinStore');

    const busy = passes(leader().elapse('snapshotPause').done('takeSnapshot', taken));
    expect(busy.done('thinStore', pruned).running).toContain('thinStore');
    expect(busy.done('thinStore', pruned).running).not.toContain('thinStore');
  });

  test('are checked for often enough, and are completed even if leadership moves', () => {
    expect(leader().delayOf('proofPause')).toBe(600_000);
    const hourly = settings('a', { snapshots: { ...snapshots, verifyIntervalMs: 60_000 } });
    expect(settledVoter(hourly).delayOf('proofPause')).toBe(15_000);
    const run = checkingRestoreTests()
      .done('readProofs', restoreTests(null))
      .send(probeWithLeader('mb'));
    expect(run.running).toContain('proveSnapshot');
    expect(run.fails('proveSnapshot').state).toContain('proof.waiting');
    expect(run.elapse('proofPause').state).toContain('proof.idle');
  });

  test('do not run unless they are enabled', () => {
    const never = settings('a', { snapshots: { ...snapshots, verifyIntervalMs: null } });
    expect(settledVoter(never).state).toContain('proof.idle');
  });
});

describe('S19: backup store failures do not affect other regions of the chart', () => {
  const otherRegions = (run: ChartRun) =>
    run.state.replaceAll(/(backup|proof)\.\w+/g, '$1').split(/[,|& ]+/);

  test('for any sequence of failures', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(9), { maxLength: 60 }), (choices) => {
        const run = leader();
        const before = otherRegions(run);
        for (const chance of choices) randomStep(run, chance);
        expect(otherRegions(run)).toEqual(before);
        expect(run.context).toMatchObject({ store: 'none', fault: null, pid: 7, failedStarts: 0 });
      }),
      { numRuns: 200, seed: 19 },
    );
  });

  /** Takes one random step in the two regions: a delay elapses, or an effect succeeds or fails. */
  function randomStep(run: ChartRun, chance: number): void {
    const busy = ['takeSnapshot', 'thinStore', 'readProofs', 'proveSnapshot'].filter((id) =>
      run.running.includes(id),
    );
    const delays = ['snapshotPause', 'snapshotRetry', 'proofPause'].filter(
      (name) => run.delayOf(name) !== undefined,
    );
    const id = busy[chance % Math.max(busy.length, 1)];
    const delay = delays[chance % Math.max(delays.length, 1)];
    if (chance < 5 && id !== undefined) run.fails(id, 'E2D_STORE_DENIED');
    else if (chance < 7 && id === 'takeSnapshot') run.done(id, taken);
    else if (chance < 7 && id === 'readProofs') {
      run.done(id, { latest: null, ageMs: null, newestId: 's1' });
    } else if (delay !== undefined) run.elapse(delay);
  }
});

describe('before the member list changes', () => {
  const surveyed: NodeEvent = {
    type: 'cluster.surveyed',
    atMs: 0,
    answer: {
      kind: 'answers',
      clusterId: 'c1',
      members: [member('b'), member('c')],
      answering: ['mb', 'mc'],
      record: { lineage: 'l1', requiredSize: 3 },
    },
  };
  const joining = () =>
    new ChartRun(nodeSettings).done('prepare', prepared({ store: 'unread' })).send(surveyed);

  test('a joining node takes a snapshot of the cluster', () => {
    expect(joining().input('takeSnapshot', 'secureBeforeAdmission')).toMatchObject({
      trigger: 'before-change',
      lineage: 'l1',
      endpoints: ['http://b:2379', 'http://c:2379'],
    });
  });

  test.each<[string, Partial<Peer>]>([
    ['remember', { lineage: 'l2' }],
    ['have launched', { lineage: 'l1', plan: { id: 'l2', stage: 'launched' } }],
    ['are about to serve', { status: 'starting', plan: { id: 'l2', stage: 'launched' } }],
  ])(
    'S5: the snapshot has the lineage that members %s, not that of an old cluster record',
    (_, overrides) => {
      const restored = peer('b', { status: 'running', data: 'readable', ...overrides });
      const oldLineagePeer = peer('d', { status: 'running', data: 'readable', lineage: 'l1' });
      const run = new ChartRun(nodeSettings)
        .done('prepare', prepared({ store: 'unread' }))
        .send(gossip(oldLineagePeer, restored))
        .send(surveyed);
      expect(run.input('takeSnapshot', 'secureBeforeAdmission').lineage).toBe('l2');
    },
  );

  test.each<[string, (run: ChartRun) => ChartRun]>([
    ['is there', (run) => run.done('takeSnapshot', taken, 'secureBeforeAdmission')],
    ['failed', (run) => run.fails('secureBeforeAdmission', 'E2D_STORE_FULL')],
    ['takes too long', (run) => run.elapse('securingDeadline')],
  ])('the node joins when the snapshot %s', (_, finishSnapshot) => {
    const run = finishSnapshot(joining());
    expect(run.input('addLearner').peerUrl).toBe('http://a:2380');
    expect(run.running).not.toContain('secureBeforeAdmission');
  });

  test('the snapshot is taken once, however often the change is retried', () => {
    const run = joining().fails('secureBeforeAdmission');
    const refusal = { rule: 'S13', sentence: 'not now' } as const;
    run.done('addLearner', { kind: 'refused', refusal }).elapse('refusalRetry').send(surveyed);
    expect(run.running).toContain('addLearner');
    expect(run.running).not.toContain('secureBeforeAdmission');
  });

  test('no snapshot is taken without a backup store', () => {
    const run = new ChartRun().done('prepare', prepared()).send(surveyed);
    expect(run.running).toContain('addLearner');
  });

  const memberDown = (atMs: number): NodeEvent => observed(atMs, evidence());
  const suspectingRun = (run = leader()) => {
    run.send({ type: 'gossip.changed', atMs: 0, peers: evidence().peers });
    for (let atMs = 0; atMs <= 60_000; atMs += 4_000) run.send(memberDown(atMs));
    return run;
  };

  test.each<[string, (run: ChartRun) => ChartRun]>([
    ['is there', (run) => run.done('takeSnapshot', taken, 'secureBeforeRemoval')],
    ['failed', (run) => run.fails('secureBeforeRemoval', 'E2D_STORE_FULL')],
    ['takes too long', (run) => run.elapse('securingDeadline')],
  ])('a member is removed when the snapshot %s', (_, finishSnapshot) => {
    const run = suspectingRun();
    expect(run.state).toContain('membership.securing');
    expect(run.running).not.toContain('remove');
    expect(run.delayOf('securingDeadline')).toBeDefined();
    expect(finishSnapshot(run).input('changeMembership', 'remove').change).toMatchObject({
      memberId: 'mc',
    });
  });

  test.each([
    [{}, 30_000, undefined],
    [{ databaseBytes: 4e9 }, 510_000, 30_000],
  ])('with the size %o, a change waits %i ms for its snapshot', (size, waitMs, maxStallMs) => {
    const joiner = new ChartRun(nodeSettings)
      .done('prepare', prepared({ store: 'unread' }))
      .send({ ...surveyed, answer: { ...surveyed.answer, ...size } });
    expect(joiner.delayOf('securingDeadline')).toBe(waitMs);
    expect(joiner.input('takeSnapshot', 'secureBeforeAdmission').maxStallMs).toBe(maxStallMs);
    const remover = suspectingRun(leader().send(probed(size)));
    expect(remover.delayOf('securingDeadline')).toBe(waitMs);
    expect(remover.input('takeSnapshot', 'secureBeforeRemoval').maxStallMs).toBe(maxStallMs);
  });

  test('a member that returns during the snapshot is not removed', () => {
    const run = suspectingRun();
    const returnedPeers = [peer('b', { status: 'running' }), peer('c', { status: 'running' })];
    run.send({ type: 'gossip.changed', atMs: 60_100, peers: returnedPeers });
    run.send(observed(60_200, { members: evidence().members, statuses: statuses('a', 'b', 'c') }));
    expect(run.state).toContain('membership.watching');
    expect(run.running).not.toContain('secureBeforeRemoval');
  });

  test('no member is removed when a different one has only just become suspect', () => {
    const run = suspectingRun();
    const peers = [
      peer('b', { status: 'running', liveness: 'failed' }),
      peer('c', { status: 'running', unreachable: ['mb'] }),
    ];
    run.send({ type: 'gossip.changed', atMs: 60_100, peers });
    run.send(observed(60_200, { members: evidence().members, statuses: statuses('a', 'c') }));
    expect(run.state).toContain('membership.securing');
    run.done('takeSnapshot', taken, 'secureBeforeRemoval');
    expect(run.running).not.toContain('remove');
  });
});
