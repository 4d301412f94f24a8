import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { occupiedAddress } from '../../../../../src/adapters/etcd/process/occupied-address.ts';

/** Listens on an ephemeral port while `work` runs. */
async function whileTaken(
  host: string,
  work: (port: number) => Promise<void>,
  ipv6Only = false,
): Promise<void> {
  const server = createServer().listen({ host, port: 0, ipv6Only });
  await once(server, 'listening');
  try {
    await work((server.address() as AddressInfo).port);
  } finally {
    server.close();
  }
}

test.each([
  ['the same address', '127.0.0.1', 'http://127.0.0.1'],
  ['every IPv4 address', '0.0.0.0', 'http://127.0.0.1'],
  ['every address', '::', 'http://127.0.0.1'],
  ['one address, when etcd needs all of them', '127.0.0.1', 'http://0.0.0.0'],
  ['an IPv6 address', '::1', 'http://[::1]'],
])('S22: an address is occupied by a listener on %s', (_, host, url) =>
  whileTaken(host, async (port) => {
    const message = await occupiedAddress([`${url}:1`, `${url}:${port}`]);
    expect(message).toContain(`${url.slice('http://'.length)}:${port} is in use by process`);
    expect(message).toContain(`process ${process.pid} (`);
    expect(await occupiedAddress([`${url}:${port}`], async () => true)).toBeNull();
  }),
);

test.skipIf(process.getuid?.() !== 0)(
  'S22: a user who cannot see the process is told how root can find it',
  async () => {
    const listen =
      "const s = require('node:net').createServer();" +
      "s.listen(0, '127.0.0.1', () => console.log(s.address().port))";
    const other = spawn(process.execPath, ['-e', listen], { stdio: ['ignore', 'pipe', 'inherit'] });
    onTestFinished(() => void other.kill());
    const [port] = await once(other.stdout, 'data');
    const url = `http://127.0.0.1:${String(port).trim()}`;
    process.seteuid?.(65_534);
    const message = await occupiedAddress([url]).finally(() => process.seteuid?.(0));
    expect(message).toContain(
      'is in use by another process (run "ss -ltnp" as root to identify it)',
    );
  },
);

test('an IPv4 address is free while an IPv6-only wildcard listener has its port', () =>
  whileTaken(
    '::',
    async (port) => expect(await occupiedAddress([`http://127.0.0.1:${port}`])).toBeNull(),
    true,
  ));

test('an address is free if its port is used on another address, and after it is released', async () => {
  let port = 0;
  await whileTaken('127.0.0.1', async (taken) => {
    port = taken;
    expect(await occupiedAddress([`http://127.0.0.2:${taken}`])).toBeNull();
  });
  expect(await occupiedAddress([`http://127.0.0.1:${port}`])).toBeNull();
});
