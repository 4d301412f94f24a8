import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readLoggedAddresses } from '../../../../../src/adapters/etcd/data-dir/logged-addresses.ts';
import { startEtcdCluster } from '../../../../support/etcd-launcher.ts';

test('S22: the WAL has a member’s latest peer address right after an update', async () => {
  const cluster = await startEtcdCluster(1);
  onTestFinished(() => cluster.stop());
  const { clientUrl, dataDir } = cluster.member(0);
  const etcdctl = (...args: readonly string[]) => {
    const tool = join(process.env['E2D_ETCD_BIN_DIR'] ?? '', 'etcdctl');
    return spawnSync(tool, ['--endpoints', clientUrl, ...args], { encoding: 'utf8' }).stdout;
  };
  const [id = ''] = etcdctl('member', 'list').split(',');
  const wal = join(dataDir, 'member/wal');
  const before = (await readLoggedAddresses(wal)).get(id);
  expect(before).toHaveLength(1);
  etcdctl('member', 'update', id, '--peer-urls', 'http://127.0.0.9:2380');
  const after = (await readLoggedAddresses(wal)).get(id);
  expect(after, 'etcd has written nothing else yet').toEqual(['http://127.0.0.9:2380']);
});
