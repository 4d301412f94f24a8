import { expect, test } from 'vitest';
import type { Identity } from '../../../machines/facts.ts';
import { announcementOf } from '../../../machines/node/announcement.ts';
import { settingsOf } from '../../../src/node/node-settings.ts';
import { settledVoter } from '../../support/chart-run.ts';
import { load } from '../base/config/machine.ts';

test('S23: announces to peers that an operator has pinned the etcd version', async () => {
  const announcesPin = async (flags: Record<string, string>, more: Partial<Identity> = {}) => {
    const config = await load({ flags });
    const run = settledVoter(settingsOf(config, { nonce: 'n', jitter: 0 }), more);
    return announcementOf(run.snapshot).etcdIsNamed;
  };
  expect(await announcesPin({ 'etcd-version': '3.5' })).toBe(true);
  expect(await announcesPin({ 'etcd-bin-dir': '/opt/etcd' })).toBe(true);
  // A cluster-wide version overrides `--etcd-version`, but not the binaries in `--etcd-bin-dir`.
  const clusterVersion = { settings: { flags: {}, version: '3.6.14' } };
  expect(await announcesPin({ 'etcd-version': '3.5' }, clusterVersion)).toBeUndefined();
  expect(await announcesPin({ 'etcd-bin-dir': '/opt/etcd' }, clusterVersion)).toBe(true);
  expect(await announcesPin({})).toBeUndefined();
});
