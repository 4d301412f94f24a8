import { describe, expect, test } from 'vitest';
import type { Peer } from '../../../../machines/facts.ts';
import { refuseRestoreRequest } from '../../../../machines/restore-requests/refuse-request.ts';
import { waitingFor } from '../../../../src/node/reports/waiting-for.ts';
import {
  acknowledgedBootstrapRun,
  acknowledgedRollbackRun,
  callOff,
  plan,
} from '../../../support/bound-to-go-back.ts';
import { identity, member, peer, settings, statuses } from '../../../support/builders.ts';
import { ChartRun, observed, prepared } from '../../../support/chart-run.ts';

describe('a rollback plan whose coordinator is gone', () => {
  test('can be cancelled by an operator: the node drops it and etcd keeps running', () => {
    const run = acknowledgedRollbackRun({ liveness: 'failed' });
    expect(run.state).toContain('active.running');
    run.send({ type: 'operator.restore.requested', order: callOff });
    expect(run.state).toBe('active.restoringFromSnapshot.pinning');
    const { identity: written } = run.input('writeIdentity', 'pinRestore');
    expect(written.plan).toBeNull();
    run.done('writeIdentity', written, 'pinRestore');
    expect(run.context).toMatchObject({ path: 'restart-existing', pid: 7, order: null });
    expect(run.running).not.toContain('stopReplacedEtcd');
  });

  test('stays cancelled when its coordinator returns, unaware of the cancellation', () => {
    const run = acknowledgedRollbackRun({ liveness: 'failed' });
    const frozen = run.context.peers;
    run.send({ type: 'operator.restore.requested', order: callOff });
    const { identity: written } = run.input('writeIdentity', 'pinRestore');
    expect(written.calledOff).toBe(plan.id);
    run.done('writeIdentity', written, 'pinRestore');
    const peers = frozen.map((peer) => ({ ...peer, liveness: 'alive' as const }));
    run.send({ type: 'gossip.changed', atMs: 0, peers });
    expect(run.state).toContain('active.running');
    expect(run.running).not.toContain('askForOrder');
    expect(run.context.identity.plan).toBeNull();
  });

  test('S2: is dropped once the cluster keeps serving without it, even if it returns', () => {
    const run = acknowledgedRollbackRun({ liveness: 'failed' });
    const seen = { members: [member('a'), member('b'), member('c')], statuses: statuses('a', 'b') };
    run.send(observed(0, seen)).send(observed(9_000, seen));
    expect(run.state).toContain('active.running');
    run.send(observed(10_000, seen));
    expect(run.state).toBe('active.restoringFromSnapshot.pinning');
    const launched = { id: plan.id, stage: 'launched' as const };
    run.send({ type: 'gossip.changed', atMs: 0, peers: [peer('c', { plan: launched })] });
    const { identity: written } = run.input('writeIdentity', 'pinRestore');
    expect(written).toMatchObject({ plan: null, calledOff: plan.id, lineage: 'l1' });
    run.done('writeIdentity', written, 'pinRestore');
    expect(run.context).toMatchObject({ path: 'restart-existing', pid: 7, order: null });
  });

  test('S2: is kept while its coordinator is present, or while quorum cannot be confirmed', () => {
    const seen = { members: [member('a'), member('b'), member('c')], statuses: statuses('a', 'b') };
    const run = acknowledgedRollbackRun({}).send(observed(0, seen)).send(observed(60_000, seen));
    expect(run.context.identity.plan).not.toBeNull();
    const alone = acknowledgedRollbackRun({ liveness: 'failed' });
    const fault = { code: 'deadline', message: 'no quorum' };
    for (const atMs of [0, 60_000]) {
      alone.send({ type: 'members.unlisted', atMs, fault, statuses: {} });
    }
    expect(alone.context.identity.plan).not.toBeNull();
    expect(alone.state).toContain('active.running');
  });

  test('S2: is not carried out after a member has dropped it and is serving', () => {
    const launched = { id: plan.id, stage: 'launched' as const };
    const run = acknowledgedRollbackRun({ liveness: 'failed' });
    const back = peer('c', { data: 'readable', plan: launched });
    const serving = peer('b', { data: 'readable', lineage: 'l1', status: 'running' });
    run.send({ type: 'gossip.changed', atMs: 0, peers: [serving, back] });
    expect(run.state).toContain('active.running');
    const seen = { members: [member('a'), member('b')], statuses: statuses('a', 'b') };
    run.send(observed(0, seen)).send(observed(10_000, seen));
    expect(run.input('writeIdentity', 'pinRestore').identity.plan).toBeNull();
  });

  test.each<[string, Partial<Peer>, string]>([
    ['its coordinator is present', {}, 'only the coordinator of the plan can cancel it'],
    [
      'it was carried out',
      { liveness: 'failed', lineage: plan.id },
      'has already carried out the plan',
    ],
  ])('cannot be cancelled while %s', (_, coordinator, refusal) => {
    const run = acknowledgedRollbackRun(coordinator);
    expect(refuseRestoreRequest(run.context, callOff)).toContain(refusal);
    run.send({ type: 'operator.restore.requested', order: callOff });
    expect(run.context.identity.plan).not.toBeNull();
  });

  test('can be cancelled only for its own lineage', () => {
    const run = acknowledgedRollbackRun({ liveness: 'failed' });
    expect(refuseRestoreRequest(run.context, { ...callOff, lineage: 'l2' })).toContain(
      'lineage l1',
    );
  });
});

describe('a plan for a cluster that is not running yet, whose coordinator is gone', () => {
  const order = { ...callOff, lineage: null };
  const snapshot = { id: 's1', sha256: 'f'.repeat(64), revision: 7 };
  test.each([
    ['a new cluster', undefined, 'bootstrappingNew'],
    ['the restore of a lost cluster', snapshot, 'restoringFromSnapshot'],
  ])('can be cancelled: %s', (_, pinned, state) => {
    const run = acknowledgedBootstrapRun(pinned);
    expect(run.state).toBe(`active.${state}.agreeing`);
    expect(waitingFor(run.snapshot)?.command).toContain('e2d restore --call-off');
    run.send({ type: 'operator.restore.requested', order });
    const id = run.running.includes('pinRestore') ? 'pinRestore' : 'writeIdentity';
    const { identity: written } = run.input('writeIdentity', id);
    expect(written.plan).toBeNull();
    expect(written, 'its coordinator may come back').not.toHaveProperty('calledOff');
    run.done('writeIdentity', written, id);
    expect(run.context).toMatchObject({ order: null, identity: { plan: null } });
    expect(run.state).toContain('active.deciding');
  });
});

test('S2: an approval expires after one hour, even while the node waits for peers', () => {
  const run = new ChartRun(settings('a', { restorePolicy: 'manual' }))
    .done('prepare', prepared({ store: 'snapshot' }))
    .send({ type: 'cluster.surveyed', atMs: 0, answer: { kind: 'silent' } });
  const order = { kind: 'approve', snapshotId: 's0', lineage: null } as const;
  for (const snapshotId of ['s0', 's1']) {
    run.send({ type: 'operator.restore.requested', order: { ...order, snapshotId } });
    expect(run.state).toContain('active.deciding');
    expect(run.context.order?.snapshotId).toBe(snapshotId);
    expect(run.delayOf('orderDeadline')).toBe(3_600_000);
    run.elapse('orderDeadline');
    expect(run.context.order).toBeNull();
  }
});

test('S4: an operator can name another snapshot while the chosen one keeps failing', () => {
  const peers = [peer('b', { data: 'lost' }), peer('c', { data: 'lost' })];
  const run = new ChartRun()
    .done('prepare', prepared({ store: 'snapshot' }))
    .send({ type: 'gossip.changed', atMs: 0, peers });
  const order = { kind: 'approve', snapshotId: 's0', lineage: null } as const;
  expect(run.state).toBe('active.restoringFromSnapshot.choosing');
  run.fails('chooseSnapshot', 'E2D_SNAPSHOT_CORRUPT');
  expect(run.state).toBe('active.restoringFromSnapshot.faltering');
  expect(refuseRestoreRequest(run.context, order)).toBeNull();
  run.send({ type: 'operator.restore.requested', order });
  expect(run.state).toBe('active.restoringFromSnapshot.choosing');
  expect(run.input('chooseSnapshot').order).toEqual(order);
});

test.each([
  ['E2D_STORE_UNREACHABLE', 'approve'],
  ['E2D_RESTORE_REFUSED', undefined],
])('S33: an approval outlasts an outage, but not a refusal: %s', (code, kind) => {
  const peers = [peer('b', { data: 'lost' }), peer('c', { data: 'lost' })];
  const order = { kind: 'approve', snapshotId: 's0', lineage: null } as const;
  const run = new ChartRun()
    .done('prepare', prepared({ store: 'snapshot' }))
    .send({ type: 'gossip.changed', atMs: 0, peers })
    .fails('chooseSnapshot', 'E2D_SNAPSHOT_CORRUPT')
    .send({ type: 'operator.restore.requested', order })
    .fails('chooseSnapshot', code)
    .elapse('restoreRetry');
  expect(run.context.order?.kind).toBe(kind);
});

test('S28: a node that lost its data just after a restore accepts the next approval', () => {
  const peers = [peer('b', { data: 'lost' }), peer('c', { data: 'lost' })];
  const plan = { stage: 'launched', plan: { id: 'p1', coordinator: 'a', members: [] } } as const;
  const run = new ChartRun(settings('a', { restorePolicy: 'manual' }))
    .done('prepare', prepared({ store: 'snapshot', identity: identity('a', { plan }) }))
    .send({ type: 'gossip.changed', atMs: 0, peers });
  const order = { kind: 'approve', snapshotId: 's0', lineage: null } as const;
  expect(run.context.decision).toMatchObject({ kind: 'ask', rule: 'S4' });
  expect(refuseRestoreRequest(run.context, order)).toBeNull();
  run.send({ type: 'operator.restore.requested', order });
  expect(run.input('writeIdentity', 'forgetPlan').identity.plan).toBeNull();
});
