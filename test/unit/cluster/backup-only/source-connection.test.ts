import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { isAccessDenied } from '../../../../machines/local-member/status.ts';
import { EtcdError } from '../../../../src/adapters/etcd/client/etcd-error.ts';
import {
  createPinnedEndpoint,
  type PinnedEndpoint,
} from '../../../../src/adapters/etcd/client/pinned-endpoint.ts';
import { rejectOnAbort } from '../../../../src/base/clock/reject-on-abort.ts';
import { checkSource, openSource } from '../../../../src/cluster/backup-only/source-connection.ts';

const { signal } = new AbortController();
const clock = { nowMs: () => 0 };

function endpointWith(checkAccess: PinnedEndpoint['checkAccess']): PinnedEndpoint {
  return {
    checkAccess,
    memberList: async () => ({ members: [] }),
    status: async () => ({ clusterId: 'c1' }),
    close: () => undefined,
  } as unknown as PinnedEndpoint;
}

function open(endpoint: PinnedEndpoint) {
  const known = { failedUrl: undefined, foreign: new Map(), cluster: null };
  return openSource({ urls: ['a'], clock, dial: async () => endpoint }, known, signal);
}

test('rejected credentials prevent a connection, but are only reported for an open one', async () => {
  const endpoint = endpointWith(async () => new EtcdError('wrong-password', 'wrong password'));
  await expect(open(endpoint)).rejects.toMatchObject({ code: 'wrong-password' });
  expect(isAccessDenied((await checkSource(endpoint, clock, signal)).reading)).toBe(true);
});

test.each([
  ['https://a:1: unable to verify the first certificate.', 'Set --ca-cert'],
  ['https://a:1: tlsv13 alert certificate required.', 'Check --client-cert'],
  ['https://a:1: tlsv1 alert unknown ca.', 'Check --client-cert'],
  ["https://a:1: Hostname/IP does not match certificate's altnames.", 'Use an address'],
  ['https://a:1: socket disconnected before secure TLS connection was established.', 'http://.'],
  ['http://a:1: read ECONNRESET.', 'start its URL with https://'],
  ['https://a:1: read ECONNRESET.', /ECONNRESET\.$/],
])('says what to correct after "%s"', async (message, hint) => {
  const endpoint = endpointWith(() => Promise.reject(new EtcdError('unavailable', message)));
  await expect(open(endpoint)).rejects.toThrow(hint);
});

test('suggests TLS if the server closes a plain HTTP connection', async () => {
  const server = createServer((socket) =>
    socket
      .on('error', () => undefined)
      .resume()
      .end(),
  );
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const pinned = createPinnedEndpoint(`http://127.0.0.1:${port}`, {});
  onTestFinished(() => pinned.close());
  await once(pinned.lost, 'abort');
  await expect(pinned.hashKv(1), 'S36').rejects.toThrow('makes no changes');

  const endpoint = endpointWith(() => Promise.reject(pinned.lost.reason));
  await expect(open(endpoint)).rejects.toThrow('start its URL with https://');
});

test.each([
  [['leader', 'frozen', 'follower'], 'follower'],
  [['leader', 'frozen', 'foreign', 'clone'], 'leader'],
])('S36: a follower is preferred among %j', async (urls, expected) => {
  const connected = new Set<string>();
  const dial = async (url: string) => {
    connected.add(url);
    const clusterId = url === 'foreign' ? 'c2' : 'c1';
    const raftTerm = url === 'clone' ? 2 : 5;
    return {
      ...endpointWith(async (call) =>
        url === 'frozen' ? rejectOnAbort(call?.signal ?? signal) : null,
      ),
      url,
      status: async () => ({ clusterId, raftTerm, memberId: url, leaderId: 'leader' }),
      close: () => connected.delete(url),
    } as unknown as PinnedEndpoint;
  };
  const known = { failedUrl: undefined, foreign: new Map(), cluster: null };
  const { endpoint } = await openSource({ urls, clock, dial }, known, signal);
  expect([endpoint.url, ...connected]).toEqual([expected, expected]);
});

test('a new cluster on loopback needs to answer in only one IP family', async () => {
  const urls = ['https://127.0.0.1:1', 'https://[::1]:1'];
  const refuse = () => Promise.reject(new EtcdError('unavailable', 'refused'));
  const dial = async (url: string) => ({
    ...endpointWith(url === urls[0] ? async () => null : refuse),
    url,
  });
  const cluster = { clusterId: 'c0', members: [] };
  const known = { failedUrl: undefined, foreign: new Map(), cluster };
  expect((await openSource({ urls, clock, dial }, known, signal)).status.clusterId).toBe('c1');
});
