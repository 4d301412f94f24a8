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
  const unheard: Error[] = [];
  const note = (problem: Error) => unheard.push(problem);
  process.prependListener('uncaughtException', note);
  onTestFinished(() => void process.removeListener('uncaughtException', note));
  for (let pauses = 0; pauses < 20; pauses += 1) {
    const ending = new AbortController();
    const answers = watchAllKeys(url, { from: 1, signal: ending.signal });
    const first = answers.next();
    first.catch(() => undefined);
    for (let at = 0; at < pauses; at += 1) await (at % 2 === 0 ? null : moment());
    ending.abort();
    await expect(first).rejects.toMatchObject({ code: 'aborted' });
  }
  await moment();
  expect(connections).toBeGreaterThan(0);
  expect(unheard).toEqual([]);
});
