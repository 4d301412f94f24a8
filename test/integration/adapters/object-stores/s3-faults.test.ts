import { createServer } from 'node:http';
import { type AddressInfo, Socket } from 'node:net';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { openS3Store } from '../../../../src/adapters/object-stores/s3/store.ts';
import type { Fault } from '../../../support/s3-server/s3-server.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import {
  bodyOf,
  bounds,
  contentOf,
  isMebibytes,
  KEY,
  location,
  MIB,
  mebibytes,
  noSettings,
  start,
} from './s3-fixture.ts';

const refusals: readonly (readonly [string, Fault, string])[] = [
  ['403 to all', { status: 403 }, 'E2D_STORE_DENIED'],
  ['404 to all', { status: 404, code: 'NoSuchBucket' }, 'E2D_STORE_MISSING'],
  ['500 to all', { status: 500 }, 'E2D_STORE_FAILED'],
  ['503 to all', { status: 503 }, 'E2D_STORE_FAILED'],
  ['a full disk', { status: 507, code: 'XMinioStorageFull' }, 'E2D_STORE_FULL'],
];

describe('S3 error responses', () => {
  test.each(refusals)(
    '%s is reported with the code, bucket and operation',
    async (_, fault, code) => {
      const { server, objects } = await start();
      await server.write('backups', 'prod/etcd/it', 'x');
      server.faults.add(fault);
      const operations = [
        ['list "i"', objects.list('i', bounds())],
        ['read "it"', objects.read('it', bounds())],
        ['write "new"', objects.create('new', bodyOf('x'), bounds())],
        ['write "large"', objects.create('large', mebibytes(9), bounds())],
        ['remove "it"', objects.remove('it', bounds())],
      ] as const;
      const results = await Promise.allSettled(operations.map(([, call]) => call));
      for (const [at, result] of results.entries()) {
        expect(result).toMatchObject({ status: 'rejected', reason: { code } });
        const { message } = (result as PromiseRejectedResult).reason as Error;
        expect(message).toContain(`s3://backups/prod/etcd: cannot ${operations[at]?.[0]}: `);
        expect(message).not.toContain(KEY.secret);
      }
    },
  );

  test.each([
    ['a reset in mid-upload', { method: 'PUT', cutUploadAfterBytes: 100_000, times: 2 }],
    ['500 twice', { status: 500, times: 2 }],
    ['503 SlowDown twice', { status: 503, times: 2 }],
    ['429 twice', { status: 429, times: 2 }],
  ])('%s is retried', async (_, fault) => {
    const { server, objects } = await start();
    server.faults.add(fault);
    await objects.create('it', mebibytes(10), bounds());
    expect(await isMebibytes(await objects.read('it', bounds()), 10)).toBe(true);
    expect(server.uploads()).toEqual([]);
  });

  test('an upload may take as long to start as its caller allows', async () => {
    const { server, objects } = await start();
    server.faults.add({ operation: 'CreateMultipartUpload', delayMs: 11_000, times: 1 });
    await objects.create('it', mebibytes(9), bounds());
    expect(server.objects().map(({ key }) => key)).toEqual(['prod/etcd/it']);
  });

  test('a 403 for one part aborts the multipart upload', async () => {
    const { server, objects } = await start();
    server.faults.add({ operation: 'UploadPart', skip: 1, status: 403 });
    async function* endless() {
      for (;;) yield* mebibytes(1);
    }
    await expect(objects.create('it', endless(), bounds())).rejects.toMatchObject({
      code: 'E2D_STORE_DENIED',
    });
    expect(server.uploads()).toEqual([]);
    expect(server.objects()).toEqual([]);
  });

  test('a stale listing shows only the older objects', async () => {
    const { server, objects } = await start();
    await objects.create('old', bodyOf('x'), bounds());
    server.faults.staleListing = true;
    await objects.create('new', bodyOf('x'), bounds());
    expect((await objects.list('', bounds())).map(({ key }) => key)).toEqual(['old']);
    server.faults.staleListing = false;
    expect(await objects.list('', bounds())).toHaveLength(2);
  });
});

describe('a backup store that is down', () => {
  test('is unreachable for every operation, and works again afterwards', async () => {
    const { server, store, objects } = await start();
    await objects.create('it', bodyOf('x'), bounds());
    await server.goDown();
    const operations = [
      objects.list('', bounds()),
      objects.read('it', bounds()),
      objects.create('new', mebibytes(9), bounds()),
      objects.remove('it', bounds()),
      store.single(bounds()),
    ];
    for (const result of await Promise.allSettled(operations)) {
      expect(result).toMatchObject({
        status: 'rejected',
        reason: { code: 'E2D_STORE_UNREACHABLE' },
      });
    }
    await server.comeUp();
    expect(await objects.list('', bounds())).toEqual([{ key: 'it', sizeBytes: 1 }]);
  });

  test('briefly during an upload causes a retry', async () => {
    const { server, objects } = await start();
    async function* body() {
      yield* mebibytes(10);
      await server.goDown();
      // The pauses between the attempts are random, and may all be short.
      setTimeout(() => void server.comeUp(), 20);
      yield* bodyOf(Buffer.alloc(MIB));
    }
    await objects.create('it', body(), bounds());
    expect(await objects.list('', bounds())).toEqual([{ key: 'it', sizeBytes: 11 * MIB }]);
  });

  test('permanently during an upload leaves no visible object', async () => {
    const { server, objects } = await start();
    async function* body() {
      yield* mebibytes(10);
      await server.goDown();
      yield* mebibytes(10);
    }
    await expect(objects.create('it', body(), bounds())).rejects.toMatchObject({
      code: 'E2D_STORE_UNREACHABLE',
    });
    await server.comeUp();
    expect(await objects.list('', bounds())).toEqual([]);
  });

  test('is not retried after the caller aborts', async () => {
    const { server, objects } = await start();
    await server.goDown();
    const controller = new AbortController();
    const reason = new Error('stopped');
    const listing = objects.list('', { signal: controller.signal });
    controller.abort(reason);
    await expect(listing).rejects.toBe(reason);
  });
});

describe('a download', () => {
  const size = 6;

  test.each([
    ['is reset and refused', { cutDownloadAfterBytes: 2_000_000, times: 1 }],
    ['is reset', { cutDownloadAfterBytes: 1_500_000, times: 3 }],
    ['ends too early', { endDownloadAfterBytes: 1_500_000, times: 3 }],
  ])('that %s resumes where it stopped', async (name, fault) => {
    const { server, objects } = await start();
    await objects.create('it', mebibytes(size), bounds());
    server.faults.add(fault);
    if (name.endsWith('refused'))
      server.faults.add({ operation: 'GetObject', status: 503, times: 2 });
    expect(await isMebibytes(await objects.read('it', bounds()), size)).toBe(true);
  });

  test.each([
    ['ends too early', { endDownloadAfterBytes: 100_000 }],
    ['resets', { cutDownloadAfterBytes: 100_000 }],
  ])('that %s every time fails after a bounded number of tries', async (_, fault) => {
    const { server, objects } = await start();
    await objects.create('it', mebibytes(size), bounds());
    server.faults.add(fault);
    const stream = await objects.read('it', bounds());
    await expect(contentOf(stream)).rejects.toMatchObject({
      code: 'E2D_STORE_UNREACHABLE',
      message: expect.stringMatching(/read "it".* of 6291456 bytes/),
    });
    const tries = server.requests.filter(({ operation }) => operation === 'GetObject');
    expect(tries.length).toBeLessThan(20);
  });

  test('does not resume from another object with the same key', async () => {
    const { server, objects } = await start();
    await objects.create('it', mebibytes(size), bounds());
    server.faults.add({ cutDownloadAfterBytes: 2_000_000, times: 1 });
    const stream = await objects.read('it', bounds());
    await server.write('backups', 'prod/etcd/it', Buffer.alloc(size * MIB));
    await expect(contentOf(stream)).rejects.toMatchObject({
      code: 'E2D_STORE_FAILED',
      message: expect.stringContaining('replaced'),
    });
  });

  test('fails if the backup store goes down permanently midway', async () => {
    const { server, objects } = await start();
    await objects.create('it', mebibytes(30), bounds());
    // Throttle the download so that it is still running when the server goes down.
    server.faults.add({ bytesPerSecond: 4 * 1024 * 1024 });
    const stream = await objects.read('it', bounds());
    const reading = contentOf(stream).then(({ length }) => length);
    await waitUntil(() => stream.readableDidRead, { what: 'it is read', withinMs: 5_000 });
    server.faults.add({ cutDownloadAfterBytes: 1 });
    await server.goDown();
    await expect(reading).rejects.toMatchObject({ code: 'E2D_STORE_UNREACHABLE' });
  });

  test('returns corrupt bytes unchanged, because its callers verify them', async () => {
    const { server, objects } = await start();
    await objects.create('it', bodyOf('some bytes'), bounds());
    server.faults.add({ flipByteAt: 5, times: 1 });
    expect(String(await contentOf(await objects.read('it', bounds())))).toBe('some cytes');
    server.faults.add({ truncateToBytes: 4, times: 1 });
    expect(String(await contentOf(await objects.read('it', bounds())))).toBe('some');
  });

  test('from a slow backup store completes', async () => {
    const { server, objects } = await start();
    server.faults.add({ bytesPerSecond: 2 * MIB });
    await objects.create('it', mebibytes(1), bounds());
    expect(await isMebibytes(await objects.read('it', bounds()), 1)).toBe(true);
  });

  test('that hangs ends when it is aborted', async () => {
    const { server, objects } = await start();
    await objects.create('it', mebibytes(2), bounds());
    server.faults.add({ bytesPerSecond: 1000 });
    const controller = new AbortController();
    const stream = await objects.read('it', { signal: controller.signal });
    setTimeout(() => controller.abort(new Error('enough')), 100);
    await expect(contentOf(stream)).rejects.toThrow('enough');
  });
});

/** These are responses that a captive portal, a proxy or a wrong port gives to every request. */
test.each([
  ['an HTML page', 'text/html', '<!doctype html><html><body><p>Please log in</p></body></html>'],
  ['well-formed markup', 'text/html', '<html><body><p>Please log in</p></body></html>'],
  ['nothing', 'text/plain', ''],
  ['JSON', 'application/json', '{"status":"ok"}'],
])('%s is not mistaken for an empty store, and accepts no writes', async (_, type, body) => {
  const portal = createServer((request, response) => {
    request.resume();
    request.on('end', () => response.writeHead(200, { 'content-type': type }).end(body));
  });
  await new Promise<void>((resolve) => portal.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void portal.close());
  const { port } = portal.address() as AddressInfo;
  const store = await openS3Store(location, {
    ...noSettings,
    accessKey: KEY,
    region: 'eu-central-1',
    endpoint: `http://127.0.0.1:${port}`,
  });
  onTestFinished(() => store.objects.close());
  await expect(store.objects.list('', bounds())).rejects.toThrow('cannot list');
  await expect(store.single(bounds())).rejects.toThrow('cannot look for');
  await expect(store.objects.create('it', bodyOf('x'), bounds())).rejects.toThrow('cannot write');
});

test('a large body is sent once through a proxy that holds it for 42 s', async () => {
  const { server, objects } = await start();
  await objects.create('first', bodyOf('x'), bounds());
  const idleTimer = vi.spyOn(Socket.prototype, 'setTimeout');
  onTestFinished(() => idleTimer.mockRestore());
  // Instead of waiting, this fires the client's idle timer if it would expire in that time.
  const until = new Promise<void>((release) => {
    idleTimer.mockImplementation(function (this: Socket, timeoutMs, onIdle) {
      if (onIdle !== undefined) {
        if (timeoutMs < 42_000) onIdle();
        release();
      }
      return this;
    });
  });
  server.faults.add({ method: 'PUT', until, times: 1 });
  server.faults.add({ method: 'PUT', status: 403 });
  await objects.create('large', mebibytes(2), bounds());
  expect(await server.read('backups', 'prod/etcd/large')).toHaveLength(2 * MIB);
});
