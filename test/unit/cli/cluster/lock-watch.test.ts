import { expect, test } from 'vitest';
import { LockWatch } from '../../../../src/cli/cluster/wait.ts';
import { scriptedEndpoint } from '../../adapters/etcd/scripted-endpoint.ts';

/** Polls once a second for a minute, with one member down. Returns what was printed. */
async function printedWith(leaseAt: (seconds: number) => { readonly leaseId?: string }) {
  let seconds = 0;
  const printed: string[] = [];
  const value = JSON.stringify({ node: 'n2', change: 'restart' });
  const pair = { value, createRevision: '1', modRevision: '1' };
  const etcd = scriptedEndpoint('http://a:1', {
    get: async (key) => ({ ...pair, key, ...leaseAt(seconds) }),
    timeToLive: async () => 45 - seconds,
  });
  const watch = new LockWatch((text) => printed.push(text), { nowMs: () => seconds * 1_000 });
  for (; seconds < 60; seconds += 1)
    await watch.check([scriptedEndpoint('http://b:1', {}), etcd], {});
  return printed;
}

test('--wait reports a long-held lock once', async () => {
  expect(await printedWith(() => ({ leaseId: '7' }))).toEqual([
    'Waiting for the membership lock, which n2 took for "restart". It expires in 30 s unless n2 renews it.\n',
  ]);
});

test('--wait ignores short locks, and a key without a lease', async () => {
  expect(await printedWith((seconds) => ({ leaseId: String(Math.floor(seconds / 10)) }))).toEqual(
    [],
  );
  expect(await printedWith(() => ({}))).toEqual([]);
});
