import { once } from 'node:events';
import { createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { Connection } from '../../../../../src/adapters/etcd/client/connection.ts';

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
