/**
 * `docs/deploy/static-pod.yaml` replaces the pods that kubeadm writes. The API server of the test
 * cluster has its own etcd, so `kubectl exec` stands in for `crictl exec`.
 */
import { randomBytes } from 'node:crypto';
import { cpSync, writeFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { CheckedWriter } from '../support/pods/checked-writer.ts';
import { buildImage, buildPlainEtcdImage, imageEtcdVersions } from '../support/pods/images.ts';
import { addressOf, clusterPath } from '../support/pods/layout.ts';
import { filledManifest } from '../support/pods/manifests.ts';
import { Namespace } from '../support/pods/namespace.ts';
import { onNode } from '../support/pods/nodes.ts';
import { healthyMembers, statusIn } from '../support/pods/status.ts';
import { printed } from '../support/printed-blocks.ts';

const nodes = ['n1', 'n2', 'n3'];
const system = new Namespace('kube-system');
const manifestPath = '/etc/kubernetes/manifests/etcd.yaml';
const pkiOf = (node: string, file: string) => clusterPath(node, 'etc/kubernetes/pki', file);
const members = () => healthyMembers(system, { pod: async () => 'etcd-n1', count: 3 });

let writer: CheckedWriter;

function kubeadmConfig(node: string): string {
  const cluster = nodes.map((name) => `${name}=https://${addressOf(name)}:2380`).join();
  const apiVersion = 'kubeadm.k8s.io/v1beta4';
  const local = {
    imageRepository: 'localhost',
    imageTag: imageEtcdVersions['3.6'],
    extraArgs: [{ name: 'initial-cluster', value: cluster }],
  };
  return [
    {
      apiVersion,
      kind: 'InitConfiguration',
      localAPIEndpoint: { advertiseAddress: addressOf(node) },
    },
    // With a version given, kubeadm does not look for the newest release.
    { apiVersion, kind: 'ClusterConfiguration', kubernetesVersion: 'v1.34.3', etcd: { local } },
  ]
    .map((document) => JSON.stringify(document))
    .join('\n---\n');
}

async function runKubeadm(node: string): Promise<void> {
  writeFileSync(clusterPath(node, 'etc/kubernetes/kubeadm.yaml'), kubeadmConfig(node));
  const phase = (name: string) =>
    onNode(node, `kubeadm init phase ${name} --config /etc/kubernetes/kubeadm.yaml`);
  if (node === 'n1') {
    await phase('certs etcd-ca');
    writeFileSync(pkiOf(node, 'etcd/backup.key'), randomBytes(32), { mode: 0o600 });
  } else {
    for (const file of ['etcd/ca.crt', 'etcd/ca.key', 'etcd/backup.key']) {
      cpSync(pkiOf('n1', file), pkiOf(node, file));
    }
  }
  for (const name of ['etcd-server', 'etcd-peer', 'apiserver-etcd-client']) {
    await phase(`certs ${name}`);
  }
  await phase('etcd local');
}

function runs(node: string, image: string): Promise<unknown> {
  return system.waitUntil(`${node} runs ${image}`, async () =>
    (await system.pods()).some((pod) => pod.node === node && pod.image === image && pod.isReady),
  );
}

async function stopPods(on: readonly string[]): Promise<void> {
  for (const node of on) await onNode(node, `rm -f ${manifestPath}`);
  await system.waitUntil(
    'the pods have stopped',
    async () => (await system.pods()).every(({ node = '' }) => !on.includes(node)),
    400_000,
  );
}

async function resetNodes(): Promise<void> {
  await stopPods(nodes);
  const files = '/etc/kubernetes/{pki,etcd.yaml.*} /var/lib/{etcd,e2d.machine}';
  for (const node of nodes) await onNode(node, `rm -rf ${files}`);
}

beforeAll(async () => {
  await resetNodes();
  await buildPlainEtcdImage();
  for (const node of nodes) await runKubeadm(node);
  await system.waitForReady(3);
  const tls = {
    ca: pkiOf('n1', 'etcd/ca.crt'),
    certificate: pkiOf('n1', 'apiserver-etcd-client.crt'),
    key: pkiOf('n1', 'apiserver-etcd-client.key'),
  };
  writer = new CheckedWriter(
    nodes.map((node) => `${addressOf(node)}:2379`),
    { tls },
  );
  await writer.hasWritten(5);
});

afterEach(async () => {
  await writer.hasWritten(5);
  await writer.assertNothingLost();
});

afterAll(async () => {
  await writer?.stop();
  await resetNodes();
});

test("the documented steps replace kubeadm's pods, and start the backups", async () => {
  const image = await buildImage();
  const manifest = filledManifest('static-pod.yaml', { image, prefix: `static-${Date.now()}` });
  const steps = printed("docs/migration/kubeadm-static-pod.md: Replace kubeadm's etcd pod");
  for (const node of nodes) {
    writeFileSync(clusterPath(node, 'etc/kubernetes/static-pod.yaml'), manifest);
    await onNode(node, `cd /etc/kubernetes\n${steps.replace(/^until crictl .*/m, '')}`);
    await runs(node, image);
    await system.waitUntil(`the status on ${node} is healthy`, () =>
      system.exec(`etcd-${node}`, 'e2d', 'status', '--wait'),
    );
  }
  expect((await members()).map(({ name }) => name).sort()).toEqual(nodes);
  expect(await system.exec('etcd-n1', 'etcdctl', 'endpoint', 'status')).toContain(addressOf('n1'));
  await expect.poll(() => system.exec('etcd-n1', 'e2d', 'status')).toMatch(/Backup: +up to date/);
});

test('a member that lost its data is replaced', async () => {
  const oldId = (await statusIn(system, 'etcd-n2')).etcd.memberId;
  await stopPods(['n2']);
  await onNode('n2', `rm -rf /var/lib/etcd; cp /etc/kubernetes/etcd.yaml.e2d ${manifestPath}`);
  await system.waitUntil('n2 is a new member', async () =>
    (await members()).every(({ id }) => id !== oldId),
  );
});

test("kubeadm's manifest undoes the change", async () => {
  const ids = async () => (await members()).map(({ id }) => id).sort();
  const before = await ids();
  await onNode('n3', `install -m 0600 /etc/kubernetes/etcd.yaml.before-e2d ${manifestPath}`);
  await runs('n3', await buildPlainEtcdImage());
  expect(await ids()).toEqual(before);
});
