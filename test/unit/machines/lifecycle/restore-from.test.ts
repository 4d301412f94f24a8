import { expect, test } from 'vitest';
import { copyId } from '../../../../machines/backup/snapshot-id.ts';
import type { NodeContext } from '../../../../machines/context.ts';
import type { Peer } from '../../../../machines/facts.ts';
import { decide } from '../../../../machines/lifecycle/decide.ts';
import type { LifecycleFacts } from '../../../../machines/lifecycle/lifecycle-facts.ts';
import { makePlan, planStep, proposalOf } from '../../../../machines/lifecycle/plan.ts';
import { decidedToCopy, sourceMarkOf } from '../../../../machines/lifecycle/restore-from.ts';
import type { RestoreContext } from '../../../../machines/paths/restore-from-snapshot/context.ts';
import { chooseNextStep } from '../../../../machines/paths/restore-from-snapshot/next-step.ts';
import { seenByRestore } from '../../../../src/cluster/backup/listing/read-store.ts';
import { restoreFromWarning } from '../../../../src/cluster/backup/reports/store-warning.ts';
import {
  decodeAnnouncement,
  encodeAnnouncement,
} from '../../../../src/cluster/peers/announcement-codec.ts';
import { identity, lifecycleFacts, peer, settings } from '../../../support/builders.ts';

const restoreFrom = { url: 's3://production/e2d', point: 'latest' };
const sourceMark = sourceMarkOf(restoreFrom) ?? '';
const peers = [peer('b', { sourceMark }), peer('c', { sourceMark })];

function decideWith(changes: Partial<LifecycleFacts> = {}) {
  return decide(
    lifecycleFacts({ peers, restoreFrom, restoreSource: { problem: null }, ...changes }),
  );
}

test.each(['none', 'empty'] as const)(
  'the source replaces an empty cluster (store: %s)',
  (store) => {
    const decision = decideWith({ store, restorePolicy: 'manual' });
    expect(decision).toMatchObject({ kind: 'act', path: 'restore-from-snapshot', rule: 'S7' });
    expect(decidedToCopy(decision)).toBe(true);
  },
);

test.each<[string, Partial<LifecycleFacts>]>([
  ['local data', { data: { kind: 'readable', member: null } }],
  ['a snapshot of its own', { store: 'snapshot' }],
  ['an unreadable backup store', { store: 'unreadable' }],
  ['an unread backup store', { store: 'unread' }],
  ['a missing node', { peers: peers.slice(1) }],
  ['a peer with data', { peers: [...peers, peer('d', { data: 'readable' })] }],
  ['a lost disk', { identity: identity('a', { memberId: 'ma' }) }],
])('the source changes nothing for a cluster with %s', (_, changes) => {
  const decision = decideWith(changes);
  const { kind, rule } = decideWith({ ...changes, restoreFrom: undefined });
  expect(decision).toMatchObject({ kind, rule });
  expect(decidedToCopy(decision)).toBe(false);
});

test('S1: nodes wait for a source that they cannot restore', () => {
  expect(decideWith({ restoreSource: undefined })).toMatchObject({ kind: 'wait', rule: 'S1' });
  expect(decideWith({ restoreSource: { problem: 'It has a gap', point: 's1@7' } })).toMatchObject({
    kind: 'wait',
    reason: expect.stringContaining('It has a gap'),
    command: expect.stringContaining('--restore-point s1@7'),
  });
});

test('S7: nodes with different sources create nothing', () => {
  const otherPoint = { ...restoreFrom, point: '7' };
  for (const changes of [
    { restoreFrom: undefined },
    { restoreFrom: otherPoint },
    { peers: [peer('b', { sourceMark }), peer('c')] },
  ]) {
    expect(decideWith(changes)).toMatchObject({
      kind: 'ask',
      rule: 'S7',
      reason: expect.stringContaining('differ in --restore-from or --restore-point'),
    });
  }
});

test('the source is compared through gossip', () => {
  const { liveness: _, ...announced } = peer('b', { sourceMark });
  expect(decodeAnnouncement(encodeAnnouncement(announced) ?? new Uint8Array())).toEqual(announced);
});

function planOf(id: string) {
  const members = ['a', 'b', 'c'].map((name) => {
    const { nodeId, peerUrl } = peer(name);
    return { nodeId, name, peerUrl };
  });
  const snapshot = { id, sha256: '0'.repeat(64), revision: 9 };
  return makePlan('nonce', members, { coordinator: 'id-a', snapshot });
}

test('S33: a node follows a plan only from the place that it would restore itself', () => {
  const stepFor = (id: string, isFromSource: boolean) => {
    const plan = planOf(id);
    const vote: Peer['plan'] = { id: plan.id, stage: 'acknowledged', proposal: proposalOf(plan) };
    return planStep({
      identity: identity('b'),
      peers: [peer('a', { plan: vote }), peer('c')],
      nonce: 'other',
      restore: { choice: null, hasFetched: true, order: null, isFromSource },
      isCalledOff: false,
    }).kind;
  };
  expect(stepFor(copyId('s1'), true)).toBe('acknowledge');
  expect(stepFor(copyId('s1'), false)).toBe('wait');
  expect(stepFor('s1', true)).toBe('wait');
});

test('a point that was chosen from the source is not proposed once there are own backups', () => {
  const stepFor = (store: 'empty' | 'snapshot') =>
    chooseNextStep({
      ...{ identity: identity(), settings: settings(), peers, order: null, proposals: 0 },
      ...{ decision: decideWith({ store }), choice: planOf(copyId('s1')).snapshot },
    } as unknown as RestoreContext).planStep?.kind;
  expect([stepFor('empty'), stepFor('snapshot')]).toEqual(['acknowledge', 'choose']);
});

test('a copy does not expect the snapshot of its source in its own backup store', () => {
  expect(seenByRestore(planOf(copyId('s1')))).toBeNull();
});

test('the advice on a source also fits a missing key', () => {
  const decision = decideWith({ restoreSource: { problem: 'Its key is missing' } });
  expect(JSON.stringify(decision)).toContain('lacks access or a key');
});

test('a coordinator that waits for a node says where to find out why', () => {
  const plan = planOf(copyId('s1'));
  const step = planStep({
    identity: identity('a', { plan: { plan, stage: 'acknowledged' } }),
    peers,
    nonce: 'nonce',
    restore: { choice: null, hasFetched: true, order: null, isFromSource: true },
    isCalledOff: false,
  });
  expect(step).toMatchObject({ reason: expect.stringContaining('run `e2d status` there') });
});

test('a copy warns about losing all disks only once it has data', () => {
  const warningWith = (kind: string) =>
    restoreFromWarning({
      settings: { restoreFrom, snapshots: null },
      data: { kind },
    } as NodeContext);
  expect(warningWith('none')).toBeNull();
  expect(warningWith('readable')).toContain('All writes made in this cluster would be lost');
});
