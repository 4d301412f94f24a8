import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { settledDisputeKey } from '../../../../machines/backup/verdict-records.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { storeOf, taken } from './stored-history.ts';

test('S38: --accept settles a dispute only with the snapshot that starts it', async () => {
  const before = taken(0, 'oak', 10);
  const contradiction = {
    snapshotId: before.id,
    hasMajority: false,
    isRevert: false,
    isDisputed: true,
  };
  const since = { ...taken(60, 'oak', 20), ordinal: 1, contradiction };
  const store = await storeOf([before, {}], [since, {}]);
  onTestFinished(() => rm(store, { recursive: true }));
  const accept = (...args: string[]) =>
    callE2d('snapshot', 'verify', '--snapshot-backup-url', `file://${store}`, '--accept', ...args);
  const isSettled = () => existsSync(join(store, settledDisputeKey(before.id)));

  expect((await accept(before.id)).err).toContain(since.id);
  expect(await accept(since.id, '--all')).toMatchObject({ exit: 2 });
  expect(isSettled()).toBe(false);
  expect((await accept(since.id)).out).toContain(`${before.id}@latest`);
  expect(isSettled()).toBe(true);
});
