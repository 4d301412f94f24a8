import { expect, test } from 'vitest';
import { isBackupDamage } from '../../../../machines/backup/defects.ts';
import { realRestoreHost } from '../../../../src/cluster/restore/real-restore-host.ts';

test('S28: a recovery whose copy of the data is gone does not blame the backup store', async () => {
  const peerUrl = 'http://a:2380';
  const host = realRestoreHost({
    config: { urls: { peerAdvertise: peerUrl }, dataDir: '/data' },
    disk: { inspectData: async () => ({ data: { kind: 'none' } }), readIdentity: async () => null },
    staging: {
      hasStaged: async () => false,
      hasContent: async () => false,
      removeAllExcept: async () => {},
    },
    snapshots: null,
  });
  const plan = { id: 'p', members: [{ name: 'a', peerUrl }], snapshot: { id: 'data-of-ma' } };
  const { code } = await host
    .stageSnapshot(plan, new AbortController().signal)
    .catch((error) => error);
  expect(code).toBe('E2D_RESTORE_COPY_GONE');
  expect(isBackupDamage(code)).toBe(false);
});
