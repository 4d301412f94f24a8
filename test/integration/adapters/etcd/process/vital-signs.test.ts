import { spawn } from 'node:child_process';
import { createServer, type Server } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import {
  conditionOf,
  respondsAt,
} from '../../../../../src/adapters/etcd/process/process-condition.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

test('a process stopped by SIGSTOP is distinguished from a running one', async () => {
  const child = spawn('sleep', ['60']);
  onTestFinished(() => void child.kill('SIGKILL'));
  const pid = child.pid ?? 0;
  // While it loads, it may wait for the disk.
  await waitUntil(async () => (await conditionOf(pid)) === 'other', {
    what: 'the process is reported as running',
    withinMs: 5_000,
  });
  child.kill('SIGSTOP');
  await waitUntil(async () => (await conditionOf(pid)) === 'stopped', {
    what: 'the process is reported as stopped',
    withinMs: 5_000,
  });
});

async function listen(server: Server): Promise<string> {
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  onTestFinished(() => void server.close());
  const address = server.address();
  return `http://127.0.0.1:${typeof address === 'object' ? address?.port : 0}`;
}

test('a response or a reset shows that etcd is alive, but an accepted connection alone does not', async () => {
  const answering = createServer((socket) => socket.end('HTTP/1.0 200 OK\r\n\r\n'));
  const resetting = createServer((socket) => socket.once('data', () => socket.resetAndDestroy()));
  const defragmenting = createServer((socket) =>
    socket.once(
      'data',
      (request) => String(request).startsWith('GET / ') && socket.end('HTTP/1.0 404'),
    ),
  );
  const unresponsive = createServer((socket) => onTestFinished(() => void socket.destroy()));
  expect(await respondsAt(await listen(answering), 60_000)).toBe(true);
  expect(await respondsAt(await listen(resetting), 60_000)).toBe(true);
  expect(await respondsAt(await listen(defragmenting), 60_000)).toBe(true);
  expect(await respondsAt(await listen(unresponsive), 200)).toBe(false);
  expect(await respondsAt('http://127.0.0.1:1', 2_000)).toBeNull();
});
