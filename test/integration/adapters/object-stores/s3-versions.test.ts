import { describe, expect, test } from 'vitest';
import type { OpenStore } from '../../../../src/adapters/object-stores/object-store.ts';
import { Catalogue } from '../../../../src/cluster/backup/listing/read-catalogue.ts';
import { candidatesIn, toStoreReading } from '../../../../src/cluster/backup/listing/read-store.ts';
import { storeIdentityVerifier } from '../../../../src/cluster/backup/listing/store-identity.ts';
import { BackupFixture } from '../../../support/built-backup.ts';
import { bodyOf, bounds, openStore, start } from './s3-fixture.ts';

async function read(store: OpenStore) {
  const listing = await new Catalogue(store).list(bounds());
  const requester = { lineages: [], lastSeen: undefined, etcdVersion: '3.9999.0' };
  const reading = toStoreReading(listing, candidatesIn(listing, { keys: [] }, requester));
  return { ...reading, warnings: listing.warnings ?? [] };
}

/** Starts a bucket with a locked backup, and deletes all of it. */
async function startWithHiddenBackup() {
  const { server, store } = await start();
  const built = new BackupFixture();
  await built.log(built.snapshot(100), 103);
  for (const key of built.objects.keys) {
    await server.write('backups', `prod/etcd/${key}`, built.objects.bytes(key) ?? '');
    server.lock('backups', `prod/etcd/${key}`);
    await store.objects.remove(key, bounds());
  }
  return { server, store };
}

describe('backups behind delete markers', () => {
  test('are not an empty store, and return when the markers are removed', async () => {
    const { server, store } = await startWithHiddenBackup();
    server.faults.pageSize = 1;
    expect(await read(store)).toMatchObject({
      fact: 'unreadable',
      sentence: expect.stringMatching(/delete markers.*such as s3:\/\/backups\/prod\/etcd\/2\.$/),
    });
    const markers = server.versions('backups').filter(({ object }) => object === null);
    for (const marker of markers) server.removeVersion('backups', marker);
    expect(await read(store)).toMatchObject({ fact: 'snapshot' });
  });

  test('do not affect the prefix that the remedy names', async () => {
    const { server } = await startWithHiddenBackup();
    const store = await openStore(server, {}, { prefix: 'prod/etcd/2', singleKey: 'prod/etcd/2' });
    expect(await read(store)).toMatchObject({ fact: 'empty', warnings: [] });
  });

  test('are named to a node that misses the marker of its store', async () => {
    const { store } = await startWithHiddenBackup();
    const url = store.objects.place;
    const record = {
      read: async () => ({ url, id: 'known' }),
      write: async () => null,
      path: async () => '/marker',
      missingMount: async () => null,
    };
    const verifier = storeIdentityVerifier({ url, record, onProblem: expect.fail });
    await expect(new Catalogue(store, verifier).list(bounds())).rejects.toMatchObject({
      code: 'E2D_STORE_STRANGE',
      message: expect.stringMatching(/behind delete markers.*as-of=TIME.*a snapshot command/),
    });
  });

  test('count as absent only if versions may not or cannot be listed', async () => {
    const { server, store } = await startWithHiddenBackup();
    const denial = expect.stringContaining('s3:ListBucketVersions on arn:aws:s3:::backups');
    for (const [fault, expected] of [
      [{ status: 403 }, { fact: 'empty', warnings: [denial] }],
      [{ status: 501 }, { fact: 'empty', warnings: [] }],
      [{ status: 409, code: 'OperationAborted' }, { fact: 'unreadable' }],
    ] as const) {
      const undo = server.faults.add({ operation: 'ListObjectVersions', ...fault });
      expect(await read(store)).toMatchObject(expected);
      undo();
    }
  });

  test('include the single object of the original e2d', async () => {
    const { server, store } = await start();
    server.enableVersioning('backups');
    await server.write('backups', 'prod/etcd', 'snapshot');
    server.remove('backups', 'prod/etcd');
    expect(await read(store)).toMatchObject({ fact: 'unreadable' });
  });
});

test('a store is empty despite deleted test objects, change logs and expired versions', async () => {
  const { server, store, objects } = await start();
  server.enableVersioning('backups');
  const segments = Array.from({ length: 20 }, (_, at) => `e2d.chain/oak/id/${at}`);
  for (const key of ['e2d.probe-1', 'e2d.check-1/objects/e2d.json', ...segments]) {
    await server.write('backups', `prod/etcd/${key}`, 'x');
    server.remove('backups', `prod/etcd/${key}`);
  }
  await objects.remove('expired/e2d.json', bounds());
  server.faults.pageSize = 2;
  expect(await read(store)).toMatchObject({ fact: 'empty', warnings: [] });
  const pages = server.requests.filter(({ operation }) => operation === 'ListObjectVersions');
  expect(pages.length).toBeLessThan(10);
  // A conditional write succeeds on a key whose current version is a delete marker.
  await objects.create('e2d.probe-1', bodyOf('x'), bounds());
});
