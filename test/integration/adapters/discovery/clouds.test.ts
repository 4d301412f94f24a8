import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { byInterfaceTags } from '../../../../src/adapters/discovery/azure.ts';
import { byInstanceLabels } from '../../../../src/adapters/discovery/google.ts';
import { byServerLabels } from '../../../../src/adapters/discovery/hetzner.ts';
import { textWithRemedy } from '../../../../src/base/errors/e2d-error.ts';

const timeoutSignal = () => AbortSignal.timeout(10_000);

interface MockResponse {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: unknown;
}

/** Rate limits are kept by address, so no two mocks may share one. */
let mocks = 0;

/** Starts a mock of a cloud API and returns its URL. */
async function serve(
  respond: (url: URL, request: IncomingMessage) => MockResponse,
): Promise<string> {
  const server = createServer((request, response) => {
    const url = new URL(request.url ?? '', `http://${request.headers.host}`);
    const { status = 200, headers, body } = respond(url, request);
    response.writeHead(status, { 'content-type': 'application/json', ...headers });
    response.end(JSON.stringify(body));
  });
  mocks += 1;
  const host = `127.0.0.${mocks}`;
  server.listen(0, host);
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return `http://${host}:${(server.address() as AddressInfo).port}`;
}

test('finds Hetzner servers by label across pages, including stopped ones, and prefers private addresses', async () => {
  const server = (ip: string | null, status = 'running') => ({
    id: 42,
    name: 'etcd',
    status,
    labels: { role: 'etcd' },
    private_net: ip === null ? [] : [{ network: 4711, ip, alias_ips: [], mac_address: '86:00' }],
    public_net: { ipv4: { ip: '198.51.100.7', blocked: false }, ipv6: null, floating_ips: [] },
  });
  const url = await serve(({ pathname, searchParams }, { headers }) => {
    if (headers.authorization !== 'Bearer t0ken') return { status: 401, body: { error: {} } };
    expect([pathname, searchParams.get('label_selector')]).toEqual(['/v1/servers', 'role=etcd']);
    const isFirst = searchParams.get('page') === '1';
    const servers = isFirst ? [server('10.0.0.2'), server('10.0.0.3', 'off')] : [server(null)];
    const pagination = { page: isFirst ? 1 : 2, per_page: 50, next_page: isFirst ? 2 : null };
    return { body: { servers, meta: { pagination } } };
  });
  expect(await byServerLabels('role=etcd', 't0ken', url)(timeoutSignal())).toEqual([
    '10.0.0.2',
    '10.0.0.3',
    '198.51.100.7',
  ]);
  await expect(byServerLabels('role=etcd', undefined, url)(timeoutSignal())).rejects.toMatchObject({
    code: 'E2D_DISCOVERY',
    remedy: expect.stringContaining('HCLOUD_TOKEN'),
  });
});

test('finds Google Cloud instances in all zones, and fails if a zone is unreachable', async () => {
  const instance = (networkIP: string) => ({ networkInterfaces: [{ name: 'nic0', networkIP }] });
  const empty = { warning: { code: 'NO_RESULTS_ON_PAGE', message: 'There are no results.' } };
  let unreachableZones = {};
  const url = await serve(({ pathname, searchParams }, { headers }) => {
    if (pathname.startsWith('/computeMetadata/v1/')) {
      expect(headers['metadata-flavor']).toBe('Google');
      const isToken = pathname.endsWith('/token');
      return { body: isToken ? { access_token: 'ya29.x', expires_in: 3599 } : { projectId: 'p1' } };
    }
    expect(headers.authorization).toBe('Bearer ya29.x');
    expect(pathname).toBe('/compute/v1/projects/p1/aggregated/instances');
    expect(searchParams.get('filter')).toBe('labels.role="etcd" AND labels.db:*');
    return searchParams.has('pageToken')
      ? {
          body: {
            items: { 'zones/b': { instances: [instance('10.1.0.3')] }, ...unreachableZones },
          },
        }
      : {
          body: {
            items: { 'zones/a': { instances: [instance('10.1.0.2')] }, 'zones/c': empty },
            nextPageToken: 'more',
          },
        };
  });
  const find = byInstanceLabels('role=etcd,db', { metadata: url, compute: url });
  expect(await find(timeoutSignal())).toEqual(['10.1.0.2', '10.1.0.3']);
  unreachableZones = {
    'zones/d': { warning: { code: 'UNREACHABLE', message: 'Zone is unreachable.' } },
  };
  await expect(find(timeoutSignal())).rejects.toThrow('cannot list the instances in zones/d');
});

test('finds Azure machines by the tags of their network interfaces', async () => {
  const network = (privateIPAddress: string, tags?: Record<string, string>) => ({
    ...(tags && { tags }),
    properties: { ipConfigurations: [{ name: 'ipconfig1', properties: { privateIPAddress } }] },
  });
  const tags = { role: 'etcd', env: 'prod' };
  const url = await serve(({ pathname, searchParams, origin }, { headers }) => {
    if (pathname === '/metadata/identity/oauth2/token') return { body: { access_token: 'eyJ' } };
    if (pathname === '/metadata/instance/compute') return { body: { subscriptionId: 's1' } };
    expect(headers.authorization).toBe('Bearer eyJ');
    const path = '/subscriptions/s1/providers/Microsoft.Network/networkInterfaces';
    expect(pathname).toBe(path);
    return searchParams.has('$skiptoken')
      ? { body: { value: [network('10.2.0.6', tags)] } }
      : {
          body: {
            value: [network('10.2.0.4', tags), network('10.2.0.5')],
            nextLink: `${origin}${path}?$skiptoken=x`,
          },
        };
  });
  const find = byInterfaceTags('role=etcd,env', { metadata: url, management: url });
  expect(await find(timeoutSignal())).toEqual(['10.2.0.4', '10.2.0.6']);
});

test('a malformed response and a 429 are errors', async () => {
  const responses: MockResponse[] = [{ body: { servers: 'none' } }, { status: 429, body: {} }];
  const url = await serve(() => responses.shift() ?? { body: {} });
  const find = byServerLabels('role=etcd', 't0ken', url);
  await expect(find(timeoutSignal())).rejects.toThrow('returned an unexpected response');
  await expect(find(timeoutSignal())).rejects.toThrow('returned HTTP 429');
});

test('Azure ignores case in tag names, but not in tag values', async () => {
  const network = (privateIPAddress: string, tags: Record<string, string> | null) => ({
    tags,
    properties: { ipConfigurations: [{ properties: { privateIPAddress } }] },
  });
  const value = [
    network('10.2.0.4', { ROLE: 'etcd', env: 'prod' }),
    network('10.2.0.5', { Role: 'ETCD', Env: 'prod' }),
    network('10.2.0.6', null),
  ];
  const url = await serve(({ pathname }) => ({
    body: pathname.startsWith('/metadata/')
      ? { access_token: 'eyJ', subscriptionId: 's1' }
      : { value, nextLink: null },
  }));
  const find = byInterfaceTags('Role=etcd,Env', { metadata: url, management: url });
  expect(await find(timeoutSignal())).toEqual(['10.2.0.4']);
});

test('an Azure machine without a managed identity gets a remedy', async () => {
  const body = { error: 'invalid_request', error_description: 'Identity not found' };
  const url = await serve(() => ({ status: 400, body }));
  const find = byInterfaceTags('role=etcd', { metadata: url, management: url });
  await expect(find(timeoutSignal())).rejects.toMatchObject({
    remedy: expect.stringContaining('managed identity'),
  });
});

test('a Google instance without a service account gets a remedy', async () => {
  const url = await serve(() => ({ status: 404, body: 'Not Found' }));
  const find = byInstanceLabels('role=etcd', { metadata: url, compute: url });
  await expect(find(timeoutSignal())).rejects.toMatchObject({
    remedy: expect.stringContaining('service account'),
  });
});

test.for([
  [{ errors: [{ domain: 'usageLimits', reason: 'rateLimitExceeded' }] }, /rate limit.* retries/],
  [{ details: [{ links: [] }, { reason: 'RATE_LIMIT_EXCEEDED' }] }, /rate limit.* retries/],
  [{ errors: [{ domain: 'global', reason: 'forbidden' }] }, /403\. Grant the Compute Viewer role/],
] as const)('a 403 from Compute Engine is explained by its reason: %j', async ([error, text]) => {
  const url = await serve(({ pathname }) =>
    pathname.startsWith('/computeMetadata/')
      ? { body: { access_token: 'ya29.x', projectId: 'p1' } }
      : { status: 403, body: { error: { code: 403, ...error } } },
  );
  const find = byInstanceLabels('role=etcd', { metadata: url, compute: url });
  expect(await find(timeoutSignal()).catch(textWithRemedy)).toMatch(text);
});

const noServers = { body: { servers: [], meta: { pagination: { next_page: null } } } };

/** Stops the monotonic clock, which then moves only with `vi.advanceTimersByTime`. */
function stopClock(): void {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
}

test.for([429, 503])('no request is sent before the Retry-After of a %i', async (status) => {
  stopClock();
  const responses: MockResponse[] = [
    { status, headers: { 'retry-after': '120' }, body: {} },
    noServers,
  ];
  const url = await serve(() => responses.shift() ?? { body: {} });
  const find = () => byServerLabels('role=etcd', 't0ken', url)(timeoutSignal());
  await expect(find()).rejects.toThrow(`returned HTTP ${status}`);
  vi.advanceTimersByTime(119_000);
  await expect(find()).rejects.toThrow('Retry-After');
  expect(responses).toHaveLength(1);
  vi.advanceTimersByTime(1_000);
  expect(await find()).toEqual([]);
});

test('Hetzner gets one request every 15 seconds after the first twelve', async () => {
  stopClock();
  const respond = vi.fn(() => noServers);
  const find = byServerLabels('role=etcd', 't0ken', await serve(respond));
  for (let request = 0; request < 12; request += 1) await find(timeoutSignal());
  vi.advanceTimersByTime(14_000);
  await expect(find(AbortSignal.timeout(500))).rejects.toMatchObject({ name: 'TimeoutError' });
  expect(respond).toHaveBeenCalledTimes(12);
  vi.advanceTimersByTime(1_000);
  await find(timeoutSignal());
  expect(respond).toHaveBeenCalledTimes(13);
});
