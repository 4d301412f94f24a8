import { expect, test } from 'vitest';
import { listLatestChangeLogs } from '../../../../../src/cluster/backup/change-log/segments/list-change-logs.ts';
import { readHistoryEnd } from '../../../../../src/cluster/backup/digests/stored-end.ts';
import { BackupFixture } from '../../../../support/built-backup.ts';

const { signal } = new AbortController();

test('S38: the end of a history lies after a gap, unless a later log goes further', async () => {
  const store = new BackupFixture();
  const source = { objects: store.objects, keys: [], signal };
  const records = [store.snapshot(10)];
  const end = async () => {
    const logs = await listLatestChangeLogs(store.objects, records, { signal });
    return (await readHistoryEnd(records, logs, source))?.point.revision;
  };
  await store.log(records[0], 25);
  await store.lose(store.segmentKey(records[0], 16));
  expect(await end()).toBe(25);

  store.objects.fail('read', 'E2D_STORE_FAILED', { prefix: store.segmentKey(records[0], 21) });
  records.unshift(store.snapshot(25));
  await store.log(records[0], 30);
  expect(await end()).toBe(30);
});
