import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Peer } from '../../../../machines/facts.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import type { NodeEvent } from '../../../../machines/node/events.ts';
import { electorateOf } from '../../../../machines/quorum.ts';
import { evidence, member, peer, settings, status, statuses } from '../../../support/builders.ts';
import { ChartRun, observed, prepared, probed, settledVoter } from '../../../support/chart-run.ts';

const snapshots = { intervalMs: 60_000, verifyIntervalMs: 86_400_000, presumeLostAfterMs: null };
const own = settings('a', { snapshots });
const silent = { code: 'deadline', message: 'no answer' };
const taken = { kind: 'taken', id: 's1', revision: 900, storedBytes: 10, atMs: 5 } as const;
const pruned = { atMs: 5, kept: 1, removed: 0, refusal: null };
const proof = {
  snapshotId: 's1',
  outcome: 'proven',
  sentence: 'It is.',
  provenAt: '2026-01-01T00:00:00Z',
  rtoMs: 10,
} as const;

const leader = () => settledVoter(own);
const led = (leaderId: string | null) => probed({ status: status('a', { leaderId }) });
const moved = (revision: number) => probed({ status: status('a', { revision }) });

function backedUp(): ChartRun {
  return leader().elapse('snapshotPause').done('takeSnapshot', taken).done('thinStore', pruned);
}

const known = (...peers: Peer[]) => ({ type: 'gossip.changed', atMs: 0, peers }) as const;

test('S2: a snapshot names the machines of the members, as far as they are known', () => {
  const mate = peer('b', { status: 'running', clusterId: 'c1', lineage: 'l1', machine: 'i-2' });
  const run = settledVoter(settings('a', { snapshots, machine: 'i-1' }))
    .send(known(mate, peer('c'), peer('d', { liveness: 'failed' })))
    .elapse('snapshotPause');
  expect(run.input('takeSnapshot').machines).toEqual({
    'http://a:2380': 'i-1',
    'http://b:2380': 'i-2',
    'http://c:2380': '',
  });
});

test('S2: a cloud that says late which machine this is is heard; a zone that was named stands', () => {
  const run = settledVoter(settings('a', { snapshots, zone: 'rack-1' }));
  run.send(probed({ place: { machine: 'i-1', zone: 'eu-1a' } })).elapse('snapshotPause');
  expect(run.input('takeSnapshot').machines).toEqual({ 'http://a:2380': 'i-1' });
  expect(announcementOf(run.snapshot)).toMatchObject({ machine: 'i-1', zone: 'rack-1' });
});

test('S6: old snapshots go once an hour, or once there are clearly too many', () => {
  const run = backedUp().send(moved(901)).elapse('snapshotPause');
  run.done('takeSnapshot', { ...taken, id: 's2' });
  expect(run.state).toContain('backup.resting');
  run.send(moved(902)).elapse('snapshotPause');
  run.done('takeSnapshot', { ...taken, id: 's3', isOneTooMany: true });
  expect(run.running).toContain('thinStore');
});

test('by a schedule one is taken at its time, and not because something was written', () => {
  const run = settledVoter(settings('a', { snapshots: { ...snapshots, isScheduled: true } }))
    .elapse('snapshotPause')
    .done('takeSnapshot', taken)
    .done('thinStore', pruned)
    .send(moved(901))
    .elapse('snapshotPause');
  expect(run.running).not.toContain('takeSnapshot');
  run.send(probed({ scheduledAtMs: 6 })).elapse('snapshotPause');
  expect(run.running).toContain('takeSnapshot');
  run.done('takeSnapshot', { ...taken, atMs: 7 }).elapse('snapshotPause');
  expect(run.running).not.toContain('takeSnapshot');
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
    expect(leader().send(led('mb')).state).toContain('backup.idle');
  });

  const running = (name: string, liveness: Peer['liveness'] = 'alive') =>
    peer(name, { status: 'running', data: 'readable', lineage: 'l1', liveness });
  const follower = () =>
    leader()
      .send(led('mb'))
      .send(
        observed(0, {
          members: [member('a'), member('b'), member('c')],
          statuses: statuses('a', 'b', 'c'),
        }),
      )
      .send(known(running('b'), running('c')));

  test('keep their interval when one look finds no quorum, or another leader', () => {
    const run = backedUp().send(known(running('b'), running('c')));
    const members = [member('a'), member('b'), member('c')];
    const at = (atMs: number) =>
      run.send(observed(atMs, { members, statuses: statuses('a', 'b', 'c') }));
    at(40_005).send(led('mb')).send(led('ma'));
    expect(run.delayOf('snapshotPause')).toBe(20_000);
    at(90_005).send(moved(901)).send(led('mb')).send(moved(901));
    expect(run.delayOf('snapshotPause'), 'it is overdue').toBeLessThan(1_000);
    run.send(led('mb')).send(led('ma'));
    expect(run.delayOf('snapshotPause'), 'nothing was written since').toBe(30_000);
  });

  test('are taken by one deputy, after a while, when the e2d beside the leader is missing', () => {
    const run = follower();
    expect(run.state).toContain('backup.idle');
    run.send(known(running('b', 'failed'), running('c')));
    expect(run.state).toContain('backup.standingBy');
    expect(run.delayOf('standInPause')).toBe(30_000);
    run.send(known(running('b'), running('c'))).send(known(running('b', 'failed'), running('c')));
    run.elapse('standInPause').elapse('snapshotPause');
    expect(run.running).toContain('takeSnapshot');
    run.send(known(running('b'), running('c'))).done('takeSnapshot', taken);
    run.done('thinStore', pruned);
    expect(run.state).toContain('backup.idle');
  });

  test('are taken by one deputy, after a while, when those of the leader fail', () => {
    const failing = { ...running('b'), snapshotsFail: true } as const;
    const run = follower().send(known(failing, running('c')));
    expect(run.state).toContain('backup.standingBy');
    run.elapse('standInPause').elapse('snapshotPause');
    expect(run.running).toContain('takeSnapshot');
    run.send(known(running('b'), running('c'))).done('takeSnapshot', taken);
    run.done('thinStore', pruned);
    expect(run.state).toContain('backup.idle');
  });

  test.each<[string, Partial<Peer>]>([
    ['the node beside the leader', {}],
    ['that one, and one of a smaller name,', { name: 'A', hasNoStore: true }],
  ])('are taken by a deputy when %s has no store', (_, of) => {
    const run = follower();
    run.send(known({ ...running('b'), hasNoStore: true }, { ...running('c'), ...of }));
    expect(run.state).toContain('backup.standingBy');
    expect(announcementOf(run.snapshot)).not.toHaveProperty('hasNoStore');
    expect(announcementOf(settledVoter().snapshot).hasNoStore).toBe(true);
  });

  test('are taken by a deputy while those of the leader do not arrive', () => {
    const behind = status('a', { leaderId: 'mb' });
    const run = follower().send(probed({ status: behind, snapshotsAreMissed: true }));
    expect(run.state).toContain('backup.standingBy');
    run.elapse('standInPause').elapse('snapshotPause');
    expect(run.running).toContain('takeSnapshot');
    run.done('takeSnapshot', taken).done('thinStore', pruned).send(led('mb'));
    expect(run.state).toContain('backup.idle');
  });

  test('are told to fail when it does not pass at once, and while they are to be taken here', () => {
    const run = leader().elapse('snapshotPause').fails('takeSnapshot');
    expect(announcementOf(run.snapshot)).not.toHaveProperty('snapshotsFail');
    run.elapse('snapshotRetry').fails('takeSnapshot');
    expect(announcementOf(run.snapshot).snapshotsFail).toBe(true);
    run.send(led('mb')).send(known(running('b'), running('c')));
    expect(announcementOf(run.snapshot)).not.toHaveProperty('snapshotsFail');
  });

  test('are taken at once by a deputy that becomes the leader', () => {
    const run = follower().send(known(running('b', 'left'), running('c')));
    expect(run.state).toContain('backup.standingBy');
    run.send(led('ma')).elapse('snapshotPause');
    expect(run.running).toContain('takeSnapshot');
  });

  test('are passed over while the revision rests', () => {
    const run = backedUp().elapse('snapshotPause');
    expect(run.running).not.toContain('takeSnapshot');
    expect(run.send(moved(901)).elapse('snapshotPause').running).toContain('takeSnapshot');
  });

  test('are taken once users have changed, which moves no revision', () => {
    const { raftAppliedIndex: raftIndex } = status('a');
    const run = leader()
      .elapse('snapshotPause')
      .done('takeSnapshot', { ...taken, raftIndex })
      .done('thinStore', pruned);
    expect(run.elapse('snapshotPause').running).not.toContain('takeSnapshot');
    run.send(probed({ status: status('a', { raftAppliedIndex: raftIndex + 1 }) }));
    expect(run.elapse('snapshotPause').running).toContain('takeSnapshot');
  });

  test('are asked for in the store once the revision has long rested: somebody may have removed them', () => {
    const run = backedUp();
    const observation = { members: [member('a')], statuses: statuses('a') };
    run.send(observed(599_000, observation)).elapse('snapshotPause');
    expect(run.running).not.toContain('takeSnapshot');
    run.send(observed(600_005, observation)).elapse('snapshotPause');
    expect(run.running).toContain('takeSnapshot');
    run.done('takeSnapshot', { ...taken, kind: 'skipped', atMs: 600_005 }).elapse('snapshotPause');
    expect(run.running).not.toContain('takeSnapshot');
  });

  test('S2: another one follows at once when a member has joined while one was uploaded', () => {
    const run = leader().elapse('snapshotPause');
    const both = { members: [member('a'), member('b')], statuses: statuses('a', 'b') };
    const electorate = electorateOf([member('a')]);
    run.send(observed(4, both)).done('takeSnapshot', { ...taken, electorate });
    run.done('thinStore', pruned);
    expect(run.running, 'that was seen before').not.toContain('takeSnapshot');
    run.send(observed(6, both));
    expect(run.running).toContain('takeSnapshot');
    run.done('takeSnapshot', { ...taken, electorate: electorateOf(both.members), atMs: 7 });
    run.send(observed(8, both));
    expect(run.running).not.toContain('takeSnapshot');
  });

  test('are not taken before the node is settled, nor without quorum', () => {
    const fresh = new ChartRun(own)
      .done('prepare', prepared({ data: { kind: 'readable', member: null } }))
      .done('launchEtcd', { pid: 7 })
      .send(probed());
    expect(fresh.state).toContain('backup.idle');
    const lost = leader().send(probed({ linearizable: { code: 'unavailable', message: 'no' } }));
    expect(lost.state).toContain('backup.idle');
  });

  test('are finished although leadership moves, or etcd is slow because of them', () => {
    const run = leader().elapse('snapshotPause');
    run.send(probed({ linearizable: silent })).send(led('mb'));
    expect(run.running).toContain('takeSnapshot');
    run.done('takeSnapshot', taken).done('thinStore', pruned);
    expect(run.state).toContain('backup.idle');
  });

  test('that found the store full are preceded by pruning', () => {
    const run = leader().elapse('snapshotPause').fails('takeSnapshot', 'E2D_STORE_FULL');
    run.elapse('snapshotRetry').done('thinStore', pruned);
    expect(run.running).toContain('takeSnapshot');
    expect(run.context.backup).toMatchObject({ failures: 1, fault: { code: 'E2D_STORE_FULL' } });
  });

  test('that fail are tried again after a pause that doubles, up to a bound', () => {
    const run = leader().elapse('snapshotPause');
    const pauses = Array.from({ length: 10 }, () => {
      run.fails('takeSnapshot', 'E2D_STORE_UNREACHABLE');
      expect(run.state).toContain('backup.failing');
      const pauseMs = run.delayOf('snapshotRetry') ?? 0;
      run.elapse('snapshotRetry');
      return pauseMs;
    });
    expect(pauses.slice(0, 3)).toEqual([2_000, 4_000, 8_000]);
    expect(pauses.at(-1)).toBe(300_000);
    run.done('takeSnapshot', taken);
    expect(run.context.backup).toMatchObject({ failures: 0, fault: null });
  });

  test('grow old, and are pruned at most once an hour', () => {
    const run = backedUp();
    const takenAt = (atMs: number, revision: number) =>
      run
        .send(moved(revision))
        .elapse('snapshotPause')
        .done('takeSnapshot', { ...taken, revision, atMs });
    expect(takenAt(3_600_004, 901).state).toContain('backup.resting');
    expect(takenAt(3_600_005, 902).state).toContain('backup.thinning');
  });

  test('that cannot be pruned are not taken more often for it', () => {
    const run = leader().elapse('snapshotPause').done('takeSnapshot', taken).fails('thinStore');
    expect(run.state).toContain('backup.resting');
    expect(run.delayOf('snapshotPause')).toBe(60_000);
    expect(run.context.backup.fault).not.toBeNull();
  });
});

describe('proofs', () => {
  const looking = () => leader().elapse('proofPause');
  const proofs = (ageMs: number | null, newestId: string | null = 's1') => ({
    latest: ageMs === null ? null : proof,
    ageMs,
    newestId,
  });

  test.each([
    ['was never made', null, 's1', 'proof.proving'],
    ['is too old', 86_400_000, 's1', 'proof.proving'],
    ['is recent', 86_399_999, 's1', 'proof.waiting'],
    ['was never made, and there is no snapshot', null, null, 'proof.waiting'],
  ])('the latest one %s', (_, ageMs, newestId, state) => {
    expect(looking().done('readProofs', proofs(ageMs, newestId)).state).toContain(state);
  });

  test('are of the newest snapshot, and known when they are made', () => {
    const run = looking().done('readProofs', proofs(null));
    expect(run.input('proveSnapshot').snapshotId).toBe('s1');
    run.done('proveSnapshot', proof);
    expect(run.state).toContain('proof.waiting');
    expect(run.context.backup).toMatchObject({ proof, toProve: null });
  });

  test('are looked for often enough, and finished although leadership moves', () => {
    expect(leader().delayOf('proofPause')).toBe(600_000);
    const hourly = settings('a', { snapshots: { ...snapshots, verifyIntervalMs: 60_000 } });
    expect(settledVoter(hourly).delayOf('proofPause')).toBe(15_000);
    const run = looking().done('readProofs', proofs(null)).send(led('mb'));
    expect(run.running).toContain('proveSnapshot');
    expect(run.fails('proveSnapshot').state).toContain('proof.waiting');
    expect(run.elapse('proofPause').state).toContain('proof.idle');
  });

  test('are not made where nobody asked for them', () => {
    const never = settings('a', { snapshots: { ...snapshots, verifyIntervalMs: null } });
    expect(settledVoter(never).state).toContain('proof.idle');
  });
});

describe('S19: trouble with the store stays in its region', () => {
  const elsewhere = (run: ChartRun) =>
    run.state.replaceAll(/(backup|proof)\.\w+/g, '$1').split(/[,|& ]+/);

  test('whatever fails there, and in whatever order', () => {
    fc.assert(
      fc.property(fc.array(fc.nat(9), { maxLength: 60 }), (choices) => {
        const run = leader();
        const before = elsewhere(run);
        for (const chance of choices) stumble(run, chance);
        expect(elsewhere(run)).toEqual(before);
        expect(run.context).toMatchObject({ store: 'none', fault: null, pid: 7, failedStarts: 0 });
      }),
      { numRuns: 200, seed: 19 },
    );
  });

  /** Something of the two regions comes about: a delay ends, or an effect comes back or fails. */
  function stumble(run: ChartRun, chance: number): void {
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
    new ChartRun(own).done('prepare', prepared({ store: 'unread' })).send(surveyed);

  test('a snapshot is taken of the cluster that is to be joined', () => {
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
  ])('S5: its lineage is what its members %s: a restored one shows the old record', (_, of) => {
    const restored = peer('b', { status: 'running', data: 'readable', ...of });
    const left = peer('d', { status: 'running', data: 'readable', lineage: 'l1' });
    const run = new ChartRun(own)
      .done('prepare', prepared({ store: 'unread' }))
      .send(known(left, restored))
      .send(surveyed);
    expect(run.input('takeSnapshot', 'secureBeforeAdmission').lineage).toBe('l2');
  });

  test.each<[string, (run: ChartRun) => ChartRun]>([
    ['is there', (run) => run.done('takeSnapshot', taken, 'secureBeforeAdmission')],
    ['failed', (run) => run.fails('secureBeforeAdmission', 'E2D_STORE_FULL')],
    ['takes too long', (run) => run.elapse('securingDeadline')],
  ])('the node joins when the snapshot %s', (_, then) => {
    const run = then(joining());
    expect(run.input('addLearner').peerUrl).toBe('http://a:2380');
    expect(run.running).not.toContain('secureBeforeAdmission');
  });

  test('it is taken once, however often the change has to be asked for', () => {
    const run = joining().fails('secureBeforeAdmission');
    const refusal = { rule: 'S13', sentence: 'not now' } as const;
    run.done('addLearner', { kind: 'refused', refusal }).elapse('refusalRetry').send(surveyed);
    expect(run.running).toContain('addLearner');
    expect(run.running).not.toContain('secureBeforeAdmission');
  });

  test('none is taken where there is no store', () => {
    const run = new ChartRun().done('prepare', prepared()).send(surveyed);
    expect(run.running).toContain('addLearner');
  });

  const gone = (atMs: number): NodeEvent => observed(atMs, evidence());
  const suspects = () => {
    const run = leader().send({ type: 'gossip.changed', atMs: 0, peers: evidence().peers });
    for (let atMs = 0; atMs <= 60_000; atMs += 4_000) run.send(gone(atMs));
    return run;
  };

  test.each<[string, (run: ChartRun) => ChartRun]>([
    ['is there', (run) => run.done('takeSnapshot', taken, 'secureBeforeRemoval')],
    ['failed', (run) => run.fails('secureBeforeRemoval', 'E2D_STORE_FULL')],
    ['takes too long', (run) => run.elapse('securingDeadline')],
  ])('a member is removed when the snapshot %s', (_, then) => {
    const run = suspects();
    expect(run.state).toContain('membership.securing');
    expect(run.running).not.toContain('remove');
    expect(then(run).input('changeMembership', 'remove').change).toMatchObject({ memberId: 'mc' });
  });

  test('nobody is removed who came back while the snapshot was taken', () => {
    const run = suspects();
    const back = [peer('b', { status: 'running' }), peer('c', { status: 'running' })];
    run.send({ type: 'gossip.changed', atMs: 60_100, peers: back });
    run.send(observed(60_200, { members: evidence().members, statuses: statuses('a', 'b', 'c') }));
    expect(run.state).toContain('membership.watching');
    expect(run.running).not.toContain('secureBeforeRemoval');
  });

  test('nobody is removed while another is suspected, but not for long enough', () => {
    const run = suspects();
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
