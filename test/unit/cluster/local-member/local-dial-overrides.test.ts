import { expect, test } from 'vitest';
import { localDialOverrides } from '../../../../src/cluster/local-member/local-dial-overrides.ts';

const name = 'http://db1:2379';

test.each([
  ['at its listen address', name, ['http://10.0.0.5:2379', 'http://127.0.0.1:2379']],
  ['with the scheme that clients use', name, ['https://10.0.0.9:2379', 'http://10.0.0.5:2379']],
])('S22: a local etcd that advertises a name is dialled %s', (_, clientAdvertise, clientListen) => {
  const dialled = localDialOverrides({ clientAdvertise, clientListen });
  expect([...dialled]).toEqual([[name, 'http://10.0.0.5:2379']]);
});

test('a local etcd that listens on all addresses is dialled on loopback', () => {
  const dialled = localDialOverrides({ clientAdvertise: name, clientListen: ['http://[::]:2379'] });
  expect(dialled.get(name)).toBe('http://127.0.0.1:2379');
});

test('a local etcd that advertises an IP address is dialled at that address', () => {
  const clientAdvertise = 'http://10.0.0.5:2379';
  expect(localDialOverrides({ clientAdvertise, clientListen: ['http://0.0.0.0:2379'] }).size).toBe(
    0,
  );
});
