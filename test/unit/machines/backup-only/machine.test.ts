import { expect, test } from 'vitest';
import { decide } from '../../../../machines/lifecycle/decide.ts';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import { BackupHealth } from '../../../../src/cluster/backup/reports/backup-health.ts';
import { backupOnlyStatus } from '../../../../src/node/backup-only/status.ts';
import {
  connectedBackup,
  connectingBackup,
  sourceIn,
  sourceLost,
} from '../../../support/backup-only-walks.ts';
import { identity, lifecycleFacts, member } from '../../../support/builders.ts';

const taken = { kind: 'taken', id: 's1', revision: 9, storedBytes: 1, atMs: 0 } as const;
const inputs = {
  clock: systemClock,
  processId: 1,
  clientUrl: '',
  certificates: [],
  warnings: [],
  awaited: 'store',
} as const;

function following() {
  return connectedBackup().elapse('snapshotPause').done('takeSnapshot', taken);
}

test('S26: nothing is backed up between two connections', () => {
  const run = following();
  expect(run.running).toContain('followChanges');
  expect(run.send(sourceLost).running).toEqual(['connectSource']);
});

test('S26: a new lineage does not continue the last snapshot', () => {
  const run = following().send(sourceLost).done('connectSource', sourceIn('l2'));
  expect(run.context.identity.lineage).toBe('l2');
  expect(run.context.backup.last).toBeNull();
  expect(run.running).not.toContain('followChanges');
});

test('S2: a managed node does not restore what e2d backup stored', () => {
  const origin = { requiredSize: 1, voters: [member('a')] };
  const facts = { identity: identity('a', { requiredSize: 1 }), store: 'snapshot' } as const;
  expect(decide(lifecycleFacts({ ...facts, origin })).kind).not.toBe('ask');
  const decision = decide(lifecycleFacts({ ...facts, origin: { ...origin, isExternal: true } }));
  expect(decision).toMatchObject({ kind: 'ask', reason: expect.stringContaining('e2d backup') });
});

test.each([
  ['E2D_STORE_MISSING', 'no bucket', 'use the backup store'],
  ['E2D_SNAPSHOT_KEY', 'no file', 'use the encryption key'],
  ['E2D_TLS_FILE', 'no file', 'use its credentials for etcd'],
  ['wrong-password', 'denied', 'use its credentials for etcd'],
  ['unavailable', 'alert certificate required', 'use its credentials for etcd'],
  ['unavailable', 'refused', 'connect to etcd'],
])('status names the part that failed with %s (%s)', (code, message, cannot) => {
  const { snapshot } = connectedBackup().send({ ...sourceLost, error: { code, message } });
  const { waitingFor, verdicts } = backupOnlyStatus(snapshot, inputs);
  expect(waitingFor?.sentence).toContain(`because e2d cannot ${cannot}`);
  if (code.startsWith('E2D_')) expect(JSON.stringify(verdicts)).not.toContain('query etcd');
});

test('status names a backup store that does not answer at the start, and no local etcd', () => {
  const { snapshot } = connectingBackup();
  const unread = { restorePoints: () => null, failure: () => null };
  const backupHealth = new BackupHealth(systemClock, unread as never).report(snapshot.context);
  const report = backupOnlyStatus(snapshot, { ...inputs, backupHealth });
  expect(report.verdicts?.backup).toMatchObject({ error: expect.stringContaining('backup store') });
  expect(JSON.stringify(report)).not.toContain('not running');
});

test('status says what it waits for until the backup is healthy', () => {
  const { next } = backupOnlyStatus(connectingBackup().snapshot, inputs);
  expect(next).toBe('wait: e2d is waiting for the backup store to answer');
  const nextWith = (restorableRevision: number | null) => {
    const backupHealth = { behindMs: 0, limitMs: 1_000, checkedAgoMs: 0, restorableRevision };
    return backupOnlyStatus(following().snapshot, { ...inputs, backupHealth }).next;
  };
  expect(nextWith(null)).toBe('wait for the first snapshot to be stored');
  expect(nextWith(9)).toBe('nothing to do');
});
