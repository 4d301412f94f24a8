import { getEventListeners } from 'node:events';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  CloudObjects,
  type CloudService,
} from '../../../../src/adapters/object-stores/cloud-objects.ts';
import { textBody } from '../../../../src/adapters/object-stores/source.ts';
import type { CloudLocation } from '../../../../src/base/config/store-url.ts';

function objectsWith(read: CloudService['read'], send = async () => {}): CloudObjects {
  const service: CloudService = {
    page: async () => null,
    read,
    begin: async () => ({ send }),
    replace: async () => undefined,
    remove: () => Promise.reject(new Error('denied')),
    failureOf: () => ({ status: 403, code: 'denied' }),
  };
  return new CloudObjects(service, { place: 'gs://bucket', prefix: '' } as CloudLocation);
}

test('requests leave nothing on a long-lived signal', async () => {
  // Its sources keep each result in memory if a library leaves a listener on it.
  const any = vi.spyOn(AbortSignal, 'any');
  onTestFinished(() => any.mockRestore());
  const { signal } = new AbortController();
  const body = Readable.from([Buffer.from('data')]);
  const objects = objectsWith(async () => ({ body, version: null, sizeBytes: 4 }));
  await objects.create('key', textBody('data'), { signal });
  expect(await text(await objects.read('key', { signal }))).toBe('data');
  await expect(objects.remove('key', { signal })).rejects.toThrow('denied');
  expect(any).not.toHaveBeenCalled();
  await expect.poll(() => getEventListeners(signal, 'abort')).toEqual([]);
});

test('a download can be cancelled after its response has begun', async () => {
  const controller = new AbortController();
  const objects = objectsWith(async (_key, _from, { signal }) => {
    const body = new PassThrough();
    signal.addEventListener('abort', () => body.destroy());
    return { body, version: null, sizeBytes: 4 };
  });
  const download = text(await objects.read('key', controller));
  controller.abort(new Error('cancelled'));
  await expect(download).rejects.toThrow('cancelled');
});

test('a large part may take longer than other requests', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const objects = objectsWith(
    vi.fn(),
    async () => void (await vi.advanceTimersByTimeAsync(90_000)),
  );
  const create = (bytes: number) =>
    objects.create('key', textBody('x'.repeat(bytes)), new AbortController());
  await expect(create(2 ** 20)).resolves.toBe(true);
  await expect(create(1)).rejects.toThrow();
});
