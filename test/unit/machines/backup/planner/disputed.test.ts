import { expect, test } from 'vitest';
import { BackupFixture } from '../../../../support/built-backup.ts';

test('S38: a dispute says how far each history reaches, and claims no rollback', async () => {
  const store = new BackupFixture();
  const earlier = store.snapshot(10);
  // The old change log runs until its writer learns of a snapshot that a command took.
  await store.log(earlier, 15);
  const flags = { hasMajority: false, isRevert: false, isDisputed: true };
  store.snapshot(12, { ordinal: 1, contradiction: { snapshotId: earlier.id, ...flags } });
  const reader = await store.reader();
  const requester = { lineages: [earlier.lineage], etcdVersion: '3.6.14' };

  const refusal = await reader.plan({ kind: 'latest' }, requester);
  expect.soft(JSON.stringify(refusal)).toMatch(/up to revision 15.*up to revision 12/);
  expect(await reader.plan({ kind: 'latest', from: earlier.id }, requester)).toMatchObject({
    warnings: [expect.stringContaining('contradicted the backup')],
  });
});

test('S38: every way to select the disputed history gives a warning', async () => {
  const store = new BackupFixture();
  const earlier = store.snapshot(10);
  const flags = { hasMajority: false, isRevert: false, isDisputed: true };
  const contradiction = { snapshotId: earlier.id, ...flags };
  const since = store.snapshot(12, { ordinal: 1, contradiction });
  await store.log(since, 15);
  const reader = await store.reader();
  const requester = { lineages: [earlier.lineage], etcdVersion: '3.6.14' };
  const warnings = [expect.stringMatching(`disputed history.*${earlier.id}@latest`)];

  for (const request of [
    { kind: 'revision', revision: 14 },
    { kind: 'snapshot', id: since.id },
    { kind: 'latest', from: since.id },
  ] as const)
    expect(await reader.plan(request, requester)).toMatchObject({ kind: 'plan', warnings });
  const undisputed = await reader.plan({ kind: 'snapshot', id: earlier.id }, requester);
  expect(undisputed).toMatchObject({ kind: 'plan', warnings: [] });
});
