import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { ClientEndpoint } from '../../../../machines/k8s-endpoints/facts.ts';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import { keepService } from '../../../../src/cluster/k8s-endpoints/kubernetes-service.ts';
import { awkwardTexts } from '../../../support/awkward-text.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { KubernetesServer } from '../../../support/kubernetes-server.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { waitUntil } from '../../../support/wait-until.ts';

vi.mock('node:dns/promises', async (original) => {
  const dns = await original<typeof import('node:dns/promises')>();
  const both = [
    { address: '::1', family: 6 },
    { address: '127.0.0.1', family: 4 },
  ];
  const lookup = (host: string, options: { all: true }) =>
    host === 'dual.example' ? Promise.resolve(both) : dns.lookup(host, options);
  return { ...dns, lookup };
});

const ca = new CertificateAuthority('kubernetes');
const core = '/api/v1/namespaces/kube-system';
const slices = '/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices';
const waitOptions = { what: 'Kubernetes has received the change', withinMs: 10_000 };
let server: KubernetesServer;
let accountDir: string;

beforeEach(async () => {
  accountDir = temporaryDirectory('account');
  writeFileSync(join(accountDir, 'token'), 'a-token');
  writeFileSync(join(accountDir, 'ca.crt'), ca.certificate);
  writeFileSync(join(accountDir, 'namespace'), 'db');
  server = await KubernetesServer.start(ca);
});

/** Maintains the Service until the test ends or the caller calls `end`. */
function maintainService(...endpoints: readonly ClientEndpoint[]) {
  return maintainServiceFor({ lineage: 'l1', ancestors: [] }, ...endpoints);
}

function maintainServiceFor(
  cluster: { readonly lineage: string; readonly ancestors: readonly string[] },
  ...endpoints: readonly ClientEndpoint[]
) {
  const env = { KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: `${server.port}` };
  const end = new AbortController();
  onTestFinished(() => end.abort());
  const request = {
    service: { namespace: 'kube-system', name: 'etcd' },
    endpoints,
    ...cluster,
    reason: { rule: 'S24', sentence: 'it is a test' },
  } as const;
  const deps = { place: { env, accountDir }, clock: systemClock };
  const kept = keepService(request, deps, end.signal);
  kept.catch(() => undefined);
  return { kept, end: () => end.abort() };
}

const n1 = { name: 'n1', clientUrl: 'https://10.0.0.1:2379', isReady: true };
const n2 = { name: 'N2', clientUrl: 'https://10.0.0.2:2379', isReady: false };

test.each([
  { hosts: ['127.0.0.1', '::1'], ready: [true, true] },
  { hosts: ['127.0.0.1'], ready: [true, false] },
  { hosts: ['::1'], ready: [false, true] },
])('a member with two families is ready where it listens: $hosts', async ({ hosts, ready }) => {
  let port = 0;
  for (const host of hosts) {
    const etcd = createServer((socket) => socket.destroy()).listen(port, host);
    onTestFinished(() => void etcd.close());
    await once(etcd, 'listening');
    ({ port } = etcd.address() as AddressInfo);
  }
  maintainService({ ...n1, clientUrl: `https://dual.example:${port}` });
  const published = () =>
    ['ipv4', 'ipv6'].map((one) => server.objects.get(`${slices}/etcd-${one}-${port}`));
  await waitUntil(() => published().every(Boolean), waitOptions);
  expect(published()).toMatchObject(
    ['127.0.0.1', '::1'].map((address, at) => ({
      endpoints: [{ addresses: [address], conditions: { ready: ready[at] }, hostname: 'n1' }],
    })),
  );
});

test('creates a headless Service and its EndpointSlices, and updates them when members change', async () => {
  const first = maintainService(n1, n2);
  await waitUntil(() => server.objects.has(`${slices}/etcd-ipv4-2379`), waitOptions);
  expect(server.objects.get(`${core}/services/etcd`)).toMatchObject({
    kind: 'Service',
    spec: { clusterIP: 'None', ports: [{ name: 'client', port: 2379 }] },
  });
  expect(server.objects.get(`${slices}/etcd-ipv4-2379`)).toMatchObject({
    kind: 'EndpointSlice',
    metadata: { labels: { 'kubernetes.io/service-name': 'etcd' } },
    addressType: 'IPv4',
    ports: [{ name: 'client', port: 2379, protocol: 'TCP' }],
    endpoints: [
      { addresses: ['10.0.0.1'], conditions: { ready: true }, hostname: 'n1' },
      { addresses: ['10.0.0.2'], conditions: { ready: false } },
    ],
  });
  first.end();
  server.changes.length = 0;
  const second = maintainService(
    { ...n1, clientUrl: 'https://[fd00::1]:2379' },
    { ...n2, isReady: true },
  );
  await waitUntil(() => server.changes.length === 2, waitOptions);
  expect(server.changes.toSorted()).toEqual([`POST ${slices}`, `PUT ${slices}/etcd-ipv4-2379`]);
  second.end();
  maintainService({ ...n2, isReady: true });
  await waitUntil(() => server.changes.includes(`DELETE ${slices}/etcd-ipv6-2379`), waitOptions);
  expect(server.changes).toHaveLength(3);
});

test('leaves out member names with quotes, newlines, escape sequences or HTML', async () => {
  const names = [...Object.values(awkwardTexts), 'n1\n'];
  const clientUrl = (index: number) => `https://10.0.0.${index + 1}:2379`;
  maintainService(...names.map((name, index) => ({ ...n1, name, clientUrl: clientUrl(index) })));
  await waitUntil(() => server.objects.has(`${slices}/etcd-ipv4-2379`), waitOptions);
  const slice = JSON.stringify(server.objects.get(`${slices}/etcd-ipv4-2379`));
  expect(slice.match(/"addresses"/g)).toHaveLength(names.length);
  expect(slice).not.toContain('hostname');
});

test('updates an Endpoints object if one already exists', async () => {
  server.put(`${core}/endpoints/etcd`, { kind: 'Endpoints', metadata: { name: 'etcd' } });
  maintainService(n1, n2);
  await waitUntil(() => server.changes.includes(`PUT ${core}/endpoints/etcd`), waitOptions);
  expect(server.objects.get(`${core}/endpoints/etcd`)).toMatchObject({
    metadata: { labels: { 'endpointslice.kubernetes.io/skip-mirror': 'true' } },
    subsets: [
      {
        addresses: [{ ip: '10.0.0.1', hostname: 'n1' }],
        notReadyAddresses: [{ ip: '10.0.0.2' }],
        ports: [{ name: 'client', port: 2379, protocol: 'TCP' }],
      },
    ],
  });
});

test('leaves a Service with a pod selector unchanged, and names a missing permission', async () => {
  const selector = { app: 'etcd' };
  server.put(`${core}/services/etcd`, { metadata: { name: 'etcd' }, spec: { selector } });
  await expect(maintainService(n1).kept).rejects.toThrow('because it has a pod selector');
  writeFileSync(join(accountDir, 'token'), 'another');
  await expect(maintainService(n1).kept).rejects.toMatchObject({
    remedy: expect.stringContaining('change services, endpoints and endpointslices in kube-system'),
  });
  expect(server.changes).toEqual([]);
});

test("shows the object that the server rejects, and the server's message", async () => {
  server.put(`${core}/services/etcd`, { metadata: { name: 'etcd' }, spec: {} });
  server.rejection = 'endpoints[0].addresses[0]: Invalid value:\nmay not be in the loopback range';
  await expect(maintainService(n1).kept).rejects.toThrow(
    `The Kubernetes API returned HTTP 422 for POST ${slices} (etcd-ipv4-2379): ` +
      'endpoints[0].addresses[0]: Invalid value:?may not be in the loopback range.',
  );
});

test('reports a namespace that does not exist', async () => {
  server.namespaces.clear();
  await expect(maintainService(n1).kept).rejects.toMatchObject({
    code: 'E2D_KUBERNETES_SERVICE',
    message: expect.stringContaining('namespace kube-system does not exist'),
  });
});

test('leaves the slice of another lineage unchanged, unless that lineage is an ancestor', async () => {
  const place = `${slices}/etcd-ipv4-2379`;
  const pointsTo = (ip: string) => () =>
    JSON.stringify(server.objects.get(place) ?? null).includes(`"${ip}"`);
  // An older e2d created this slice without recording its lineage.
  const labels = {
    'kubernetes.io/service-name': 'etcd',
    'endpointslice.kubernetes.io/managed-by': 'e2d',
  };
  const metadata = { name: 'etcd-ipv4-2379', labels };
  server.put(place, { metadata, addressType: 'IPv4' });
  const first = maintainService(n1);
  await waitUntil(pointsTo('10.0.0.1'), waitOptions);
  first.end();
  server.changes.length = 0;
  const elsewhere = { ...n2, clientUrl: 'https://10.0.0.2:3379' };
  await expect(
    maintainServiceFor({ lineage: 'l9', ancestors: [] }, elsewhere).kept,
  ).rejects.toMatchObject({
    code: 'E2D_KUBERNETES_SERVICE',
    message: expect.stringContaining('another cluster (lineage l1)'),
  });
  expect(server.changes).toEqual([]);
  maintainServiceFor({ lineage: 'l2', ancestors: ['l1'] }, n1);
  await waitUntil(() => server.changes.length === 1, waitOptions);
  await expect(maintainService(n1).kept).rejects.toThrow('(lineage l2)');
});
