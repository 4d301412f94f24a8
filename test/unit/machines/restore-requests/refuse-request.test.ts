import { expect, test } from 'vitest';
import {
  mayBeTooEarly,
  refuseRestoreRequest,
} from '../../../../machines/restore-requests/refuse-request.ts';
import { member, peer, settings, statuses } from '../../../support/builders.ts';
import { ChartRun, observed, prepared, probed, settledVoter } from '../../../support/chart-run.ts';

const order = { kind: 'goBack', snapshotId: 's1', lineage: 'l1' } as const;

/** One of three voters, which sees the named peers running. */
function contextWith(...others: readonly string[]) {
  return running(...others).context;
}

function running(...others: readonly string[]) {
  const seen = { members: ['a', 'b', 'c'].map((name) => member(name)), statuses: statuses('a') };
  const peerFields = { status: 'running', lineage: 'l1', copiesKeys: true } as const;
  const peers = others.map((name) => peer(name, peerFields));
  return settledVoter(settings('a'), { requiredSize: 3, lineage: 'l1' })
    .send({ type: 'gossip.changed', atMs: 0, peers })
    .send(observed(0, seen));
}

test('a rollback requires every node of the cluster', () => {
  expect(refuseRestoreRequest(contextWith('b', 'c'), order)).toBeNull();
  expect(refuseRestoreRequest(contextWith('b'), order)).toContain(
    '2 of 3 nodes are running (missing: c)',
  );
});

test('only the refusal of a rollback that waits for nodes may pass', () => {
  expect(mayBeTooEarly(contextWith('b'), order)).toBe(true);
  expect(mayBeTooEarly(contextWith('b', 'c'), order)).toBe(false);
  expect(mayBeTooEarly(contextWith('b'), { ...order, lineage: 'l9' })).toBe(false);
  expect(mayBeTooEarly(contextWith('b'), { ...order, kind: 'rebuild' })).toBe(false);
});

test('refuses a request for another lineage', () => {
  const foreign = { ...order, lineage: 'l9' };
  expect(refuseRestoreRequest(contextWith('b', 'c'), foreign)).toContain(
    'this cluster has lineage l1',
  );
});

test('S2: keys are copied only if every node supports it and the database is not full', () => {
  const copying = { ...order, snapshotId: null, etcdVersion: '3.4.23' };
  expect(refuseRestoreRequest(contextWith('b', 'c'), copying)).toBeNull();
  const older = peer('c', { status: 'running', lineage: 'l1' });
  const mixed = running('b', 'c');
  const peers = [...mixed.context.peers.filter(({ name }) => name === 'b'), older];
  mixed.send({ type: 'gossip.changed', atMs: 1, peers });
  expect(refuseRestoreRequest(mixed.context, copying)).toContain('e2d on c is too old');
  expect(refuseRestoreRequest(mixed.context, order), 'an older one can go back').toBeNull();
  const full = running('b', 'c').send(probed({ alarms: ['nospace'] }));
  expect(refuseRestoreRequest(full.context, copying)).toContain('the database is full');
});

test('a node that etcd has locked out says so, and does not ask to wait', () => {
  const error = { code: 'wrong-password', message: 'wrong user or password' };
  const denied = probed({ status: error, serializable: error, pauseIsHidden: true });
  const { context } = running('b', 'c').send(denied);
  expect(refuseRestoreRequest(context, order)).toContain('etcd rejects the credentials of e2d');
  expect(mayBeTooEarly(context, order)).toBe(false);
});

test.each(['unread', 'unreadable', 'inDoubt'] as const)(
  'S28: only a named restore is accepted while the backup store is %s',
  (store) => {
    const { context } = new ChartRun().done('prepare', prepared({ store }));
    const named = { kind: 'approve', snapshotId: 's1@7', lineage: null } as const;
    expect(refuseRestoreRequest(context, named)).toBeNull();
    expect(refuseRestoreRequest(context, { ...named, snapshotId: null })).not.toBeNull();
  },
);
