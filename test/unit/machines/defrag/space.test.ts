import { describe, expect, test } from 'vitest';
import type { SpaceOutcome } from '../../../../machines/defrag/outcomes.ts';
import type { Peer } from '../../../../machines/facts.ts';
import { needsOperator } from '../../../../machines/node/announcement.ts';
import { waitingFor } from '../../../../src/node/reports/waiting-for.ts';
import { member, peer, statuses } from '../../../support/builders.ts';
import { ChartRun, observed, prepared, probed, settledVoter } from '../../../support/chart-run.ts';

const members = [member('a'), member('b'), member('c')];

/** A settled voter that is the leader, and whose etcd rejects writes (NOSPACE). */
function fullRun(): ChartRun {
  const seen = observed(1_000, { members, statuses: statuses('a', 'b', 'c') });
  return settledVoter()
    .send(seen)
    .send(probed({ alarms: ['nospace'] }));
}

test('the leader’s node frees space and checks again', () => {
  const run = fullRun();
  expect(run.input('freeSpace')).toMatchObject({ reason: { rule: 'S14' } });
  run.done('freeSpace', { kind: 'made', keptRevisions: 0 }).send(probed());
  expect(run.elapse('spaceRetry').state).toContain('space.enough');
});

test('retries with exponential backoff', () => {
  const run = fullRun();
  const busy: SpaceOutcome = { kind: 'busy', holder: 'b' };
  const pauses = Array.from({ length: 12 }, () => {
    const pauseMs = run.done('freeSpace', busy).delayOf('spaceRetry');
    run.elapse('spaceRetry');
    return pauseMs;
  });
  expect(pauses.slice(0, 3)).toEqual([3_000, 6_000, 12_000]);
  expect(pauses.at(-1)).toBe(600_000);
});

test('a database full of live data waits for an operator', () => {
  const full: SpaceOutcome = { kind: 'full', inUseBytes: 15, quotaBytes: 16 };
  const run = fullRun().done('freeSpace', full);
  expect(run.state).toContain('space.full');
  expect(needsOperator(run.snapshot)).toBe(true);
  expect(waitingFor(run.snapshot)?.sentence).toContain('its database is full');
  // Without the alarm, status says neither that etcd rejects writes nor that it cannot start.
  expect(waitingFor(run.send(probed()).snapshot)).toBeNull();
  expect(needsOperator(run.snapshot)).toBe(false);
});

test.each([
  ['that is down, and kept until it can be replaced', []],
  [
    'whose e2d runs but whose etcd does not start',
    [peer('c', { status: 'starting', data: 'readable' })],
  ],
])('stops waiting for a member %s', (_, others) => {
  const b = peer('b', { status: 'running', unreachable: ['mc'] });
  const run = settledVoter().send({ type: 'gossip.changed', atMs: 0, peers: [b, ...others] });
  const observeAt = (atMs: number) => observed(atMs, { members, statuses: statuses('a', 'b') });
  run.send(observeAt(0)).send(probed({ alarms: ['nospace'] }));
  expect(run.input('freeSpace')).toMatchObject({ absentIds: [] });
  for (let atMs = 1_000; atMs <= 60_000; atMs += 1_000) run.send(observeAt(atMs));
  run.done('freeSpace', { kind: 'busy', holder: 'b' }).elapse('spaceRetry');
  expect(run.input('freeSpace')).toMatchObject({ absentIds: ['mc'] });
});

test('waits for a member that only this node cannot reach, whose database is also full', () => {
  const runningPeer = { status: 'running', data: 'readable', clusterId: 'c1' } as const;
  const peers = [peer('b', runningPeer), peer('c', runningPeer)];
  const run = settledVoter().send({ type: 'gossip.changed', atMs: 0, peers });
  const observeAt = (atMs: number) => observed(atMs, { members, statuses: statuses('a', 'b') });
  for (let atMs = 0; atMs <= 60_000; atMs += 1_000) run.send(observeAt(atMs));
  run.send(probed({ alarms: ['nospace'] }));
  expect(run.input('freeSpace')).toMatchObject({ absentIds: [] });
});

test('frees space even before the node has settled or knows its cluster record', () => {
  const run = new ChartRun()
    .done('prepare', prepared({ data: { kind: 'readable', member: null } }))
    .done('launchEtcd', { pid: 7 })
    .send(probed({ alarms: ['nospace'] }));
  expect(run.context.identity).toMatchObject({ memberId: null, lineage: null });
  expect(run.running).toContain('freeSpace');
  const follower = settledVoter().send(probed({ alarms: [] }));
  expect(follower.running).not.toContain('freeSpace');
});

describe('S2: clients blocked by a restore', () => {
  const runningPeer = {
    status: 'running',
    data: 'readable',
    clusterId: 'c1',
    lineage: 'l1',
  } as const;
  const clientsBlocked = (...peers: readonly Peer[]) =>
    settledVoter()
      .send({ type: 'gossip.changed', atMs: 0, peers })
      .send(observed(1_000, { members, statuses: statuses('a', 'b', 'c') }))
      .send(probed({ alarms: ['shut-out'] }));

  test('are unblocked when no node is working on the restore', () => {
    const run = clientsBlocked(
      peer('b', runningPeer),
      peer('c', { ...runningPeer, liveness: 'failed' }),
    );
    expect(run.running).not.toContain('readmitClients');
    run.elapse('defragHearsay');
    expect(run.input('readmitClients')).toMatchObject({ reason: { rule: 'S18' } });
    run.done('readmitClients', null).send(probed());
    expect(run.elapse('spaceRetry').state).toContain('space.enough');
  });

  test('stay blocked when the database is full, because freeing space would unblock them', () => {
    const run = clientsBlocked(
      peer('b', { ...runningPeer, status: 'restoring' }),
      peer('c', runningPeer),
    );
    run.send(probed({ alarms: ['shut-out', 'nospace'] }));
    expect(run.running).not.toContain('freeSpace');
    expect(run.send(probed({ alarms: ['nospace'] })).running).toContain('freeSpace');
  });

  const plan = { id: 'p1', stage: 'acknowledged' } as const;
  test.each<[string, Partial<Peer>]>([
    ['restores', { status: 'restoring' }],
    ['is restoring and suspected in gossip', { status: 'restoring', liveness: 'suspect' }],
    ['is bound by a plan', { plan }],
  ])('stay blocked while another node %s', (_, change) => {
    const run = clientsBlocked(peer('b', { ...runningPeer, ...change }), peer('c', runningPeer));
    expect(run.state).toContain('space.enough');
    run.send({
      type: 'gossip.changed',
      atMs: 1,
      peers: [peer('b', runningPeer), peer('c', runningPeer)],
    });
    expect(run.state).toContain('space.shutOut');
    const again = [peer('b', { ...runningPeer, ...change }), peer('c', runningPeer)];
    run.send({ type: 'gossip.changed', atMs: 2, peers: again }).elapse('defragHearsay');
    expect(run.running).not.toContain('readmitClients');
  });
});
