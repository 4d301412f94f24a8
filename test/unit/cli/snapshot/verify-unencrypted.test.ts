import { rm, writeFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { callE2d } from '../../../support/call-e2d.ts';
import { storeOf, taken } from './stored-history.ts';

test('S34: with a key, verify warns that an unencrypted snapshot may be planted', async () => {
  const snapshot = taken(0, 'oak', 10);
  const store = await storeOf([snapshot, {}]);
  onTestFinished(() => rm(store, { recursive: true }));
  const keyFile = `${store}/backup.key`;
  await writeFile(keyFile, '0123456789abcdef'.repeat(4), { mode: 0o600 });
  const verify = ['snapshot', 'verify', '--snapshot-backup-url', `file://${store}`];
  const warning = `Backup ${snapshot.id} is not encrypted`;
  expect((await callE2d(...verify)).err).not.toContain(warning);
  const { err } = await callE2d(...verify, '--snapshot-encryption-key-file', keyFile);
  expect(err).toContain(warning);
});
