import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { serveJsonRequest } from '../../../../src/node/admin-api/line-exchange.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

test.each([
  ['arrives within its own limit', { answerMs: 60_000 }, '{"done":true}\n'],
  ['is cut off without one', {}, ''],
])('a slow answer %s', async (_, own, expected) => {
  const limits = { requestBytes: 100, idleMs: 500, wholeMs: 500, ...own };
  const server = createServer((socket) =>
    serveJsonRequest(socket, () => sleep(700, { done: true }), limits),
  );
  onTestFinished(() => void server.close());
  const path = join(temporaryDirectory(), 'socket');
  await once(server.listen(path), 'listening');
  const client = connect(path);
  client.write('{}\n');
  expect(await text(client).catch(() => '')).toBe(expected);
});
