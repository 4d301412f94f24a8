import { expect, test, vi } from 'vitest';
import { z } from 'zod';
import { E2dError } from '../../../../../src/base/errors/e2d-error.ts';
import { ObjectReader } from '../../../../../src/cluster/backup/listing/object-reader.ts';
import { MemoryStore } from '../../../../support/memory-store.ts';

const bounds = { signal: new AbortController().signal };
const schema = z.object({ name: z.string() });
const MAX_BYTES = 1 << 20;

function readerOf(text: string) {
  const store = new MemoryStore({ a: text });
  return { store, reader: new ObjectReader(store, schema) };
}

test('an object is read once, and again after it is evicted from the cache', async () => {
  const { store, reader } = readerOf('{"name":"oak"}');
  const object = { key: 'a', sizeBytes: 14 };
  const expected = { ok: true, value: { name: 'oak' } };
  expect(await reader.read(object, bounds)).toEqual(expected);
  reader.keepOnly(new Set(['a']));
  expect(await reader.read(object, bounds)).toEqual(expected);
  expect(store.calls).toEqual(['read a']);
  reader.keepOnly(new Set());
  expect(await reader.read(object, bounds)).toEqual(expected);
  expect(store.calls).toEqual(['read a', 'read a']);
});

test('an unparsable object is read again immediately and is not cached', async () => {
  const { store, reader } = readerOf('{}');
  const object = { key: 'a', sizeBytes: 2 };
  const first = await reader.read(object, bounds);
  expect(first).toMatchObject({ ok: false });
  expect(store.calls).toEqual(['read a', 'read a']);
  store.put('a', '{"name":"oak"}');
  expect(await reader.read(object, bounds)).toMatchObject({ ok: true });
});

const tooLarge = { ok: false, isBroken: true, problem: 'is larger than 1048576 bytes' };

test('a large object is not read at all', async () => {
  const { store, reader } = readerOf('{"name":"oak"}');
  expect(await reader.read({ key: 'a', sizeBytes: MAX_BYTES + 1 }, bounds)).toEqual(tooLarge);
  expect(store.calls).toEqual([]);
});

test('stops reading an object that is larger than its listed size', async () => {
  const { reader } = readerOf(`{"name":"oak"}${' '.repeat(MAX_BYTES)}`);
  expect(await reader.read({ key: 'a', sizeBytes: 14 }, bounds)).toEqual(tooLarge);
});

test('a read failure is temporary and affects only that object', async () => {
  const { store, reader } = readerOf('{"name":"oak"}');
  const object = { key: 'a', sizeBytes: 14 };
  store.fail('read', 'E2D_STORE_MISSING', { times: 1 });
  store.fail('read', 'E2D_STORE_DENIED', { times: 1 });
  store.fail('read', 'E2D_STORE_UNREACHABLE', { times: 1 });
  const gone = { ok: false, isBroken: false, problem: 'was deleted while it was being read' };
  expect(await reader.read(object, bounds)).toEqual(gone);
  const denied = { ok: false, isBroken: false, problem: expect.stringContaining('DENIED') };
  expect(await reader.read(object, bounds)).toEqual(denied);
  await expect(reader.read(object, bounds)).rejects.toMatchObject({
    code: 'E2D_STORE_UNREACHABLE',
  });
  expect(await reader.read(object, bounds)).toMatchObject({ ok: true });
});

test('a refresh notices changes and damage, but a denied one keeps the cached content', async () => {
  const { store, reader } = readerOf('{"name":"oak"}');
  const refreshed = async (text: string) => {
    store.put('a', text);
    await reader.refresh('a', bounds);
    return reader.read({ key: 'a', sizeBytes: 14 }, bounds);
  };
  await refreshed('{"name":"oak"}');
  expect(await refreshed('{"name":"elm"}')).toMatchObject({ value: { name: 'elm' } });
  const denied = new E2dError('Denied.', { code: 'E2D_STORE_DENIED' });
  vi.spyOn(store, 'read').mockRejectedValueOnce(denied);
  expect(await refreshed('{')).toMatchObject({ value: { name: 'elm' } });
  expect(await refreshed('{')).toMatchObject({ isBroken: true });
});
