import { expect, test } from 'vitest';
import type { Identity } from '../../../machines/facts.ts';
import { announcementOf } from '../../../machines/node/announcement.ts';
import { usualLagEntries } from '../../../machines/quorum.ts';
import { optionNames, optionOf } from '../../../src/base/config/options.ts';
import { settingsOf } from '../../../src/node/node-settings.ts';
import { settledVoter } from '../../support/chart-run.ts';
import { load } from '../base/config/machine.ts';

const recordedWith = async (flags: Record<string, string>) =>
  settingsOf(await load({ flags }), { nonce: 'n', jitter: 0 });

test('records the default settings in the released format', async () => {
  expect(await recordedWith({})).toStrictEqual({
    peerUrl: 'http://127.0.0.1:2380',
    clientUrl: 'http://127.0.0.1:2379',
    requiredSize: 1,
    policy: {
      healthCheckTimeoutMs: 300_000,
      learnerTimeoutMs: 600_000,
      maxRemovalsPerHour: 3,
      learnerLagMaxEntries: usualLagEntries,
    },
    learnerSteadyMs: 100,
    observationGapMs: 5_000,
    muteGraceMs: 400,
    bootstrapTimeoutMs: 1_800_000,
    stopGraceMs: 10_000,
    defragMaxStallMs: 30_000,
    keepEtcdOnExit: false,
    restorePolicy: 'auto',
    snapshots: null,
    nonce: 'n',
    jitter: 0,
    e2dVersion: expect.any(String),
  });
});

const continuous = {
  backupDelayMs: 5_000,
  awaitsChangeLog: true,
  keepsWriter: true,
  coversMemberChanges: true,
  buildsDatabase: true,
  fullIntervalMs: 86_400_000,
};

test.each([
  [{}, { ...continuous, restoreTimeTargetMs: 300_000 }],
  [{ 'restore-time-target': 'off' }, continuous],
  [{ 'backup-delay': 'off', 'snapshot-verify-interval': 'off' }, { verifyIntervalMs: null }],
])('records the backup settings of %j in the released format', async (flags, expected) => {
  const { snapshots } = await recordedWith({ 'snapshot-backup-url': 's3://bkt/etcd', ...flags });
  expect(snapshots).toStrictEqual({
    url: 's3://bkt/etcd',
    intervalMs: 60_000,
    verifyIntervalMs: 86_400_000,
    presumeLostAfterMs: null,
    ...expected,
  });
});

test('S20: no secret is copied to a field, which logs would show', () => {
  expect(optionNames.map(optionOf).filter(({ secret, field }) => secret && field)).toEqual([]);
});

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
