import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { watchKeys } from '../../../../../src/adapters/etcd/client/watch-stream.ts';

// The simulated watch relies on this deadline.
test('a watch of all keys fails within 20 s if its server answers no pings', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const silent = createServer().listen(0, '127.0.0.1');
  const stop = new AbortController();
  onTestFinished(() => {
    vi.useRealTimers();
    stop.abort();
    silent.close();
  });
  await once(silent, 'listening');
  const url = `http://127.0.0.1:${silent.address().port}`;
  const failure = watchKeys(url, { from: 1, signal: stop.signal })
    .next()
    .catch((error) => error);
  const [socket] = await once(silent, 'connection');
  onTestFinished(() => void socket.destroy());
  await once(socket, 'data');
  vi.advanceTimersByTime(20_000);
  expect(await failure).toMatchObject({ code: 'unavailable' });
});
