import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setImmediate as moment } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { watchAllKeys } from '../../../../src/etcd/client/watch-stream.ts';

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
    const responses = watchAllKeys(url, { from: 1, signal: controller.signal });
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
