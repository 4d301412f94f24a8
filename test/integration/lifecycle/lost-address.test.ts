import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';

const localAddress = '198.51.100.77';
const natAddress = '203.0.113.9';

/**
 * A script that answers each input line with the addresses that etcd needs but the machine lacks.
 */
const probeScript = `
  import { missingAddressFinder } from './src/base/config/missing-address.ts';
  import { createInterface } from 'node:readline';
  const everywhere = { clientListen: ['http://0.0.0.0:2379'], peerListen: ['http://[::]:2380'] };
  const finders = ['${localAddress}', '${natAddress}'].map((ip) => missingAddressFinder({
    ...everywhere, clientAdvertise: 'http://' + ip + ':2379', peerAdvertise: 'http://' + ip + ':2380',
  }));
  for await (const _ of createInterface({ input: process.stdin })) {
    console.log(JSON.stringify(await Promise.all(finders.map((find) => find()))));
  }
`;

test('S22: an etcd that listens on all interfaces still needs its advertised address', async () => {
  const namespace = `e2d-lost-${process.pid}`;
  const ip = (...args: readonly string[]) => execFileSync('ip', args);
  ip('netns', 'add', namespace);
  onTestFinished(() => void ip('netns', 'del', namespace));
  ip('-n', namespace, 'link', 'set', 'lo', 'up');
  ip('-n', namespace, 'addr', 'add', `${localAddress}/32`, 'dev', 'lo');
  const run = ['netns', 'exec', namespace, process.execPath, '--import', 'tsx'];
  const node = spawn('ip', [...run, '--input-type=module', '--eval', probeScript], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  onTestFinished(async () => {
    node.stdin.end();
    await once(node, 'close');
  });
  const lines = createInterface({ input: node.stdout })[Symbol.asyncIterator]();
  const findMissing = async () => {
    node.stdin.write('\n');
    return JSON.parse((await lines.next()).value ?? 'null');
  };
  expect(await findMissing()).toEqual([null, null]);
  ip('-n', namespace, 'addr', 'del', `${localAddress}/32`, 'dev', 'lo');
  expect(await findMissing(), 'behind NAT nothing is missing').toEqual([localAddress, null]);
});
