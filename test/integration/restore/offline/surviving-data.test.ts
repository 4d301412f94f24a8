import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, rename, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { collectSurvivingData } from '../../../../src/backup/restore/offline/surviving-data.ts';
import { readDatabaseEnd } from '../../../../src/etcd/data-dir/database-end.ts';
import { startEtcdCluster } from '../../../support/etcd-launcher.ts';
import { binaries } from './snapshots.ts';

test('writes that are only in the WAL are recovered only with a tested etcd', async () => {
  const cluster = await startEtcdCluster(1);
  onTestFinished(() => cluster.stop());
  const workDir = await mkdtemp(join(tmpdir(), 'e2d-survivor-'));
  onTestFinished(() => rm(workDir, { recursive: true, force: true }));
  const etcd = cluster.member(0);
  const options = [`--endpoints=${etcd.clientUrl}`, '--command-timeout=60s'];
  const etcdctl = (args: readonly string[]) =>
    execFileSync(binaries.etcdctl, options.concat(args), {
      env: { ETCDCTL_API: '3' },
      stdio: 'pipe',
    });
  etcdctl(['put', 'a', '1']);
  etcdctl(['snapshot', 'save', join(workDir, 'earlier.db')]);
  etcdctl(['put', 'b', '2']);
  // Some versions acknowledge a write before it is in the WAL, but not before the previous one is.
  etcdctl(['del', 'missing']);
  await etcd.kill();
  const member = join(etcd.dataDir, 'member');
  await rename(join(workDir, 'earlier.db'), join(member, 'snap', 'db'));
  const file = join(workDir, 'collected.db');
  const request = { member, file, workDir, binaries, signal: new AbortController().signal };

  const untested = { ...request, binaries: { ...binaries, version: '3.40.0' } } as const;
  await expect(collectSurvivingData(untested)).rejects.toMatchObject({
    code: 'E2D_RESTORE_REFUSED',
    message: expect.stringContaining('3.40.0'),
  });
  expect(existsSync(file)).toBe(false);
  await collectSurvivingData(request);
  expect((await readDatabaseEnd(file)).revision).toBe(3);
});
