import { once } from 'node:events';
import { createServer, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { createEtcdEndpoint } from '../../../../../src/adapters/etcd/client/create-endpoint.ts';
import { message } from '../../../../../src/adapters/etcd/data-dir/protobuf.ts';

/** Starts a server that answers only when the test tells it to. */
async function start() {
  const sessions: ServerHttp2Session[] = [];
  const server = createServer()
    .on('session', (session) => sessions.push(session))
    .on('stream', (stream) => stream.on('error', () => undefined));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const endpoint = createEtcdEndpoint(url, { timeoutMs: 30_000 });
  onTestFinished(() => {
    endpoint.close();
    server.close();
  });
  const query = async (...args: Parameters<typeof endpoint.grantedTime>) => {
    const result = endpoint.grantedTime(...args).catch((error: unknown) => error);
    const [stream, headers] = await once(server, 'stream');
    const answer = () => {
      sendLease(stream);
      return result;
    };
    const request = await buffer(stream.iterator({ destroyOnReturn: false }));
    return { result, answer, headers, request: request.subarray(5) };
  };
  return { server, sessions, endpoint, query };
}

/** 7 of its 600 seconds remain. */
function sendLease(stream: ServerHttp2Stream): void {
  const lease = message([3, 7], [4, 600]);
  stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
  stream.end(Buffer.concat([Buffer.of(0, 0, 0, 0, lease.length), lease]));
}

test('lease queries share one plain connection, and keep all 64 bits of an ID', async () => {
  const { sessions, query } = await start();
  for (const id of [2n ** 63n - 1n, -5n]) {
    const { request, headers, answer } = await query(String(id));
    expect(request).toEqual(message([1, id]));
    expect(headers).toMatchObject({ hasleader: 'true' });
    expect(headers, 'the gRPC client names itself').not.toHaveProperty('user-agent');
    expect(await answer()).toBe(600);
  }
  expect(sessions).toHaveLength(1);
});

test('a lost connection is dialled again', async () => {
  const { sessions, query } = await start();
  const { result } = await query('1');
  sessions[0]?.destroy();
  expect(await result).toMatchObject({ code: 'unavailable' });
  expect(await (await query('1')).answer()).toBe(600);
});

test('after a timeout, open queries finish and new ones use another connection', async () => {
  const { server, sessions, endpoint, query } = await start();
  const open = await query('1');
  const late = endpoint.grantedTime('2', { timeoutMs: 20 });
  await expect(late).rejects.toMatchObject({ code: 'deadline' });
  expect(await open.answer()).toBe(600);
  server.once('session', (session) => session.on('stream', sendLease));
  expect(await endpoint.grantedTime('3')).toBe(600);
  expect(sessions).toHaveLength(2);
});

test('a signal cancels one query, and closing the endpoint cancels all', async () => {
  const { endpoint, query } = await start();
  const controller = new AbortController();
  const cancelled = await query('1', { signal: controller.signal });
  const [answered, open] = [await query('2'), await query('3')];
  controller.abort();
  expect(await cancelled.result).toMatchObject({ code: 'aborted' });
  expect(await answered.answer()).toBe(600);
  endpoint.close();
  expect(await open.result).toMatchObject({ code: 'aborted' });
  await expect(endpoint.grantedTime('4')).rejects.toMatchObject({ code: 'aborted' });
});
