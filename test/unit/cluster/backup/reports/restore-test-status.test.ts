import { describe, expect, test } from 'vitest';
import { restoreTestStatus } from '../../../../../src/cluster/backup/reports/restore-test-status.ts';
import { buildEntry, buildRestoreTest, DAY_MS, HOUR_MS, NOW_MS } from '../listing/build-entries.ts';

const now = new Date(NOW_MS);

function provenAt(atMs: number) {
  return { ...buildRestoreTest('proven'), provenAt: new Date(atMs).toISOString() };
}

describe('the restore test status of a lineage', () => {
  test('is empty before the first test', () => {
    const newest = buildEntry();
    expect(restoreTestStatus([newest], now)).toEqual({
      latest: null,
      ageMs: null,
      newestId: newest.id,
    });
  });

  test('uses the newest tested snapshot, even if a wrong clock dated an older test later', () => {
    const [newest, verified, older] = [
      buildEntry({ revision: 300 }),
      buildEntry({ revision: 200, proof: provenAt(NOW_MS - HOUR_MS) }),
      buildEntry({ revision: 100, proof: provenAt(NOW_MS + 300 * DAY_MS) }),
    ];
    expect(restoreTestStatus([newest, verified, older], now)).toMatchObject({
      latest: { snapshotId: verified.id },
      ageMs: HOUR_MS,
      newestId: newest.id,
    });
  });

  test('S21: a test that is dated in the future does not delay the next one', () => {
    const dated = buildEntry({ proof: provenAt(NOW_MS + 300 * DAY_MS) });
    expect(restoreTestStatus([dated], now).ageMs).toBe(300 * DAY_MS);
  });
});
