import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { StoredRevision } from '../../../../machines/backup/change-log-segments.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import { openFileStore } from '../../../../src/adapters/object-stores/directory/store.ts';
import { findDigestOfChanges } from '../../../../src/cluster/backup/digests/plan-digests.ts';
import { BackupReader } from '../../../../src/cluster/backup/listing/backup-reader.ts';
import { Catalogue } from '../../../../src/cluster/backup/listing/read-catalogue.ts';
import { restoreTargetFor } from '../../../../src/cluster/backup/listing/restorable-points.ts';
import { callE2d, callE2dJson } from '../../../support/call-e2d.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { clientPairs, putKey } from '../../../support/keyspace.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { longTimeoutFlags } from '../../../support/total-loss.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { storeRevisions } from '../../../unit/cluster/backup/change-log/segments/samples.ts';

const { directory, shelf, remove } = fileTestStore();
let cluster: TestCluster;

beforeAll(async () => {
  const flags = [...shelf.access, '--snapshot-verify-interval', 'off'];
  cluster = new TestCluster({ size: 1, flags });
  await cluster.startHealthy();
  await cluster.node(0).isSettled();
});
afterAll(() => cluster.destroy().finally(remove));

const refusal = { exit: 1, err: expect.stringContaining('failed verification') };

/** Saves the only snapshot of a new backup store. */
async function saveAlone(...keyFlags: readonly string[]) {
  const root = await mkdtemp(join(cluster.directory, 'store-'));
  const { host } = cluster.node(0);
  const saved = await callE2dJson(
    'snapshot',
    'save',
    '--to',
    `file://${root}`,
    '--host',
    host,
    ...keyFlags,
  );
  const record = saved['record'] as SnapshotRecord;
  const [access, output] = [['--snapshot-backup-url', `file://${root}`, ...keyFlags], `${root}.db`];
  return {
    ...{ record, access, output },
    get: ['snapshot', 'get', 'latest', '--output', output, ...access],
    restore: ['snapshot', 'restore', '--yes', '--data-dir', `${root}.data`, '--host', host],
    rewrite: (fields: object) =>
      writeFile(join(root, record.id, 'e2d.json'), JSON.stringify({ ...record, ...fields })),
  };
}

test('S35: the digests of an encrypted snapshot cannot be changed or removed', async () => {
  const keyFile = join(cluster.directory, 'snapshot.key');
  await writeFile(keyFile, randomBytes(32), { mode: 0o600 });
  const { record, get, rewrite } = await saveAlone('--snapshot-encryption-key-file', keyFile);
  expect((await callE2dJson(...get))['verifiedRevision']).toBeGreaterThanOrEqual(record.revision);
  for (const fields of [
    { digests: `AAAAAAAA${record.digests?.slice(8)}` },
    { digests: undefined, e2dVersion: '0.4.0' },
    { digests: JSON.stringify({ first: 0, digests: '' }), encryptionKeyId: null },
  ]) {
    await rewrite(fields);
    expect(await callE2d(...get)).toMatchObject(refusal);
  }
});

/** Rewrites the change log with another value at one revision, but with etcd's digests. */
async function changeStoredValue(revision: number): Promise<SnapshotRecord> {
  const store = openFileStore(directory);
  const view = { catalogue: new Catalogue(store), keys: [] };
  const backup = await BackupReader.open(view, new AbortController());
  const plan = await backup.plan({ kind: 'latest' }, restoreTargetFor(null, backup));
  if (plan.kind !== 'plan' || plan.entry.kind !== 'e2d') throw new Error('There is no backup.');
  const { record } = plan.entry;
  const proof = { first: record.revision + 1, digests: '' };
  const changes: StoredRevision[] = [];
  for await (const change of backup.changes(plan.ranges)) {
    const events = change.events.map((event) => ({ ...event, value: Buffer.from('old') }));
    changes.push(change.revision === revision ? { ...change, events } : change);
    proof.digests += (
      await findDigestOfChanges(plan, backup.proofs, change.revision)
    ).newest?.digest;
  }
  await rm(join(directory, 'e2d.chain', record.lineage, record.id), { recursive: true });
  const from = { snapshotId: record.id, lineage: record.lineage, revision: record.revision };
  await storeRevisions(store.objects, changes, { from, key: null, proof });
  return record;
}

test('S35: data that etcd never held is refused, and the advice works', async () => {
  const node = cluster.node(0);
  await shelf.hasSnapshot(1, { cluster });
  await putKey(node.gateway, '/kept', 'yes');
  const pairs = await clientPairs(node.endpoint);
  const { revision: lastGood } = await node.gateway.status();
  await putKey(node.gateway, '/price', 'new');
  await putKey(node.gateway, '/job', 'done');
  const get = [
    'snapshot',
    'get',
    'latest',
    '--output',
    join(cluster.directory, 'db'),
    ...shelf.access,
  ];
  const bounds = { withinMs: 60_000, everyMs: 1_000, explain: () => cluster.explain() };
  await waitUntil(
    async () => Number((await callE2dJson(...get))['verifiedRevision']) >= lastGood + 2,
    {
      ...bounds,
      what: 'the export is verified up to the last write',
    },
  );
  await node.killBoth();
  await node.loseDisk();
  const { id, lineage } = await changeStoredValue(lastGood + 1);
  expect(await callE2d(...get)).toMatchObject(refusal);
  expect(await callE2d('snapshot', 'verify', '--restore', ...shelf.access)).toMatchObject({
    exit: 1,
    out: expect.stringMatching(/failed verification.* The snapshot alone: .* verified up to/),
  });

  cluster.start();
  const point = `${id}@${lastGood}`;
  await waitUntil(
    async () => JSON.stringify((await node.report()).waitingFor?.remedies ?? []).includes(point),
    { ...bounds, what: 'status offers the last point that verifies' },
  );
  expect(node.etcdPids).toEqual([]);
  const flags = ['--yes', '--lineage', lineage, '--data-dir', node.dataDir, ...longTimeoutFlags];
  const restored = await callE2d('restore', point, ...flags, ...shelf.access);
  expect(restored, restored.err).toMatchObject({
    exit: 0,
    out: expect.stringContaining(`verified up to revision ${lastGood}\n`),
  });
  await cluster.isHealthy();
  expect(await clientPairs(node.endpoint)).toEqual(pairs);
});

test('S28: the data of an only snapshot with a wrong digest can still be restored', async () => {
  const { record, access, output, get, restore, rewrite } = await saveAlone();
  await cluster.node(0).killBoth();
  const receipt = await callE2dJson(...restore, record.id, ...access);
  expect(receipt['verifiedRevision']).toBeGreaterThanOrEqual(record.revision);
  await rewrite({ digests: JSON.stringify({ first: record.revision, digests: 'A'.repeat(160) }) });
  expect(await callE2d(...restore, record.id, ...access)).toMatchObject(refusal);
  expect(await callE2d('snapshot', 'verify', '--restore', ...access)).toMatchObject({
    exit: 1,
    out: expect.stringMatching(/^BAD .*failed verification/),
  });
  expect(await callE2d(...get)).toMatchObject(refusal);
  expect(existsSync(output)).toBe(false);
  expect((await callE2d(...get, '--skip-verification')).out).toContain('unverified');
  expect(await callE2dJson(...restore, output)).toMatchObject({ verifiedRevision: null });
});
