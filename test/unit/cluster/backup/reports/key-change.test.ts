import { expect, test } from 'vitest';
import { nameOfRetiredKey } from '../../../../../machines/backup/key-change.ts';
import { backupVerdict } from '../../../../../src/cluster/backup/reports/backup-verdict.ts';
import { KeyChangeWatch } from '../../../../../src/cluster/backup/reports/key-change.ts';
import { BackupFixture, second } from '../../../../support/built-backup.ts';

/** Starts a node that encrypts with the first of these keys. */
async function verdictOf({ view: { catalogue } }: BackupFixture, ...ids: readonly string[]) {
  await catalogue.list(new AbortController());
  const keys = ids.map((id) => ({ id }));
  const store = { catalogue, keys, encryptionKey: keys[0] ?? null };
  const change = new KeyChangeWatch(() => undefined).check(store as never, 'oak');
  const health = { behindMs: 0, limitMs: 1, restorableRevision: 1, checkedAgoMs: 0, ...change };
  return backupVerdict(health, { proof: null, proofOverdue: false }).state;
}

test.each(['oak', 'ash'])('S34: a new key is unhealthy after a backup of %s', async (lineage) => {
  const store = new BackupFixture();
  store.snapshot(10, { lineage, encryptionKeyId: 'old' });
  expect(await verdictOf(store, 'new')).toBe('unhealthy');
  store.snapshot(20, { encryptionKeyId: 'new' });
  expect(await verdictOf(store, 'new')).toBe('unhealthy');
  expect(await verdictOf(store, 'new', 'old')).toBe('up-to-date');
});

test('S34: a key is retired only until it is used again', async () => {
  const store = new BackupFixture();
  store.snapshot(10, { encryptionKeyId: 'old' });
  store.objects.put(nameOfRetiredKey({ keyId: 'old', upToMs: second(10) }), '{}');
  expect(await verdictOf(store, 'new')).toBe('up-to-date');
  store.snapshot(20, { encryptionKeyId: 'old' });
  expect(await verdictOf(store, 'new')).toBe('unhealthy');
});

test('neither the first key nor that of a later cluster is a change', async () => {
  const store = new BackupFixture();
  store.snapshot(10);
  store.snapshot(20, { encryptionKeyId: 'own' });
  store.snapshot(30, { lineage: 'ash', encryptionKeyId: 'other' });
  expect(await verdictOf(store, 'own')).toBe('up-to-date');
});
