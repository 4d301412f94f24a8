import { once } from 'node:events';
import { createServer as createHttp2Server } from 'node:http2';
import { type AddressInfo, createServer } from 'node:net';
import { setImmediate as moment } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { watchKeys } from '../../../../../src/adapters/etcd/client/watch-stream.ts';

test('aborting a watch while it connects causes no uncaught exception', async () => {
  let connections = 0;
  const server = createServer(() => {
    connections += 1;
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const uncaught: Error[] = [];
  const onUncaught = (problem: Error) => uncaught.push(problem);
  process.prependListener('uncaughtException', onUncaught);
  onTestFinished(() => void process.removeListener('uncaughtException', onUncaught));
  for (let pauses = 0; pauses < 20; pauses += 1) {
    const controller = new AbortController();
    const responses = watchKeys(url, { from: 1, signal: controller.signal });
    const first = responses.next();
    first.catch(() => undefined);
    for (let at = 0; at < pauses; at += 1) await (at % 2 === 0 ? null : moment());
    controller.abort();
    await expect(first).rejects.toMatchObject({ code: 'aborted' });
  }
  await moment();
  expect(connections).toBeGreaterThan(0);
  expect(uncaught).toEqual([]);
});

test('a watch on a prefix does not delay a graceful stop of the server', async ({ signal }) => {
  const server = createHttp2Server().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const first = watchKeys(url, { from: 0, prefix: '/_e2d/', signal }).next();
  const ended = expect(first).rejects.toMatchObject({ code: 'unavailable' });
  const [stream] = await once(server, 'stream');
  stream.on('error', () => undefined).respond({ 'content-type': 'application/grpc' });
  const [request] = await once(stream, 'data');
  expect(String(request)).toMatch(/\/_e2d\/.*\/_e2d0/s);
  const closed = new Promise((resolve) => stream.session.once('close', resolve));
  stream.session.goaway(0, 2 ** 31 - 1);
  await Promise.all([ended, closed]);
});
