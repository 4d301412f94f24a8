import { once } from 'node:events';
import { createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { dialHttp2 } from '../../../../../src/adapters/etcd/client/grpc-over-http2.ts';
import { inBatches } from '../../../../../src/adapters/etcd/client/watch-batches.ts';

const messageCount = 14;

/** Sends each message once the previous one has arrived. Returns how often reading was stopped. */
async function countPauses({ gapMs, sizeBytes }: Record<'gapMs' | 'sizeBytes', number>) {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const port = (server.address() as AddressInfo).port;
  const session = dialHttp2(`http://127.0.0.1:${port}`, undefined);
  onTestFinished(() => {
    vi.useRealTimers();
    session.destroy();
    server.close();
  });
  const request = session.request({ ':path': '/' });
  const [stream] = await once(server, 'stream');
  stream.respond();
  await once(request, 'response');
  const readStop = vi.spyOn(Reflect.get(session.socket, '_handle'), 'readStop');
  vi.useFakeTimers({ toFake: ['performance'] });
  const messages = Array.from({ length: messageCount }, (_, at) => Buffer.alloc(sizeBytes, at));
  let received = Buffer.alloc(0);
  stream.write(messages[0]);
  for await (const chunk of inBatches(request)) {
    received = Buffer.concat([received, chunk]);
    if (received.length % sizeBytes !== 0) continue;
    vi.advanceTimersByTime(gapMs);
    const next = messages[received.length / sizeBytes];
    if (next === undefined) stream.end();
    else stream.write(next);
  }
  expect(received.equals(Buffer.concat(messages))).toBe(true);
  return readStop.mock.calls.length;
}

test('a busy watch stops reading its socket between batches, and loses nothing', async () => {
  expect(await countPauses({ gapMs: 1, sizeBytes: 200 })).toBe(5);
});

test('a quiet watch is not delayed', async () => {
  expect(await countPauses({ gapMs: 20, sizeBytes: 200 })).toBe(0);
});

test('a connection that carries a backlog or a snapshot is not delayed', async () => {
  expect(await countPauses({ gapMs: 1, sizeBytes: 8_000 })).toBe(0);
});

test('buffered chunks are joined without delay, even if they come one by one', async () => {
  const readStop = vi.fn();
  const stream = new Readable({ objectMode: true, read() {} });
  const session = { socket: { bytesRead: 0, _handle: { readStop } } };
  for (let count = 0; count < 50; count += 1) stream.push(Buffer.of(count));
  stream.push(null);
  const chunks = [];
  for await (const chunk of inBatches(Object.assign(stream, { session }))) chunks.push(chunk);
  expect(chunks.map(({ length }) => length)).toEqual([50]);
  expect(readStop).not.toHaveBeenCalled();
});
