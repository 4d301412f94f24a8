import { once } from 'node:events';
import type { ServerHttp2Stream } from 'node:http2';
import { afterEach, describe, expect, test } from 'vitest';
import type { SnapshotStream } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import { dialHttp2 } from '../../../../../src/adapters/etcd/client/grpc-over-http2.ts';
import { openSnapshot } from '../../../../../src/adapters/etcd/client/snapshot-stream.ts';
import {
  snapshotMessage,
  startGrpcServer,
  startResponse,
} from '../../../../support/grpc-snapshot-server.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

const cleanUps: (() => Promise<void>)[] = [];
const signal = new AbortController().signal;
/**
 * The silence timeout for a server that does send. It exceeds this process's stalls on a busy
 * machine.
 */
const idleTimeoutMs = 4_000;

afterEach(async () => {
  for (const cleanUp of cleanUps.splice(0)) await cleanUp();
});

async function serve(handler: (call: ServerHttp2Stream) => void | Promise<void>) {
  const server = await startGrpcServer(handler);
  cleanUps.push(server.close);
  return server;
}

async function bytesOf({ chunks }: SnapshotStream): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) parts.push(chunk);
  return Buffer.concat(parts);
}

const database = Buffer.alloc(100_000, 'database');
const hash = Buffer.alloc(32, 'h');
const first = snapshotMessage({ blob: database.subarray(0, 60_000), remaining: 40_000 });
const second = snapshotMessage({ blob: database.subarray(60_000), remaining: 0 });
const trailer = snapshotMessage({ blob: hash, remaining: 0 });

describe('a snapshot stream', () => {
  test('reports the size first, delivers every byte, and closes its connection', async () => {
    const server = await serve((call) => {
      const end = startResponse(call);
      for (const message of [first, second, trailer]) call.write(message);
      end();
    });
    const stream = await openSnapshot(server.url, { signal });
    expect(stream.totalBytes).toBe(100_032);
    expect(await bytesOf(stream)).toEqual(Buffer.concat([database, hash]));
    const closed = () => server.sessions.size === 0;
    await waitUntil(closed, { what: 'the connection is closed', withinMs: 5_000, everyMs: 5 });
  });

  test.each([
    ['without the trailing hash', [first, second], 'unexpected-answer'],
    ['in the middle of a message', [first, second.subarray(0, 999)], 'unexpected-answer'],
    ['with more bytes than it announced', [first, second, trailer, trailer], 'unexpected-answer'],
  ])('fails when it ends %s, although etcd reports success', async (_, messages, code) => {
    const server = await serve((call) => {
      const end = startResponse(call);
      for (const message of messages) call.write(message);
      end();
    });
    const stream = await openSnapshot(server.url, { signal });
    await expect(bytesOf(stream)).rejects.toMatchObject({ name: 'EtcdError', code });
  });

  test('fails with the status in etcd’s trailers, or in a trailers-only response', async () => {
    const late = await serve((call) => {
      const end = startResponse(call);
      call.write(first);
      end(14, 'etcdserver: no leader');
    });
    const stream = await openSnapshot(late.url, { signal });
    const failure = await bytesOf(stream).catch((error: unknown) => error);
    expect(failure).toMatchObject({ code: 'no-leader' });
    expect(String(failure)).toContain(`${late.url}: etcdserver: no leader`);
    const refusing = await serve((call) =>
      call.respond({ ':status': 200, 'grpc-status': '7' }, { endStream: true }),
    );
    const refused = openSnapshot(refusing.url, { signal });
    await expect(refused).rejects.toMatchObject({ code: 'permission' });
  });

  test('fails when the connection breaks or cannot be established', async () => {
    const server = await serve((call) => {
      startResponse(call);
      call.write(first, () => call.session?.destroy());
    });
    const broken = openSnapshot(server.url, { signal }).then(bytesOf);
    await expect(broken).rejects.toMatchObject({ code: 'unavailable' });
    const unreachable = openSnapshot('http://127.0.0.1:9', { signal });
    await expect(unreachable).rejects.toMatchObject({ code: 'unavailable' });
  });

  test('can be aborted just as its connection is established', async () => {
    const server = await serve(() => undefined);
    const session = dialHttp2(server.url, undefined);
    const connected = once(session, 'connect');
    session.socket.once('connect', () => session.destroy());
    await connected;
    expect(session.destroyed).toBe(true);
  }, 60_000);

  test('times out when etcd stalls, before or after the first message', async () => {
    const unresponsive = await serve((call) => void startResponse(call));
    const opened = openSnapshot(unresponsive.url, { signal, idleTimeoutMs: 100 });
    await expect(opened).rejects.toMatchObject({ code: 'deadline' });
    const stalling = await serve((call) => {
      startResponse(call);
      call.write(first);
    });
    const stream = await openSnapshot(stalling.url, { signal, idleTimeoutMs });
    await expect(bytesOf(stream)).rejects.toMatchObject({ code: 'deadline' });
  });

  test('closes when its signal aborts or the reader stops', async () => {
    const server = await serve((call) => {
      startResponse(call);
      for (let count = 0; count < 40; count += 1) call.write(first);
    });
    const cancelled = new AbortController();
    const stream = await openSnapshot(server.url, { signal: cancelled.signal });
    const reading = bytesOf(stream);
    cancelled.abort();
    await expect(reading).rejects.toMatchObject({ code: 'aborted' });
    const before = openSnapshot(server.url, { signal: cancelled.signal });
    await expect(before).rejects.toMatchObject({ code: 'aborted' });
    for await (const chunk of (await openSnapshot(server.url, { signal })).chunks) {
      expect(chunk.length).toBeGreaterThan(0);
      break;
    }
    const closed = () => server.sessions.size === 0;
    await waitUntil(closed, { what: 'no connection is left', withinMs: 5_000, everyMs: 5 });
  });

  test('applies backpressure for a slow reader, buffering only a few megabytes', async () => {
    const blob = Buffer.alloc(64 * 1024, 7);
    const count = 1_024;
    let sentBytes = 0;
    const server = await serve(async (call) => {
      const end = startResponse(call);
      for (let left = count - 1; left >= 0; left -= 1) {
        const message = snapshotMessage({ blob, remaining: left * blob.length });
        await new Promise((resolve) => call.write(message, resolve));
        sentBytes += blob.length;
      }
      call.write(trailer);
      end();
    });
    const stream = await openSnapshot(server.url, { signal, idleTimeoutMs });
    const chunks = stream.chunks[Symbol.asyncIterator]();
    let readBytes = (await chunks.next()).value?.length ?? 0;
    const maxBufferedBytes = 16 * 1024 * 1024;
    const isStalled = async () => {
      const before = sentBytes;
      await new Promise((resolve) => setTimeout(resolve, 500));
      return before === sentBytes;
    };
    await waitUntil(isStalled, { what: 'etcd waits', withinMs: 10_000, everyMs: 5 });
    // A slow reader must not be mistaken for a stalled etcd.
    await new Promise((resolve) => setTimeout(resolve, idleTimeoutMs));
    expect(sentBytes - readBytes).toBeLessThan(maxBufferedBytes);
    expect(sentBytes).toBeLessThan(count * blob.length);
    for (let next = await chunks.next(); next.done !== true; next = await chunks.next()) {
      readBytes += next.value.length;
    }
    expect(readBytes).toBe(count * blob.length + 32);
  });
});
