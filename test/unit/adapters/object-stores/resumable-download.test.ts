import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, test, vi } from 'vitest';
import { resumableDownload } from '../../../../src/adapters/object-stores/transfer.ts';

function download(body: Readable, sizeBytes: number) {
  const resume = vi.fn(async () => Readable.from([Buffer.from('rest')]));
  const options = { place: 's3://b', doing: 'read', signal: new AbortController().signal, resume };
  return { resume, stream: resumableDownload({ body, version: 'v1', sizeBytes }, options) };
}

test('a download whose connection breaks is resumed at its offset', async () => {
  const { resume, stream } = download(Readable.from([Buffer.from('the ')]), 8);
  expect(await text(stream)).toBe('the rest');
  expect(resume.mock.calls).toEqual([[4, 'v1']]);
});

test('a download that its reader closes early sends no further request', async () => {
  const chunkBytes = 2 ** 20;
  const body = Readable.from(Array.from({ length: 8 }, () => Buffer.alloc(chunkBytes)));
  const { resume, stream } = download(body, 8 * chunkBytes);
  const closed = new Promise((resolve) => stream.once('close', resolve));
  for await (const _ of stream) break;
  await closed;
  expect(resume).not.toHaveBeenCalled();
  expect(body.destroyed).toBe(true);
});
