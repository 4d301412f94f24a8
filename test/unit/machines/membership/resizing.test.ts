import { describe, expect, test } from 'vitest';
import type { Identity } from '../../../../machines/facts.ts';
import { ownLeaderIsToLeave } from '../../../../machines/membership/decisions.ts';
import type { RecordedDesiredState } from '../../../../machines/probe-facts.ts';
import { refuseRestoreRequest } from '../../../../machines/restore-requests/refuse-request.ts';
import { member, peer, settings, status, statuses } from '../../../support/builders.ts';
import { type ChartRun, observed, probed, settledVoter } from '../../../support/chart-run.ts';

const names = ['a', 'b', 'c'];

/** The leader of a healthy cluster with these members. */
function leaderOf(members: readonly string[], known: Partial<Identity>, snapshots = false) {
  const store = { intervalMs: 60_000, verifyIntervalMs: null, presumeLostAfterMs: null };
  const own = settings('a', snapshots ? { snapshots: store } : {});
  const others = members.slice(1);
  const run = settledVoter(own, known);
  return run
    .send({
      type: 'gossip.changed',
      atMs: 0,
      peers: others.map((name) => peer(name, { status: 'running', data: 'readable' })),
    })
    .send(
      observed(0, {
        members: members.map((name) => member(name)),
        statuses: statuses(...members),
      }),
    );
}

const probeDesiredState = (
  run: ChartRun,
  size: Omit<RecordedDesiredState, 'lineage'>,
  lineage = 'l1',
) => run.send(probed({ size: { lineage, ...size } }));

describe('S25: a node configured to leave the cluster on exit', () => {
  const leaving = () => {
    const run = settledVoter(settings('a', { leavesOnExit: true }));
    run.send({ type: 'operator.stop.requested' });
    expect(run.running).not.toContain('leaveCluster');
    return run.done('handOverLeadership', { moved: false });
  };

  test('requests its removal before it stops etcd', () => {
    const run = leaving();
    expect(run.input('leaveCluster')).toMatchObject({ name: 'a', reason: { rule: 'S25' } });
    expect(run.running).not.toContain('stopEtcd');
    expect(run.done('leaveCluster', null).running).toContain('stopEtcd');
  });

  test('still stops if the removal fails or times out', () => {
    expect(leaving().fails('leaveCluster').running).toContain('stopEtcd');
    expect(leaving().elapse('departureDeadline').running).toContain('stopEtcd');
  });
});

describe('S25: a request to change the membership', () => {
  test('is read from the cluster record and saved to disk', () => {
    const run = probeDesiredState(leaderOf(names, {}), { requiredSize: 3, wantedSize: 5 });
    expect(run.state).toContain('standing.settling');
    run.done('recordCluster', { lineage: 'l1', requiredSize: 3, wantedSize: 5 });
    const { identity } = run.input('writeIdentity', 'rememberIdentity');
    expect(identity).toMatchObject({ requiredSize: 3, wantedSize: 5 });
    run.done('writeIdentity', identity, 'rememberIdentity');
    expect(run.state).toContain('standing.voting');
  });

  test('that a node made on exit is withdrawn when the node runs again', () => {
    const leaving = [{ id: 'ma', name: 'a', mayReturn: true, isEnding: true }] as const;
    const run = probeDesiredState(leaderOf(names, {}), { requiredSize: 3, leaving });
    run
      .done('recordCluster', { lineage: 'l1', requiredSize: 3, leaving })
      .writes('rememberIdentity');
    expect(run.state).toContain('standing.settling.retrying');
    run.elapse('settleRetry').done('recordCluster', { lineage: 'l1', requiredSize: 3 });
    expect(run.writes('rememberIdentity').state).toContain('standing.voting');
  });

  test('is ignored if it belongs to another lineage', () => {
    const run = probeDesiredState(leaderOf(names, {}), { requiredSize: 5 }, 'l9');
    expect(run.state).toContain('standing.voting');
  });

  test('is ignored if it is older than the latest one, even when written back', () => {
    const run = probeDesiredState(leaderOf(names, { edition: 7 }), {
      requiredSize: 3,
      wantedSize: 1,
      edition: 6,
    });
    expect(run.state).toContain('standing.voting');
    expect(run.input('keepRecord').record).toMatchObject({ requiredSize: 3, edition: 7 });
    probeDesiredState(run, { requiredSize: 3, wantedSize: 1, edition: 8 });
    expect(run.state).toContain('standing.settling');
  });

  test('removes members one at a time, after a snapshot if there is a backup store', () => {
    const five = ['a', 'b', 'c', 'd', 'e'];
    const run = leaderOf(five, { requiredSize: 5, wantedSize: 3 });
    expect(run.input('changeMembership', 'remove')).toMatchObject({
      change: { kind: 'remove', memberId: 'mb', ground: { kind: 'ordered' } },
      reason: { rule: 'S25' },
    });
    const withBackupStore = leaderOf(five, { requiredSize: 5, wantedSize: 3 }, true);
    expect(withBackupStore.state).toContain('membership.securing');
    withBackupStore.fails('secureBeforeRemoval');
    expect(withBackupStore.running).toContain('remove');
  });

  test('removes a member in the same zone as this node', () => {
    const zones = { a: 'x', b: 'y', c: 'z', d: 'x' };
    const others = ['b', 'c', 'd'] as const;
    const run = settledVoter(settings('a', { zone: zones.a }), { requiredSize: 5, wantedSize: 3 });
    const known = others.map((name) =>
      peer(name, { status: 'running', data: 'readable', zone: zones[name] }),
    );
    const members = Object.keys(zones).map((name) => member(name));
    run.send({ type: 'gossip.changed', atMs: 0, peers: known });
    run.send(observed(0, { members, statuses: statuses('a', ...others) }));
    expect(run.input('changeMembership', 'remove')).toMatchObject({
      change: { memberId: 'md' },
      place: { peerUrl: 'http://a:2380', zone: 'x' },
    });
  });

  test('is marked complete by the managing node once the size is reached', () => {
    const run = leaderOf(names, { requiredSize: 5, wantedSize: 3 });
    expect(run.input('concludeSize')).toMatchObject({ size: 3 });
    run.done('concludeSize', null);
    expect(run.state).toContain('membership.cooldown');
    probeDesiredState(run, { requiredSize: 3 }).done('recordCluster', {
      lineage: 'l1',
      requiredSize: 3,
    });
    run.done(
      'writeIdentity',
      run.input('writeIdentity', 'rememberIdentity').identity,
      'rememberIdentity',
    );
    expect(run.context.identity).not.toHaveProperty('wantedSize');
    expect(run.elapse('membershipCooldown').state).toContain('membership.watching');
    const growing = leaderOf(names, { requiredSize: 3, wantedSize: 5 });
    expect(growing.state).toContain('membership.watching');
  });

  test('is marked complete even while a member is unreachable', () => {
    const run = leaderOf(names, { requiredSize: 5, wantedSize: 3 });
    run.done('concludeSize', null);
    const seen = { members: names.map((name) => member(name)), statuses: statuses('a', 'b') };
    const witness = peer('b', { status: 'running', unreachable: ['mc'] });
    run.send({ type: 'gossip.changed', atMs: 0, peers: [witness] });
    run.send(observed(1_000, seen)).elapse('membershipCooldown');
    expect(run.context.suspicions).toHaveLength(1);
    expect(run.running).toContain('concludeSize');
  });

  test('blocks a rollback while it is in progress', () => {
    const run = leaderOf(['a'], { requiredSize: 1, wantedSize: 3 });
    const order = { kind: 'goBack', snapshotId: 's1', lineage: 'l1' } as const;
    expect(refuseRestoreRequest(run.context, order)).toContain('being resized from 1 to 3');
  });

  test('that removes the leader transfers leadership first, unless the cluster is paused', () => {
    const leaving = [{ id: 'ma', name: 'a' }];
    const run = leaderOf(names, { leaving });
    expect(run.running).toContain('handOverBeforeLeaving');
    const pause = { by: 'ann@db1', why: 'racks', untilMs: null };
    const paused = leaderOf(names, {}).send(
      probed({ pause, size: { lineage: 'l1', requiredSize: 3, leaving } }),
    );
    expect(paused.running).not.toContain('handOverBeforeLeaving');
  });

  test('does not make the new leader step down because of a stale observation', () => {
    const run = leaderOf(names, { leaving: [{ id: 'mb', name: 'b' }] });
    const before = names.map((name) => [`m${name}`, status(name, { leaderId: 'mb' })] as const);
    const members = names.map((name) => member(name));
    const observation = {
      progress: null,
      members,
      statuses: Object.fromEntries(before),
    };
    expect(ownLeaderIsToLeave({ ...run.context, observation })).toBe(false);
  });

  test('makes a single node connect to its peers first', () => {
    const run = probeDesiredState(leaderOf(['a'], { requiredSize: 1 }), {
      requiredSize: 1,
      wantedSize: 3,
    });
    run.done('recordCluster', { lineage: 'l1', requiredSize: 1, wantedSize: 3 });
    run.done(
      'writeIdentity',
      run.input('writeIdentity', 'rememberIdentity').identity,
      'rememberIdentity',
    );
    expect(run.input('meetPeers').identity.name).toBe('a');
    run.fails('meetPeers').elapse('settleRetry');
    expect(run.running).toContain('recordCluster');
  });
});
