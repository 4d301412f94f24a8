import dns from 'node:dns';
import { once } from 'node:events';
import { connect, createServer, isIP, type LookupFunction } from 'node:net';
import { pipeline } from 'node:stream';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { byTags } from '../../../../src/adapters/discovery/aws.ts';
import { send } from '../../../../src/adapters/discovery/request-json.ts';
import { directRouteWarnings } from '../../../../src/adapters/object-stores/direct-routes.ts';
import { openStore } from '../../../../src/adapters/object-stores/open-store.ts';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import { startCloudServer } from '../../../support/cloud-server/cloud-server.ts';
import { LoopbackBlock } from '../../../support/loopback.ts';
import {
  proxiedHost,
  stallInHandshakes,
  startProxy,
  startReleaseSite,
} from '../../../support/release-site.ts';
import { defaultBounds, readText } from '../../../support/store-contract.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { runCommand, testedE2d } from '../../../support/test-node.ts';
import { noSettings } from './s3-fixture.ts';

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

const forbidden = 'HTTP/1.1 403 Forbidden\r\n\r\n';

/** Every name resolves to loopback. `direct` is what a connection without the proxy finds. */
async function startNetwork(direct: 'open' | 'silent' | 'refused' = 'refused') {
  const directHost = new LoopbackBlock().next();
  const directory = temporaryDirectory('proxy');
  const site = await startReleaseSite(directory);
  const bucket = { denies: [] as string[], routes: [] as string[] };
  site.files.set('/backups/etcd/key?x-id=GetObject', ({ socket }, response) => {
    const route = socket.remoteAddress === directHost ? 'direct' : 'proxy';
    bucket.routes.push(route);
    if (!bucket.denies.includes(route)) response.end('value');
    else response.writeHead(403).end('<Error><Code>Forbidden</Code></Error>');
  });
  const proxy = await startProxy(site.port);
  vi.stubEnv('HTTPS_PROXY', `http://bob:secret@${proxy.host}`);
  vi.stubEnv('NO_PROXY', 'other.test');
  const lookup: LookupFunction = (name, { all }, done) => {
    const address = isIP(name) ? name : directHost;
    setImmediate(() => done(null, all ? [{ address, family: 4 }] : address, 4));
  };
  const firewall = createServer((socket) => {
    if (direct === 'silent') return void socket.on('error', () => null).resume();
    const target = connect({ host: '127.0.0.1', port: site.port, localAddress: directHost });
    pipeline(socket, target, socket, () => null);
  });
  if (direct !== 'refused') await once(firewall.listen(site.port, directHost), 'listening');
  onTestFinished(() => void firewall.close());
  vi.spyOn(dns as { lookup: LookupFunction }, 'lookup').mockImplementation(lookup);
  const endpoint = `https://${proxiedHost}:${site.port}`;
  const accessKey = { id: 'id', secret: 'key' };
  const s3 = { ...noSettings, endpoint, accessKey, region: 'r', caCertFile: site.caFile };
  const { objects } = await openStore('s3://backups/etcd', { s3 });
  onTestFinished(() => objects.close());
  const readFromS3 = () => readText(objects, 'key');
  const warning = () => directRouteWarnings().find((text) => text.includes(`:${site.port} `));
  return { proxy, endpoint, readFromS3, bucket, warning, port: site.port, settings: s3 };
}

test.each(['open', 'silent'] as const)(
  'S3 uses the proxy if the direct route is %s',
  async (direct) => {
    const { proxy, readFromS3, port } = await startNetwork(direct);
    expect(await readFromS3()).toBe('value');
    const authorization = `Basic ${btoa('bob:secret')}`;
    expect(proxy.tunnels).toContainEqual({ to: `${proxiedHost}:${port}`, authorization });
  },
);

test('S3 takes the route that the bucket policy allows', async () => {
  const { readFromS3, bucket, warning } = await startNetwork('open');
  bucket.denies = ['proxy'];
  expect(await readFromS3()).toBe('value');
  expect(warning()).toContain('NO_PROXY');
  bucket.routes = [];
  await readFromS3();
  expect(bucket.routes).toEqual(['direct']);
  bucket.denies = ['direct'];
  await expect.poll(readFromS3, { timeout: 20_000 }).toBe('value');
  bucket.denies = ['direct', 'proxy'];
  await expect(readFromS3()).rejects.toThrow('403 Forbidden');
});

test('a denial is reported as such if there is no direct route', async () => {
  const { readFromS3, bucket } = await startNetwork();
  bucket.denies = ['proxy'];
  await expect(readFromS3()).rejects.toThrow('403 Forbidden');
});

test('discovery uses the proxy, checks the certificate, and names a refusal', async () => {
  const { proxy, endpoint } = await startNetwork();
  const request = { headers: {}, ...defaultBounds() };
  await expect(send(endpoint, request)).rejects.toThrow(/HTTPS_PROXY: .*certificate/);
  proxy.refusal = forbidden;
  vi.stubEnv('AWS_ENDPOINT_URL_EC2', endpoint);
  for (const name of ['REGION', 'ACCESS_KEY_ID', 'SECRET_ACCESS_KEY', 'MAX_ATTEMPTS'])
    vi.stubEnv(`AWS_${name}`, '1');
  await expect(byTags('a=b')(request.signal)).rejects.toThrow(/HTTPS_PROXY: .*403/);
});

test('NO_PROXY and the Kubernetes API bypass the proxy', async () => {
  const { proxy, endpoint } = await startNetwork();
  const request = { headers: {}, ...defaultBounds() };
  await expect(send(endpoint, { ...request, tls: {} })).rejects.toThrow('ECONNREFUSED');
  vi.stubEnv('NO_PROXY', proxiedHost);
  await expect(send(endpoint, request)).rejects.toThrow('ECONNREFUSED');
  expect(proxy.tunnels).toEqual([]);
});

test('a request that waits for the proxy can be cancelled', async () => {
  const { proxy, endpoint } = await startNetwork();
  proxy.refusal = '';
  const stop = new AbortController();
  const sent = send(endpoint, { headers: {}, signal: stop.signal });
  await expect.poll(() => proxy.clients, { timeout: 20_000 }).toHaveLength(1);
  stop.abort();
  await Promise.all([expect(sent).rejects.toThrow(), once(proxy.clients[0]!, 'end')]);
});

test.each([
  ['refuses', forbidden],
  ['hangs', ''],
])('S3 connects directly, with a warning, while the proxy %s', async (_, refusal) => {
  const { proxy, readFromS3, warning } = await startNetwork('open');
  proxy.refusal = refusal;
  expect(await readFromS3()).toBe('value');
  expect(warning()).toContain('NO_PROXY');
  expect(warning(), 'S20').not.toContain('secret');
  const areClosed = () => proxy.clients.every((one) => one.readableEnded || one.destroyed);
  await expect.poll(areClosed, { timeout: 20_000 }).toBe(true);

  Object.assign(proxy, { refusal: null, tunnels: [] });
  vi.spyOn(systemClock, 'nowMs').mockReturnValue(systemClock.nowMs() + 3_600_000);
  expect(warning()).toBeUndefined();
  await readFromS3();
  expect(proxy.tunnels).not.toEqual([]);
});

test('--s3-proxy reuses its tunnel, is named if it refuses, and is left if it hangs', async () => {
  const { proxy, settings } = await startNetwork('open');
  const s3 = { ...settings, proxy: `http://:secret@${proxy.host}` };
  const open = async () => (await openStore('s3://backups/etcd', { s3 })).objects;
  const working = await open();
  for (const _ of [1, 2, 3]) expect(await readText(working, 'key')).toBe('value');
  working.close();
  expect(proxy.tunnels).toEqual([
    { to: expect.any(String), authorization: `Basic ${btoa(':secret')}` },
  ]);

  Object.assign(proxy, { refusal: 'HTTP/1.1 503 Service Unavailable\r\n\r\n', tunnels: [] });
  const retrying = await open();
  const retried = readText(retrying, 'key').finally(() => retrying.close());
  await expect.poll(() => proxy.tunnels, { interval: 1 }).not.toEqual([]);
  proxy.refusal = null;
  expect(await retried).toBe('value');

  const objects = await open();
  proxy.refusal = 'HTTP/1.1 407 Proxy Authentication Required\r\n\r\n';
  await expect(readText(objects, 'key')).rejects.toThrow('the proxy answered with HTTP 407');
  for (const refusal of ['', 'HTTP/1.1 200 OK\r\n\r\n']) {
    Object.assign(proxy, { refusal, tunnels: [] });
    const stop = new AbortController();
    const reading = objects.read('key', stop);
    await expect.poll(() => proxy.tunnels).not.toEqual([]);
    stop.abort();
    await expect(reading).rejects.toThrow();
  }
  objects.close();
  await expect.poll(() => proxy.clients.every((one) => one.readableEnded || one.closed)).toBe(true);
});

test('--s3-proxy also carries plain HTTP', async () => {
  const site = await startReleaseSite(temporaryDirectory('proxy'));
  site.files.set('/backups/etcd/key?x-id=GetObject', 'value');
  const proxy = await startProxy(Number(new URL(site.plainUrl).port));
  const route = { endpoint: `http://${proxiedHost}`, proxy: `http://${proxy.host}` };
  const s3 = { ...noSettings, ...route, accessKey: { id: 'id', secret: 'key' }, region: 'r' };
  const { objects } = await openStore('s3://backups/etcd', { s3 });
  onTestFinished(() => objects.close());
  for (const _ of [1, 2]) expect(await readText(objects, 'key')).toBe('value');
  expect(proxy.tunnels).toEqual([{ to: `${proxiedHost}:80`, authorization: undefined }]);
});

async function startIdentityService() {
  const expiry = { expires_in: 86_400, expires_on: Math.floor(Date.now() / 1_000) + 86_400 };
  const identity = await startCloudServer(() => ({
    status: 200,
    headers: { 'metadata-flavor': 'Google', 'content-type': 'application/json' },
    body: JSON.stringify({ access_token: 'token', ...expiry }),
  }));
  onTestFinished(() => identity.close());
  return identity;
}

test.each([
  ['azblob', 'AZURE_POD_IDENTITY_AUTHORITY_HOST'],
  ['gs', 'GCE_METADATA_HOST'],
])('%s gets the identity of its machine without the proxy', async (scheme, variable) => {
  const identity = await startIdentityService();
  const { proxy, endpoint } = await startNetwork();
  proxy.refusal = forbidden;
  vi.stubEnv(variable, identity.url);
  vi.stubEnv('AZURE_TOKEN_CREDENTIALS', 'ManagedIdentityCredential');
  vi.stubEnv('METADATA_SERVER_DETECTION', 'assume-present');
  vi.stubEnv('STORAGE_EMULATOR_HOST', endpoint);
  const settings = { s3: noSettings, azureAccount: proxiedHost };
  const { objects } = await openStore(`${scheme}://backups`, settings);
  await expect(objects.list('', defaultBounds())).rejects.toThrow();
  expect(identity.requests.join()).toContain('/token');
  expect(new Set(proxy.tunnels.map(({ to }) => to?.split(':')[0]))).toEqual(new Set([proxiedHost]));
});

test.each(['azblob', 'gs', 's3'])('a busy machine reaches %s through a proxy', async (scheme) => {
  const directory = temporaryDirectory('proxy');
  const site = await startReleaseSite(directory);
  const [proxy, identity] = [await startProxy(site.port), await startIdentityService()];
  const endpoint = `https://${proxiedHost}`;
  const ofAzure = { AZURE_STORAGE_KEY: btoa('key'), E2D_AZURE_ACCOUNT: proxiedHost };
  const ofGoogle = {
    GCE_METADATA_HOST: identity.url,
    METADATA_SERVER_DETECTION: 'assume-present',
    STORAGE_EMULATOR_HOST: endpoint,
  };
  const ofS3 = {
    AWS_ACCESS_KEY_ID: 'id',
    AWS_SECRET_ACCESS_KEY: 'key',
    AWS_REGION: 'r',
    E2D_S3_ENDPOINT: endpoint,
    E2D_S3_PROXY: `http://${proxy.host}`,
  };
  const list = ['snapshot', 'list', '--snapshot-backup-url', `${scheme}://backups`];
  const { stderr } = await runCommand([...testedE2d, ...list, '--data-dir', directory], {
    ...{ azblob: ofAzure, gs: ofGoogle, s3: ofS3 }[scheme],
    ...stallInHandshakes(directory),
    HTTPS_PROXY: `http://${proxy.host}`,
    NO_PROXY: 'other.test',
    NODE_EXTRA_CA_CERTS: site.caFile,
  });
  expect(site.requests[0]?.path, stderr).toContain('backups');
});
