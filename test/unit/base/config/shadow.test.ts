import { expect, test } from 'vitest';
import { load, refusal } from './machine.ts';

const flags = { observe: 'true', 'data-dir': '/var/lib/etcd', 'state-dir': '/var/lib/observe' };

test('an observer needs no peer addresses and has its own gossip port', async () => {
  const config = await load({ flags: { ...flags, 'required-cluster-size': '3' } });
  expect(config.gossip.port).toBe(7983);
  const named = await load({ flags: { ...flags, 'gossip-addr': ':7990' } });
  expect(named.gossip.port).toBe(7990);
});

test('an observer’s configuration keeps other nodes from relying on it', async () => {
  const config = await load({
    flags: {
      ...flags,
      'required-cluster-size': '3',
      'gossip-label': 'blue',
      'peer-discovery': 'file:/mnt/shared',
      'snapshot-url': 'file:///mnt/backups',
      'k8s-endpoints': 'db/etcd',
    },
  });
  expect(config).toMatchObject({
    observes: true,
    // A normal node cannot be given a label that contains a slash.
    gossipLabel: 'observes/blue',
    discovery: { methods: [] },
    snapshots: null,
    kubernetesService: null,
    onExit: 'keep-etcd',
  });
});

test.each(['/var/lib/etcd/e2d', '/var/lib/etcd'])(
  'an observer refuses to write to %s',
  async (stateDir) => {
    const message = await refusal({ flags: { ...flags, 'state-dir': stateDir } });
    expect(message).toContain('--observe needs a --state-dir outside /var/lib/etcd');
  },
);
