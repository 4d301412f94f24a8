import { expect, onTestFinished, test, vi } from 'vitest';
import { createEtcdEndpoint } from '../../../../../src/adapters/etcd/client/create-endpoint.ts';
import { EtcdError } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import { withFailover } from '../../../../../src/adapters/etcd/client/with-failover.ts';
import { freePort } from '../../../../support/free-port.ts';

const read = { conditions: [], success: [{ kind: 'get', key: 'a' }] };
const write = { conditions: [], success: [{ kind: 'put', key: 'a', value: 'b' }] };

function failingOver(first) {
  const other = { url: 'http://b:2379', transact: vi.fn(async () => 'from b') };
  return { other, etcd: withFailover(first, async () => other) };
}

function failingWith(code, message) {
  return { url: 'http://a:2379', transact: () => Promise.reject(new EtcdError(code, message)) };
}

test('a write to a stopped member goes to another one, and so do later requests', async () => {
  const stopped = createEtcdEndpoint(`http://127.0.0.1:${await freePort()}`);
  onTestFinished(() => stopped.close());
  const { etcd } = failingOver(stopped);
  expect(await etcd.transact(write, { timeoutMs: 60_000 })).toBe('from b');
  expect(etcd.url).toBe('http://b:2379');
});

test('after a lost connection a read is repeated, but a write is not', async () => {
  const dropped = failingWith('unavailable', 'Connection dropped');
  const { etcd, other } = failingOver(dropped);
  await expect(etcd.transact(write)).rejects.toThrow('Connection dropped');
  expect(other.transact).not.toHaveBeenCalled();
  expect(await etcd.transact(read)).toBe('from b');
});

test('an error that the member returned is final', async () => {
  const { etcd } = failingOver(failingWith('permission', 'permission denied'));
  await expect(etcd.transact(read)).rejects.toThrow('permission denied');
});

test('the first error is reported if no other member has quorum', async () => {
  const etcd = withFailover(failingWith('unavailable', 'Connection dropped'), () =>
    Promise.reject(new Error('none')),
  );
  await expect(etcd.transact(read)).rejects.toThrow('Connection dropped');
});
