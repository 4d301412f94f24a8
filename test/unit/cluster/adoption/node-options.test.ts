import { describe, expect, test } from 'vitest';
import { nodeOptions, refuseUnknownTls } from '../../../../src/cluster/adoption/node-options.ts';
import { member } from '../../../support/builders.ts';

const ownFlags = { name: 'a', 'data-dir': '/var/lib/etcd' };

function listed(name: string, host: string, port = 2380) {
  return member(name, { peerUrls: [`https://${host}:${port}`], clientUrls: [] });
}

const three = [listed('a', '10.0.0.4'), listed('b', '10.0.0.5'), listed('c', '10.0.0.6')];

function optionsOf(flags: Record<string, string>, members = three) {
  const [own = listed('a', '10.0.0.4')] = members;
  return nodeOptions(new Map(Object.entries({ ...ownFlags, ...flags })), { own, members });
}

/** The flags as kubeadm writes them. */
const kubeadmFlags = {
  'advertise-client-urls': 'https://10.0.0.4:2379',
  'cert-file': '/etc/kubernetes/pki/etcd/server.crt',
  'client-cert-auth': 'true',
  'experimental-watch-progress-notify-interval': '5s',
  'initial-advertise-peer-urls': 'https://10.0.0.4:2380',
  'initial-cluster': 'a=https://10.0.0.4:2380',
  'key-file': '/etc/kubernetes/pki/etcd/server.key',
  'listen-client-urls': 'https://127.0.0.1:2379,https://10.0.0.4:2379',
  'listen-metrics-urls': 'http://127.0.0.1:2381',
  'listen-peer-urls': 'https://10.0.0.4:2380',
  'peer-cert-file': '/etc/kubernetes/pki/etcd/peer.crt',
  'peer-client-cert-auth': 'true',
  'peer-key-file': '/etc/kubernetes/pki/etcd/peer.key',
  'peer-trusted-ca-file': '/etc/kubernetes/pki/etcd/ca.crt',
  'trusted-ca-file': '/etc/kubernetes/pki/etcd/ca.crt',
};

test('refuses to adopt a TLS member with plain HTTP', () => {
  const plain = { peerUrls: ['http://10.0.0.4:2380'], clientUrls: ['http://10.0.0.4:2379'] };
  expect(refuseUnknownTls({ own: member('a', plain) })).toBeUndefined();
  expect(() => refuseUnknownTls({ own: listed('a', '10.0.0.4') })).toThrow(
    /uses TLS, and its certificate files cannot be determined/,
  );
});

describe('the options for adopting a member', () => {
  test('match the flags that kubeadm used', () => {
    expect(optionsOf(kubeadmFlags)).toEqual({
      name: 'a',
      'data-dir': '/var/lib/etcd',
      host: '10.0.0.4',
      'client-addr': ':2379',
      'peer-addr': ':2380',
      'required-cluster-size': '3',
      'bootstrap-addrs': ['10.0.0.4', '10.0.0.5', '10.0.0.6'],
      'ca-cert': '/etc/kubernetes/pki/etcd/ca.crt',
      'server-cert': '/etc/kubernetes/pki/etcd/server.crt',
      'server-key': '/etc/kubernetes/pki/etcd/server.key',
      'peer-cert': '/etc/kubernetes/pki/etcd/peer.crt',
      'peer-key': '/etc/kubernetes/pki/etcd/peer.key',
      'etcd-extra-args': [
        '--experimental-watch-progress-notify-interval=5s',
        '--listen-metrics-urls=http://127.0.0.1:2381',
      ],
    });
  });

  test('match the flags of etcd-manager, which has separate client and peer CAs', () => {
    const options = optionsOf({
      ...kubeadmFlags,
      'advertise-client-urls': 'https://10.0.0.4:4001',
      'listen-client-urls': 'https://0.0.0.0:4001',
      'trusted-ca-file': '/pki/clients/ca.crt',
      'enable-v2': 'false',
    });
    expect(options).toMatchObject({
      'client-addr': '0.0.0.0:4001',
      'ca-cert': '/pki/clients/ca.crt',
      'peer-ca-cert': '/etc/kubernetes/pki/etcd/ca.crt',
      'client-cert': '/etc/kubernetes/pki/etcd/server.crt',
      'client-key': '/etc/kubernetes/pki/etcd/server.key',
    });
    expect(options['etcd-extra-args']).not.toContain('--enable-v2=false');
  });

  test('round the cluster size up to an odd number', () => {
    expect(optionsOf({}, three.slice(0, 2))['required-cluster-size']).toBe('3');
    expect(optionsOf({}, three.slice(0, 1))).not.toHaveProperty('bootstrap-addrs');
  });

  test('advertise the peer host to clients instead of localhost', () => {
    const localhost = { 'advertise-client-urls': 'http://localhost:2379' };
    expect(optionsOf(localhost)['client-addr']).toBe(':2379');
    const separate = { 'advertise-client-urls': 'https://10.1.0.4:4001' };
    expect(optionsOf(separate)['client-addr']).toBe('10.1.0.4:4001');
  });

  test('quote values that contain spaces', () => {
    const extra = optionsOf({ cors: 'a b' })['etcd-extra-args'];
    expect(extra).toEqual(["'--cors=a b'"]);
  });

  test.each<[string, Record<string, string>, typeof three, RegExp]>([
    ['a separate WAL directory', { 'wal-dir': '/wal' }, three, /write-ahead log is in \/wal/],
    ['auto-TLS certificates', { 'auto-tls': 'true' }, three, /uses self-signed certificates/],
    [
      'TLS for clients only',
      { 'cert-file': 'a.crt' },
      three,
      /TLS for clients but plain HTTP for (mem|peer)/,
    ],
    [
      'a member with a loopback peer URL',
      {},
      [...three.slice(0, 2), listed('c', 'localhost')],
      /member c, https:\/\/localhost:2380, is unreachable from other machines/,
    ],
    [
      'two members with the same name',
      {},
      [...three.slice(0, 2), listed('a', '10.0.0.6')],
      /members at https:\/\/10\.0\.0\.4:2380 and https:\/\/10\.0\.0\.6:2380 have the same name, "a"/,
    ],
  ])('are refused for %s', (_, flags, members, message) => {
    expect(() => optionsOf(flags, members)).toThrow(message);
  });
});
