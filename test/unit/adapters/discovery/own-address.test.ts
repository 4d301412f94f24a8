import { expect, test } from 'vitest';
import { findOwnAddress } from '../../../../src/adapters/discovery/own-address.ts';
import type { DiscoveryMethod } from '../../../../src/base/config/discovery.ts';

const access = { doToken: null, env: {} };
const own = ['10.0.2.15', '127.0.0.1'];
const find = (...methods: readonly DiscoveryMethod[]) => findOwnAddress({ own, methods, access });

test.each<DiscoveryMethod>([
  { name: 'static', argument: 'nobody.invalid,localhost:7980' },
  { name: 'dns', argument: 'localhost:7980' },
  { name: 'exec', argument: 'echo 192.0.2.1 localhost' },
])('names that $name finds are resolved before they are compared', async (method) => {
  expect(await find(method)).toBe('127.0.0.1');
});

test('a failing source does not hide the others, and a directory is not written to', async () => {
  const failing: DiscoveryMethod = { name: 'exec', argument: 'exit 1' };
  const directorySource: DiscoveryMethod = { name: 'file', argument: '/proc/none' };
  expect(await find(failing, directorySource)).toBeNull();
  expect(await find(failing, directorySource, { name: 'static', argument: '127.0.0.1' })).toBe(
    '127.0.0.1',
  );
});
