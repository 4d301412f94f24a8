import { once } from 'node:events';
import { createServer } from 'node:http2';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Connection } from '../../../../../src/adapters/etcd/client/connection.ts';
import { dialHttp2 } from '../../../../../src/adapters/etcd/client/grpc-over-http2.ts';

const stall = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

test('a call that times out while the process is stalled leaves no socket open', async () => {
  let openSessions = 0;
  const server = createServer((_, response) => response.writeHead(404).end());
  server.on('session', (session) => {
    openSessions += 1;
    session.once('close', () => {
      openSessions -= 1;
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const connection = new Connection(`http://127.0.0.1:${port}`, {});

  const stalledCall = connection.local(async ({ maintenance }, options) => {
    // The stall makes the call's timers fire before gRPC has resolved the address.
    await nextTurn();
    process.nextTick(stall, 700);
    return maintenance.status({ ...options, deadline: Date.now() + 500 });
  });
  await expect(stalledCall).rejects.toThrow();

  const nextCall = connection.local(({ maintenance }) => maintenance.status());
  await expect(nextCall).rejects.toThrow();
  expect(openSessions).toBeGreaterThan(0);
  connection.close();
  await expect.poll(() => openSessions).toBe(0);
});

describe.each(['http', 'https'])('a connection to a hung etcd over %s', (scheme) => {
  const tls = scheme === 'https' ? { ca: Buffer.alloc(0) } : undefined;

  function dialGrpc(url: string) {
    const connection = new Connection(url, { ...(tls && { tls }), timeoutMs: 60_000 });
    connection.local(({ maintenance }, call) => maintenance.status(call)).catch(() => undefined);
    return { destroy: () => connection.close() };
  }

  test.each([
    ['the gRPC client', dialGrpc],
    ['its HTTP/2 session', (url: string) => dialHttp2(url, tls)],
  ])('is closed with %s', async (_, dial) => {
    const server = createTcpServer();
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const client = dial(`${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`);
    const [socket] = await once(server, 'connection');
    await once(socket, 'data');
    client.destroy();
    await expect.poll(() => socket.closed, { timeout: 20_000 }).toBe(true);
  });
});
