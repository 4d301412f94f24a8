import { expect, test } from 'vitest';
import { createEtcdEndpoint } from '../../../../../src/adapters/etcd/client/create-endpoint.ts';
import type { EtcdEndpoint } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import { readOnlyEndpoint } from '../../../../../src/adapters/etcd/client/read-only-endpoint.ts';

const names = Object.keys(createEtcdEndpoint('http://127.0.0.1:1')).filter(
  (name) => !['url', 'lastResponder', 'close', 'transact'].includes(name),
);
/** The only methods that an observer may call. */
const readOnlyMethods = [
  ...['memberList', 'status', 'raftProgress', 'linearizableRead', 'serializableRead', 'get'],
  ...['keySizes', 'countKeys', 'timeToLive', 'quotaUsage', 'transfers', 'versions', 'roles'],
  'wasSentDatabase',
  'databaseRecipients',
  'isDefragmenting',
  'metrics',
  'commandLine',
  ...['snapshot', 'watch', 'grantedTime', 'usersMark'],
];

function readOnlySpy() {
  const reached: string[] = [];
  const method = (name: string) => async () => reached.push(name);
  const all = Object.fromEntries([...names, 'transact'].map((name) => [name, method(name)]));
  const endpoint = readOnlyEndpoint({ ...all, url: 'http://a:2379' } as unknown as EtcdEndpoint);
  return { reached, endpoint: endpoint as unknown as Record<string, () => Promise<unknown>> };
}

test.each(names)('%s reaches etcd only if it is read-only', async (name) => {
  const { reached, endpoint } = readOnlySpy();
  const result = endpoint[name]?.().then(
    () => 'asked',
    (problem: Error) => problem.message,
  );
  const isReadOnly = readOnlyMethods.includes(name);
  expect(await result).toBe(
    isReadOnly ? 'asked' : 'This e2d is in observe mode and makes no changes.',
  );
  expect(reached).toEqual(isReadOnly ? [name] : []);
});

test('an attempted write is reported, even if the caller ignores the error', async () => {
  let tries = 0;
  const etcd = createEtcdEndpoint('http://127.0.0.1:1');
  const { revokeLease } = readOnlyEndpoint(etcd, () => {
    tries += 1;
  });
  await revokeLease('1').catch(() => undefined);
  expect(tries).toBe(1);
});

test.each([
  ['reads', { success: [{ kind: 'get', key: 'a' }] }, true],
  ['writes', { success: [{ kind: 'put', key: 'a', value: '' }] }, false],
  [
    'deletes in its failure branch',
    { success: [], failure: [{ kind: 'delete', key: 'a' }] },
    false,
  ],
] as const)('a transaction that %s', async (_, operations, isAllowed) => {
  const { reached, endpoint } = readOnlySpy();
  const { transact } = endpoint as unknown as EtcdEndpoint;
  await transact({ conditions: [], ...operations }).catch(() => null);
  expect(reached).toEqual(isAllowed ? ['transact'] : []);
});
