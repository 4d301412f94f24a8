import { describe, expect, test } from 'vitest';
import { hasConditionalWrites } from '../../../../src/adapters/object-stores/conditional-writes.ts';
import { readText } from '../../../support/store-contract.ts';
import { bodyOf, bounds, mebibytes, openStore, start } from './s3-fixture.ts';

describe('a write that conflicts with another request', () => {
  test('is retried', async () => {
    const { server, objects } = await start();
    server.faults.add({ operation: 'PutObject', status: 409, times: 2 });
    await objects.create('it', bodyOf('x'), bounds());
    expect(await readText(objects, 'it')).toBe('x');
  });

  test('fails if it is a multipart upload, and does not claim that the object exists', async () => {
    const { server, objects } = await start();
    server.faults.add({ operation: 'CompleteMultipartUpload', status: 409, times: 1 });
    await expect(objects.create('it', mebibytes(6), bounds())).rejects.toMatchObject({
      code: 'E2D_STORE_FAILED',
    });
    expect(server.uploads()).toEqual([]);
  });
});

describe('a write whose response was lost', () => {
  async function startAfterFirstWrite() {
    const started = await start();
    await started.objects.create('first', bodyOf('x'), bounds());
    started.server.faults.add({ operation: 'PutObject', times: 1, loseAnswer: true });
    return started;
  }

  test('succeeds, even if the next attempt meets a conflict', async () => {
    const { server, objects } = await startAfterFirstWrite();
    server.faults.add({ operation: 'PutObject', status: 409, times: 1 });
    await objects.create('it', bodyOf('x'), bounds());
    expect(await readText(objects, 'it')).toBe('x');
  });

  test('does not blame another writer when it cannot check the object', async () => {
    const { server, objects } = await startAfterFirstWrite();
    server.faults.add({ operation: 'HeadObject', status: 403 });
    await expect(objects.create('it', bodyOf('x'), bounds())).rejects.toMatchObject({
      code: 'E2D_STORE_DENIED',
    });
  });

  test('does not mistake another writer’s identical bytes for its own', async () => {
    const { objects } = await startAfterFirstWrite();
    await expect(objects.create('first', bodyOf('x'), bounds())).rejects.toMatchObject({
      code: 'E2D_STORE_EXISTS',
    });
  });
});

test.each([
  ['confirms CRC-32', {}],
  ['ignores CRC-32', { ignoresCrc: true }],
  ['rejects CRC-32', { checksums: false }],
])('a bucket with object lock that %s accepts every kind of write', async (_, faults) => {
  const { server, objects } = await start();
  Object.assign(server.faults, { requiresChecksum: true, ...faults });
  await objects.create('large-first', mebibytes(6), bounds());
  await objects.replace('control/first', 'x', bounds());
  await objects.create('small', bodyOf('x'), bounds());
  await objects.create('large', mebibytes(6), bounds());
  await objects.replace('control/second', 'x', bounds());
  expect(server.objects()).toHaveLength(5);
});

test('writes keep their checksum after a CRC-32 was not confirmed', async () => {
  const { server, objects } = await start();
  server.faults.ignoresCrc = true;
  expect(await objects.create('first', bodyOf('x'), bounds())).toBe(false);
  server.faults.requiresChecksum = true;
  await objects.create('second', bodyOf('x'), bounds());
  expect(server.requests.filter(({ status }) => status === 400)).toEqual([]);
});

test('a service that ignores If-None-Match is not overwritten', async () => {
  const { server, objects } = await start();
  server.faults.ignoresConditions = true;
  await objects.create('it', bodyOf('first'), bounds());
  for (const store of [objects, (await openStore(server)).objects]) {
    for (const body of [bodyOf('second'), mebibytes(6)]) {
      await expect(store.create('it', body, bounds())).rejects.toMatchObject({
        code: 'E2D_STORE_EXISTS',
      });
    }
  }
  expect(await readText(objects, 'it')).toBe('first');
});

test('after the first write, a small object costs one request', async () => {
  const { server, objects } = await start();
  for (const key of ['first', 'second', 'third']) await objects.create(key, bodyOf('x'), bounds());
  const requests = server.requests.filter(({ key }) => key.endsWith('second'));
  expect(requests.map(({ operation }) => operation)).toEqual(['PutObject']);
});

describe('conditional writes', () => {
  test.each([
    ['ignores', { ignoresConditions: true }],
    ['rejects', { conditionalWrites: false }],
  ])('are missing at a service that %s If-None-Match', async (_, faults) => {
    const { server, objects } = await start();
    Object.assign(server.faults, faults);
    expect(await hasConditionalWrites(objects, bounds())).toBe(false);
    expect(server.objects()).toEqual([]);
  });

  test('are detected repeatedly even if deleting is denied', async () => {
    const { server, objects } = await start();
    server.faults.add({ operation: 'DeleteObject', status: 403 });
    expect(await hasConditionalWrites(objects, bounds())).toBe(true);
    expect(await hasConditionalWrites(objects, bounds())).toBe(true);
  });

  test('are unknown while writes fail', async () => {
    const { server, objects } = await start();
    server.faults.add({ operation: 'PutObject', status: 403 });
    await expect(hasConditionalWrites(objects, bounds())).rejects.toMatchObject({
      code: 'E2D_STORE_DENIED',
    });
  });
});
