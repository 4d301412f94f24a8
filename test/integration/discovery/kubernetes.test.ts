import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { byFolder } from '../../../src/discovery/folder.ts';
import { byEndpoints, byPodLabels } from '../../../src/discovery/kubernetes.ts';
import { CertificateAuthority } from '../../support/certificates.ts';

const bounds = () => AbortSignal.timeout(10_000);
const authority = new CertificateAuthority('kubernetes');
let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'e2d-discovery-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
});

/** Mocks the Kubernetes API. `lists` maps a path and query to the items that it returns. */
async function serve(lists: Readonly<Record<string, readonly unknown[]>>): Promise<number> {
  const { certificate: cert, key } = authority.issue('kube-apiserver', ['127.0.0.1']);
  const server = createServer({ cert, key }, ({ url = '', headers }, response) => {
    const items = lists[decodeURIComponent(url)];
    const isKnown = headers.authorization === 'Bearer a-token';
    response.writeHead(isKnown ? (items ? 200 : 404) : 403);
    response.end(JSON.stringify(isKnown && items ? { kind: 'List', items } : { kind: 'Status' }));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

function accountDir(token: string): string {
  const dir = join(folder, 'account');
  mkdirSync(dir, { recursive: true });
  writeFileSync(join(dir, 'token'), `${token}\n`);
  writeFileSync(join(dir, 'ca.crt'), authority.certificate);
  writeFileSync(join(dir, 'namespace'), 'db');
  return dir;
}

function pod(podIP: string | undefined, phase = 'Running', metadata = {}) {
  return { metadata: { name: 'etcd', ...metadata }, status: { phase, ...(podIP && { podIP }) } };
}

test('finds pods by label from inside a pod, including unready and terminating ones', async () => {
  const port = await serve({
    '/api/v1/namespaces/db/pods?labelSelector=app=etcd,tier=db': [
      pod('10.3.0.2'),
      pod(undefined, 'Pending'),
      pod('10.3.0.3', 'Succeeded'),
      pod('10.3.0.5', 'Unknown'),
      pod('10.3.0.4', 'Running', { deletionTimestamp: '2026-01-01T00:00:00Z' }),
    ],
    '/api/v1/namespaces/other/pods?labelSelector=app=etcd': [pod('10.3.1.2')],
  });
  const env = { KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: String(port) };
  const place = { env, accountDir: accountDir('a-token') };
  expect(await byPodLabels('app=etcd,tier=db', place)(bounds())).toEqual([
    '10.3.0.2',
    '10.3.0.5',
    '10.3.0.4',
  ]);
  expect(await byPodLabels('app=etcd,namespace=other', place)(bounds())).toEqual(['10.3.1.2']);
  const stranger = { env, accountDir: accountDir('another') };
  await expect(byPodLabels('app=etcd', stranger)(bounds())).rejects.toMatchObject({
    remedy: "Give this pod's service account a role that can list pods.",
  });
});

test('finds the endpoints of a Service through a kubeconfig', async () => {
  const slice = {
    addressType: 'IPv4',
    endpoints: [
      { addresses: ['10.3.0.2'], conditions: { ready: true, serving: true, terminating: false } },
      { addresses: ['10.3.0.3'], conditions: { ready: false } },
      { addresses: ['10.3.0.4'], conditions: { ready: false, terminating: true } },
    ],
  };
  const port = await serve({
    '/apis/discovery.k8s.io/v1/namespaces/db/endpointslices?labelSelector=kubernetes.io/service-name=etcd':
      [slice, { addressType: 'IPv6', endpoints: null }],
  });
  const KUBECONFIG = join(folder, 'config');
  const data = Buffer.from(authority.certificate).toString('base64');
  writeFileSync(
    KUBECONFIG,
    `apiVersion: v1
kind: Config
current-context: here
contexts: [{ name: here, context: { cluster: c, user: u, namespace: db } }]
clusters:
  - name: c
    cluster: { server: "https://127.0.0.1:${port}", certificate-authority-data: ${data} }
users: [{ name: u, user: { token: a-token } }]
`,
  );
  const place = { env: { KUBECONFIG }, accountDir: '/none' };
  expect(await byEndpoints('etcd', place)(bounds())).toEqual(['10.3.0.2', '10.3.0.3', '10.3.0.4']);
  writeFileSync(`${KUBECONFIG}.broken`, 'users: [{ user: { token: *SECRET }');
  const broken = { env: { KUBECONFIG: `${KUBECONFIG}.broken` }, accountDir: '/none' };
  const refused = await byEndpoints('etcd', broken)(bounds()).catch((error: Error) => error);
  expect(String(refused)).toMatch(/line 1 is not valid YAML/);
  expect(inspect(refused)).not.toContain('SECRET');
  const nowhere = { env: { KUBECONFIG: join(folder, 'none') }, accountDir: '/none' };
  await expect(byEndpoints('etcd', nowhere)(bounds())).rejects.toThrow(
    'Cannot find the Kubernetes API',
  );
});

test.for([
  { file: 'a-token\n', token: 'expired' },
  { file: '', token: 'a-token' },
  { file: null, token: 'a-token' },
])('a readable tokenFile wins over token in a kubeconfig: %j', async ({ file, token }) => {
  const port = await serve({
    '/api/v1/namespaces/default/pods?labelSelector=app=etcd': [{ status: { podIP: '10.3.0.2' } }],
  });
  if (file !== null) writeFileSync(join(folder, 'token'), file);
  writeFileSync(join(folder, 'ca.crt'), authority.certificate);
  const KUBECONFIG = join(folder, 'config');
  writeFileSync(
    KUBECONFIG,
    `current-context: here
contexts: [{ name: here, context: { cluster: c, user: u } }]
clusters: [{ name: c, cluster: { server: "https://127.0.0.1:${port}", certificate-authority: ca.crt } }]
users: [{ name: u, user: { token: ${token}, tokenFile: token } }]
`,
  );
  expect(await byPodLabels('app=etcd', { env: { KUBECONFIG } })(bounds())).toEqual(['10.3.0.2']);
});

test('nodes find each other through a shared directory, and an entry expires after a week', async () => {
  const share = join(folder, 'share');
  await expect(byFolder(share, '10.0.0.1:7980')(bounds())).rejects.toThrow(
    'does not exist: create it, or mount the share',
  );
  mkdirSync(share);
  expect(await byFolder(share, '10.0.0.1:7980')(bounds())).toEqual(['10.0.0.1:7980']);
  const another = byFolder(share, '[fd00::2]:7980');
  expect(await another(bounds())).toHaveLength(2);
  const written = (daysAgo: number) => {
    const atSeconds = Date.now() / 1000 - daysAgo * 86_400;
    utimesSync(join(share, `${encodeURIComponent('10.0.0.1:7980')}.node`), atSeconds, atSeconds);
  };
  written(6.9);
  expect(await another(bounds()), 'the share was away, and the node runs').toHaveLength(2);
  written(7.1);
  expect(await another(bounds())).toEqual(['[fd00::2]:7980']);
});
