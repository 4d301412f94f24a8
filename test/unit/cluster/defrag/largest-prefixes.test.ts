import { expect, test } from 'vitest';
import type { KeySize } from '../../../../src/adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../../src/adapters/etcd/client/etcd-error.ts';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import { largestPrefixes } from '../../../../src/cluster/defrag/largest-prefixes.ts';

/** A fake key space with the given value sizes. It refuses responses over four megabytes. */
function storeOf(sizes: Readonly<Record<string, number>>) {
  const keys = Object.keys(sizes).toSorted();
  const pages: number[] = [];
  return {
    pages,
    async countKeys({ from, end }: { from: Uint8Array; end: Uint8Array }) {
      const [first, last] = [from, end].map((key) => Buffer.from(key).toString());
      return keys.filter((key) => key >= (first ?? '') && key < (last ?? '')).length;
    },
    async keySizes({ from, limit }: { from: Uint8Array; limit: number }) {
      const first = Buffer.from(from).toString();
      const page = keys
        .filter((key) => key >= first)
        .slice(0, limit)
        .map((key): KeySize => ({ key: Buffer.from(key), bytes: sizes[key] ?? 0 }));
      const bytes = page.reduce((sum, one) => sum + one.bytes, 0);
      if (bytes > 4_000_000) throw new EtcdError('unknown', 'message too large');
      pages.push(bytes);
      return page;
    },
  };
}

/** `count` keys under a prefix, each of size `bytes`. */
function keysBelow(prefix: string, count: number, bytes: number): Record<string, number> {
  return Object.fromEntries(Array.from({ length: count }, (_, at) => [`${prefix}${at}`, bytes]));
}

const walk = (sizes: Readonly<Record<string, number>>) =>
  largestPrefixes(storeOf(sizes), { clock: systemClock });

test('finds the largest prefixes, each as specific as possible', async () => {
  const found = await walk({
    ...keysBelow('/registry/events/default/', 2_000, 1_000),
    ...keysBelow('/registry/events/kube-system/', 1_000, 1_000),
    ...keysBelow('/registry/pods/', 100, 2_000),
    ...keysBelow('/tenants/', 500, 2_000),
    ...keysBelow('/small/', 10, 10),
    alone: 100,
  });
  expect(found).toEqual([
    { prefix: '/registry/events/', bytes: 3_000_000, keys: 3_000 },
    { prefix: '/tenants/', bytes: 1_000_000, keys: 500 },
  ]);
});

test('reports a single large key, and ignores e2d’s own keys', async () => {
  expect(await walk({ alone: 3_000_000, '/_e2d/cluster': 9_000 })).toEqual([
    { prefix: 'alone', bytes: 3_000_000, keys: 1 },
  ]);
  expect(await walk({})).toEqual([]);
});

test('pages stay small, even if large values follow small ones', async () => {
  const store = storeOf({ ...keysBelow('/a/', 1_000, 10), ...keysBelow('/b/', 40, 1_500_000) });
  const found = await largestPrefixes(store, { clock: systemClock });
  expect(found).toEqual([{ prefix: '/b/', bytes: 60_000_000, keys: 40 }]);
  expect(Math.max(...store.pages)).toBeLessThan(4_000_000);
});

test('most of many similar keys are only counted', async () => {
  const store = storeOf({ ...keysBelow('/a/', 20_000, 2_000), ...keysBelow('/b/', 9, 1_000_000) });
  const found = await largestPrefixes(store, { clock: systemClock });
  expect(found).toEqual([
    { prefix: '/a/', bytes: 40_000_000, keys: 20_000 },
    { prefix: '/b/', bytes: 9_000_000, keys: 9 },
  ]);
  expect(store.pages.reduce((sum, bytes) => sum + bytes)).toBeLessThan(15_000_000);
});

test('a long scan stops and returns partial results', async () => {
  let nowMs = 0;
  const clock = { ...systemClock, nowMs: () => (nowMs += 10_000) };
  const found = await largestPrefixes(storeOf(keysBelow('/a/', 1_000, 10)), { clock });
  expect(found[0]?.keys).toBeLessThan(10);
});
