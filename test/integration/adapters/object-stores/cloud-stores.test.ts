import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { openStore } from '../../../../src/adapters/object-stores/open-store.ts';
import type { CloudServer } from '../../../support/cloud-server/cloud-server.ts';
import { defaultBounds, describeStoreContract, readText } from '../../../support/store-contract.ts';
import { clouds, startAzure } from './cloud-fixture.ts';
import { isMebibytes, mebibytes, noSettings } from './s3-fixture.ts';

const settings = { s3: noSettings };

afterEach(() => void vi.unstubAllEnvs());

for (const { name, start } of clouds) {
  describeStoreContract(name, async () => {
    const { server, store, end } = await start();
    server.pageSize = 3;
    return { store: store.objects, end };
  });
}

async function* text(content: string) {
  yield Buffer.from(content);
}

describe.each(clouds)('$name', ({ start, last, one }) => {
  async function startStore() {
    const { server, store, end } = await start();
    onTestFinished(end);
    return { server, objects: store.objects };
  }
  const keysOf = ({ objects }: CloudServer) => [...objects.keys()];

  test('stores objects below the prefix of the URL', async () => {
    const { server, objects } = await startStore();
    await objects.create('a/two words & <signs>', text('x'), defaultBounds());
    expect(keysOf(server)).toEqual(['prod/etcd/a/two words & <signs>']);
    expect(await readText(objects, 'a/two words & <signs>')).toBe('x');
  });

  test('verifies uploads by checksum, and rejects a corrupted one', async () => {
    const { server, objects } = await startStore();
    expect(await objects.create('large', mebibytes(12), defaultBounds())).toBe(true);
    server.fail({ on: one, flipBit: true });
    await expect(objects.create('damaged', text('abc'), defaultBounds())).rejects.toMatchObject({
      code: 'E2D_STORE_FAILED',
    });
    expect(keysOf(server)).toEqual(['prod/etcd/large']);
  });

  test('recognizes its own object after a lost response', async () => {
    const { server, objects } = await startStore();
    server.fail({ on: one, loseAnswer: true });
    await objects.create('small', text('abc'), defaultBounds());
    expect(await readText(objects, 'small')).toBe('abc');
    server.fail({ on: last, loseAnswer: true });
    await objects.create('large', mebibytes(12), defaultBounds());
    expect(await isMebibytes(await objects.read('large', defaultBounds()), 12)).toBe(true);
  });

  test('resumes a download whose connection breaks', async () => {
    const { server, objects } = await startStore();
    await objects.create('large', mebibytes(12), defaultBounds());
    server.fail({ on: /^GET .*large/, cutAfterBytes: 5_000_000 });
    expect(await isMebibytes(await objects.read('large', defaultBounds()), 12)).toBe(true);
  });

  test('skips the pages of an excluded prefix in a listing', async () => {
    const { server, objects } = await startStore();
    for (const key of ['a', 'b/1', 'b/2', 'b/3', 'b/4', 'b/5', 'b/6', 'c']) {
      await objects.create(key, text(key), defaultBounds());
    }
    server.pageSize = 2;
    const before = server.requests.length;
    const listed = await objects.list('', { ...defaultBounds(), except: 'b/' });
    expect(listed.map(({ key }) => key)).toEqual(['a', 'c']);
    expect(server.requests.length - before).toBe(2);
  });

  test('does not mistake an HTML response for an empty listing', async () => {
    const { server, objects } = await startStore();
    const body = '<html>Log in, please</html>';
    const headers = { 'content-type': 'text/html' };
    server.fail({ on: /^GET /, answer: { status: 200, headers, body } });
    await expect(objects.list('', defaultBounds())).rejects.toMatchObject({
      code: 'E2D_STORE_FAILED',
    });
  });

  test('retries a transient error, and reports a permanent one', async () => {
    const { server, objects } = await startStore();
    server.fail({ on: /^GET /, answer: { status: 503 } });
    expect(await objects.list('', defaultBounds())).toEqual([]);
    server.fail({ on: /^GET /, answer: { status: 403, body: 'the secret' } });
    await expect(objects.list('', defaultBounds())).rejects.toMatchObject({
      code: 'E2D_STORE_DENIED',
      message: expect.not.stringContaining('secret'),
    });
  });
});

test.each(['BlobImmutableDueToLegalHold', 'BlobImmutableDueToPolicy'])(
  'a blob that Azure protects with %s is reported as locked',
  async (code) => {
    const { server, store, end } = await startAzure();
    onTestFinished(end);
    const headers = { 'x-ms-error-code': code, 'content-type': 'application/xml' };
    const body = `<?xml version="1.0"?><Error><Code>${code}</Code></Error>`;
    server.fail({ on: /^DELETE /, answer: { status: 409, headers, body } });
    await expect(store.objects.remove('held', defaultBounds())).rejects.toMatchObject({
      code: 'E2D_STORE_LOCKED',
    });
  },
);

test("Azure's refusal of a repeated write is not blamed on another writer", async () => {
  const { server, store, end } = await startAzure();
  onTestFinished(end);
  server.fail({ on: /^PUT /, loseAnswer: true });
  server.fail({ on: /^HEAD /, answer: { status: 503 } });
  server.fail({ on: /^HEAD /, answer: { status: 503 } });
  await store.objects.create('it', text('abc'), defaultBounds());
  expect(await readText(store.objects, 'it')).toBe('abc');
});

test('missing Google credentials are reported with a remedy', async () => {
  vi.stubEnv('GOOGLE_APPLICATION_CREDENTIALS', '/nowhere/credentials.json');
  const { objects } = await openStore('gs://backups', settings);
  await expect(objects.list('', defaultBounds())).rejects.toMatchObject({
    code: 'E2D_STORE_DENIED',
    remedy: expect.stringContaining('GOOGLE_APPLICATION_CREDENTIALS'),
  });
});

test.each([
  ['', /no storage account is configured/],
  ['AccountKey=secret', /AZURE_STORAGE_CONNECTION_STRING is not a valid connection string\.$/],
])(
  'an Azure container without a valid account is a config error: "%s"',
  async (connection, message) => {
    vi.stubEnv('AZURE_STORAGE_CONNECTION_STRING', connection);
    const opened = openStore('azblob://backups', settings);
    await expect(opened).rejects.toMatchObject({
      code: 'E2D_BAD_CONFIG',
      message: expect.stringMatching(message),
    });
  },
);
