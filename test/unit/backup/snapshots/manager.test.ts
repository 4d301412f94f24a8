import { expect, onTestFinished, test } from 'vitest';
import { Catalogue } from '../../../../src/backup/catalogue/read-catalogue.ts';
import { segmentFilesIn } from '../../../../src/backup/change-log/segment-files.ts';
import { type ManagerDeps, StoreManager } from '../../../../src/backup/snapshots/manager.ts';
import { systemClock } from '../../../../src/clock/clock.ts';
import { BackupFixture, nights } from '../../../support/built-backup.ts';
import { load } from '../../config/machine.ts';
import { buildRestoreTest } from '../catalogue/build-entries.ts';

const { signal } = new AbortController();

async function managerOf({ objects }: BackupFixture, flags = {}, deps: Partial<ManagerDeps> = {}) {
  const { snapshots: config } = await load({
    flags: { 'snapshot-backup-url': 'file:///backups', ...flags },
  });
  if (config === null) throw new Error('A backup store is configured.');
  const catalogue = new Catalogue({ objects, single: async () => null });
  const manager = new StoreManager({
    config,
    clock: systemClock,
    openSnapshots: async () => ({ config, catalogue, keys: [], encryptionKey: null, close() {} }),
    record: {
      read: async () => null,
      write: async () => null,
      path: async () => null,
      missingMount: async () => null,
    },
    files: segmentFilesIn('/nonexistent'),
    etcdVersion: async () => '3.6.14',
    runRestoreTest: () => Promise.reject(new Error('No restore test is expected.')),
    onProblem: (message) => expect.fail(message),
    lineage: async () => 'oak',
    revision: async () => null,
    ...deps,
  });
  onTestFinished(() => manager.close());
  return manager;
}

test.each(['auto', 'manual'])(
  'S28: a reading names the point before a gap in the change log (policy %s)',
  async (policy) => {
    const built = new BackupFixture();
    const snapshot = built.snapshot(100);
    await built.log(snapshot, 115);
    const manager = await managerOf(built, { 'restore-policy': policy });
    expect(await manager.read(['oak'], signal)).not.toHaveProperty('point');
    await built.lose(built.segmentKey(snapshot, 106));
    expect(await manager.read(['oak'], signal)).toMatchObject({
      fact: 'snapshot',
      point: { name: `${snapshot.id}@105` },
    });
  },
);

test.each([
  ['prunes ancestors after a restore test that passed', 'true', 'proven', true],
  ['does not prune after a restore test that failed', 'true', 'failed', false],
  ['does not prune after a restore test by default', 'false', 'proven', false],
] as const)('S6: %s', async (_, optIn, outcome, isPruned) => {
  const { store, records } = await nights();
  const windows = ['all', 'hourly', 'daily'].map((name) => [`snapshot-keep-${name}`, '60s']);
  const manager = await managerOf(
    store,
    { ...Object.fromEntries(windows), 'snapshot-prune-ancestors': optIn },
    {
      lineage: async () => 'l5',
      runRestoreTest: async (snapshotId) => ({ ...buildRestoreTest(outcome), snapshotId }),
    },
  );
  await manager.runRestoreTest(records[5].id, signal);
  expect(store.objects.keys.some((key) => key.includes(records[0].id))).toBe(!isPruned);
});
