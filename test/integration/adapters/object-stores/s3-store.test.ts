import { describe, expect, test } from 'vitest';
import { makeSnapshotId } from '../../../../machines/backup/snapshot-id.ts';
import { dataKey } from '../../../../src/cluster/backup/listing/layout.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import {
  bodyOf,
  bounds,
  contentOf,
  isMebibytes,
  KEY,
  MIB,
  mebibytes,
  openStore,
  start,
  startServer,
} from './s3-fixture.ts';

describe('objects in a bucket', () => {
  test('are written, listed, read and removed below the prefix of the URL', async () => {
    const { server, objects } = await start();
    await objects.create('b/two words & <signs>.json', bodyOf('{', '}'), bounds());
    await objects.create('a/data', bodyOf('some', ' bytes'), bounds());
    await objects.create('empty', bodyOf(), bounds());
    await server.write('backups', 'prod/other', 'not below the prefix');
    expect(await objects.list('', bounds())).toEqual([
      { key: 'a/data', sizeBytes: 10 },
      { key: 'b/two words & <signs>.json', sizeBytes: 2 },
      { key: 'empty', sizeBytes: 0 },
    ]);
    expect(await objects.list('a/', bounds())).toEqual([{ key: 'a/data', sizeBytes: 10 }]);
    expect(String(await contentOf(await objects.read('a/data', bounds())))).toBe('some bytes');
    expect(await contentOf(await objects.read('empty', bounds()))).toHaveLength(0);
    expect(String(await server.read('backups', 'prod/etcd/a/data'))).toBe('some bytes');
    await objects.remove('a/data', bounds());
    await objects.remove('a/data', bounds());
    expect((await objects.list('', bounds())).map(({ key }) => key)).not.toContain('a/data');
  });

  test('are listed under their exact names, even if those look like fields of a listing', async () => {
    const { server, objects } = await start();
    const key = 'größe/<ETag>1</ETag>';
    await server.write('backups', `prod/etcd/${key}`, 'abc');
    expect(await objects.list('', bounds())).toEqual([{ key, sizeBytes: 3 }]);
  });

  test('are encrypted by the service with the configured KMS key', async () => {
    const { server, objects } = await start({ kmsKeyId: 'alias/backups' });
    await objects.create('small', bodyOf('x'), bounds());
    await objects.create('large', mebibytes(6), bounds());
    await objects.replace('control/etcd-cluster-spec', 'x', bounds());
    for (const key of ['small', 'large', 'control/etcd-cluster-spec']) {
      expect(server.headersOf('backups', `prod/etcd/${key}`)).toMatchObject({
        'x-amz-server-side-encryption': 'aws:kms',
        'x-amz-server-side-encryption-aws-kms-key-id': 'alias/backups',
      });
    }
  });

  test('that have many parts round-trip, and are invisible until complete', async () => {
    const { server, objects } = await start();
    let seen: readonly unknown[] = ['not looked yet'];
    async function* body() {
      yield* mebibytes(20);
      seen = await objects.list('', bounds());
      yield Buffer.from('end');
    }
    await objects.create('large', body(), bounds());
    expect(seen).toEqual([]);
    expect(await objects.list('', bounds())).toEqual([{ key: 'large', sizeBytes: 20 * MIB + 3 }]);
    const content = await contentOf(await objects.read('large', bounds()));
    expect(String(content.subarray(-3))).toBe('end');
    expect(await isMebibytes(bodyOf(content.subarray(0, -3)), 20)).toBe(true);
    expect(server.uploads()).toEqual([]);
    const parts = server.requests.filter(({ operation }) => operation === 'UploadPart');
    expect(parts).toHaveLength(5);
  });

  test.each([4, 5, 6, 10])('of %i MiB round-trip unchanged', async (size) => {
    const { server, objects } = await start();
    await objects.create('sized', mebibytes(size), bounds());
    expect(await isMebibytes(await objects.read('sized', bounds()), size)).toBe(true);
    const one = server.requests.some(({ operation }) => operation === 'PutObject');
    expect(one).toBe(size <= 5);
  });

  test('are listed over many pages', async () => {
    const { server, objects } = await start();
    const keys = Array.from({ length: 23 }, (_, at) => `k/${String(at).padStart(3, '0')}`);
    for (const key of keys) await server.write('backups', `prod/etcd/${key}`, key);
    server.faults.pageSize = 5;
    expect((await objects.list('k/', bounds())).map(({ key }) => key)).toEqual(keys);
    const pages = server.requests.filter(({ operation }) => operation === 'ListObjectsV2');
    expect(pages).toHaveLength(5);
  });

  test('are not listed at all when one page fails', async () => {
    const { server, objects } = await start();
    for (const key of ['1', '2', '3']) await server.write('backups', `prod/etcd/${key}`, key);
    server.faults.pageSize = 1;
    server.faults.add({ operation: 'ListObjectsV2', skip: 2, status: 500 });
    await expect(objects.list('', bounds())).rejects.toMatchObject({ code: 'E2D_STORE_FAILED' });
  });

  test('are stored at the root of the bucket if the URL has no path', async () => {
    const { server, objects } = await start({}, { prefix: '' });
    await objects.create('x/y', bodyOf('z'), bounds());
    expect(server.objects()).toEqual([{ bucket: 'backups', key: 'x/y', sizeBytes: 1 }]);
    expect(await objects.list('x', bounds())).toEqual([{ key: 'x/y', sizeBytes: 1 }]);
  });
});

describe('the single object of the first e2d', () => {
  test('is found by its key and read', async () => {
    const { server, store } = await start();
    expect(await store.single(bounds())).toBeNull();
    await server.write('backups', 'prod/etcd', 'snapshot');
    const single = await store.single(bounds());
    expect(single).toMatchObject({ name: 'prod/etcd', sizeBytes: 8 });
    expect(Date.parse(single?.modifiedAt ?? '')).toBeGreaterThan(Date.now() - 60_000);
    expect(String(await contentOf(await single!.read(bounds())))).toBe('snapshot');
  });

  test('is not assumed to be absent if the check fails', async () => {
    const { server, store } = await start();
    server.faults.add({ operation: 'HeadObject', status: 403 });
    await expect(store.single(bounds())).rejects.toMatchObject({ code: 'E2D_STORE_DENIED' });
    server.faults.clear();
    server.faults.add({ operation: 'HeadObject', status: 500 });
    await expect(store.single(bounds())).rejects.toMatchObject({ code: 'E2D_STORE_FAILED' });
  });
});

describe('an existing object', () => {
  test.each([
    ['one request', true, 1],
    ['many parts', true, 10],
    ['one request, without conditional writes', false, 1],
    ['many parts, without conditional writes', false, 10],
  ])('is not overwritten: %s', async (_, conditionalWrites, size) => {
    const { server, objects } = await start();
    server.faults.conditionalWrites = conditionalWrites;
    await objects.create('first', bodyOf('other'), bounds());
    await objects.create('it', mebibytes(size), bounds());
    await expect(objects.create('it', mebibytes(size + 1), bounds())).rejects.toMatchObject({
      code: 'E2D_STORE_EXISTS',
      message: expect.stringContaining('write "it"'),
    });
    expect(await isMebibytes(await objects.read('it', bounds()), size)).toBe(true);
    expect(server.uploads()).toEqual([]);
    const refused = server.requests.filter(({ status }) => status === 501);
    // The second request shows that the checksum was not the reason.
    expect(refused).toHaveLength(conditionalWrites ? 0 : 2);
  });

  test.each([1, 10])(
    'is written by exactly one of several concurrent writers (%i MiB)',
    async (size) => {
      const server = await startServer();
      const stores = await Promise.all([openStore(server), openStore(server), openStore(server)]);
      const writes = stores.map((store) => store.objects.create('it', mebibytes(size), bounds()));
      const results = await Promise.allSettled(writes);
      const lost = results.filter((result) => result.status === 'rejected');
      expect(lost.map((result) => result.reason.code)).toEqual([
        'E2D_STORE_EXISTS',
        'E2D_STORE_EXISTS',
      ]);
      expect(server.uploads()).toEqual([]);
      expect(server.objects()).toHaveLength(1);
    },
  );

  test.each([1, 10])('is recognized by its writer after a lost response (%i MiB)', async (size) => {
    const { server, objects } = await start();
    const operation = size === 1 ? 'PutObject' : 'CompleteMultipartUpload';
    server.faults.add({ operation, times: 1, loseAnswer: true });
    await objects.create('it', mebibytes(size), bounds());
    expect(await isMebibytes(await objects.read('it', bounds()), size)).toBe(true);
    await expect(objects.create('it', bodyOf(''), bounds())).rejects.toThrow('already');
  });
});

describe('an upload that is aborted', () => {
  test.each([
    'PutObject',
    'UploadPart',
    'CreateMultipartUpload',
    'CompleteMultipartUpload',
  ] as const)('during %s ends immediately and leaves nothing behind', async (operation) => {
    const { server, objects } = await start();
    const slow = { operation, delayMs: 60_000 };
    server.faults.add(operation === 'CreateMultipartUpload' ? { ...slow, delayMs: 500 } : slow);
    const controller = new AbortController();
    const reason = new Error('the leader has changed');
    const size = operation === 'PutObject' ? 1 : 10;
    const creating = objects.create('it', mebibytes(size), { signal: controller.signal });
    await new Promise((resolve) => setTimeout(resolve, 200));
    const from = performance.now();
    controller.abort(reason);
    await expect(creating).rejects.toBe(reason);
    // An ignored abort would wait for the store's shortest limit on these requests, which is 10 s.
    expect(performance.now() - from).toBeLessThan(9_000);
    await waitUntil(() => server.uploads().length === 0, { what: 'none', withinMs: 5_000 });
    expect(server.objects()).toEqual([]);
  });

  test('ends although its body is stalled', async () => {
    const { server, objects } = await start();
    const controller = new AbortController();
    let isStalled = false;
    async function* body() {
      yield* mebibytes(12);
      isStalled = true;
      await new Promise(() => {});
    }
    const creating = objects.create('it', body(), { signal: controller.signal });
    await waitUntil(() => isStalled, { what: 'the body waits', withinMs: 10_000, everyMs: 5 });
    controller.abort(new Error('enough'));
    await expect(creating).rejects.toThrow('enough');
    expect(server.uploads()).toEqual([]);
    expect(server.objects()).toEqual([]);
  });

  test('by an error in its body reports that error', async () => {
    const { server, objects } = await start();
    async function* body() {
      yield* mebibytes(12);
      throw new Error('etcd went away');
    }
    await expect(objects.create('it', body(), bounds())).rejects.toThrow(/^etcd went away$/);
    expect(server.uploads()).toEqual([]);
  });

  test('by a crash is cleaned up after a day', async () => {
    const { server, store } = await start();
    const id = makeSnapshotId({ takenAtMs: 0, revision: 7, suffix: 'abc123' });
    const controller = new AbortController();
    server.faults.add({ operation: 'AbortMultipartUpload', status: 403 });
    const undo = server.faults.add({ operation: 'UploadPart', status: 403 });
    await expect(
      store.objects.create(dataKey(id), mebibytes(10), { signal: controller.signal }),
    ).rejects.toMatchObject({ code: 'E2D_STORE_DENIED' });
    await expect(
      store.objects.create('of-another-program', mebibytes(10), { signal: controller.signal }),
    ).rejects.toMatchObject({ code: 'E2D_STORE_DENIED' });
    undo();
    server.faults.clear();
    expect(server.uploads()).toHaveLength(2);
    expect(await store.cleanUp(Date.now() + 23 * 3_600_000, bounds())).toBe(0);
    expect(await store.cleanUp(Date.now() + 25 * 3_600_000, bounds())).toBe(1);
    expect(server.uploads()).toHaveLength(1);
  });
});

describe('DigitalOcean Spaces', () => {
  test('uses the Spaces keys, path style, and the region from the URL', async () => {
    const spaces = { isSpaces: true, endpoint: 'https://fra1.digitaloceanspaces.com' };
    const { objects } = await start(
      { spacesKey: KEY, accessKey: { id: 'AWS', secret: 'not for Spaces' }, region: null },
      { ...spaces, regionHint: 'fra1' },
    );
    await objects.create('it', bodyOf('x'), bounds());
    expect(await objects.list('', bounds())).toEqual([{ key: 'it', sizeBytes: 1 }]);
  });
});
