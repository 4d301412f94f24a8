import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import { readBackupEnd } from '../../../../src/cluster/shutdown/backup-end.ts';
import { realShutdownHost } from '../../../../src/cluster/shutdown/real-shutdown-host.ts';
import { BackupFixture } from '../../../support/built-backup.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { load } from '../../base/config/machine.ts';

const { signal } = new AbortController();
/** Its database has applied an entry of term 2. */
const archive = join(import.meta.dirname, '../../../fixtures/releases/3c31f5e0/node.tar.gz');

async function hostOf(store: BackupFixture) {
  const directory = temporaryDirectory('stopped');
  execFileSync('tar', ['-xzf', archive, '-C', directory, 'data/member/snap/db']);
  const { snapshots: config } = await load({ flags: { 'snapshot-backup-url': 'file:///backups' } });
  return realShutdownHost({
    dataDir: join(directory, 'data'),
    clock: systemClock,
    open: async () => ({ ...store.view, config, encryptionKey: null, close() {} }),
    etcdVersion: async () => '3.5.16',
  });
}

const endOf = ({ view }: BackupFixture) => readBackupEnd(view, 'oak', { signal });

test('S30: a stopped database stays the newest when a slow, older snapshot arrives', async () => {
  const store = new BackupFixture();
  const host = await hostOf(store);
  await host.saveStoppedData({ lineage: 'oak', parent: null, requiredSize: 3 }, signal);
  const { revision } = await endOf(store);
  store.snapshot(revision - 1, { raftTerm: 2, raftIndex: 1 });
  expect(await endOf(store)).toMatchObject({ revision, newest: { record: { raftTerm: 2 } } });
});

test('a stopped database from before the last election does not look like a rollback', async () => {
  const store = new BackupFixture();
  const host = await hostOf(store);
  store.snapshot(1, { raftTerm: 9, raftIndex: 1 });
  await host.saveStoppedData((await endOf(store)).newest, signal);
  const { record } = (await endOf(store)).newest;
  expect(record).toMatchObject({ ordinal: 0, raftTerm: 9 });
  expect(record.revision).toBeGreaterThan(1);
});

test('S30: says what deleted files mean for the backup', async () => {
  const withoutMember = realShutdownHost({
    dataDir: temporaryDirectory('deleted'),
    clock: systemClock,
    open: () => expect.unreachable(),
    etcdVersion: async () => null,
  });
  await expect(withoutMember.readStoppedData()).rejects.toThrow(/last writes.*snap.db is missing/);
  const withoutWal = await hostOf(new BackupFixture());
  await expect(withoutWal.readStoppedData()).rejects.toThrow(/last writes.*wal is missing/);
});
