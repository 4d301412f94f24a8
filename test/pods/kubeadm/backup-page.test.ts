/** Follows the pages `kubeadm-and-k3s.md` and `undo.md` on a kubeadm cluster, in one story. */
import { X509Certificate } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { projectDirectory } from '../../architecture/project-files.ts';
import { run } from '../../support/pods/commands.ts';
import { buildImage } from '../../support/pods/images.ts';
import { homePath, joinControlPlane, prepareInit, reinstall } from '../../support/pods/kubeadm.ts';
import { addressOf, backupStore, clusterPath, kubeadmNodes } from '../../support/pods/layout.ts';
import { powerOff } from '../../support/pods/nodes.ts';
import { docsShellBlocks, printed } from '../../support/printed-blocks.ts';
import { confirming, eventually, inPod, sh } from './shell.ts';
import { undoAccidents } from './undo-accidents.ts';

const unreachable = "If the backup's pod is unreachable";
const locations = [...docsShellBlocks().keys()].filter(
  (at) => at.includes('/kubeadm-and-k3s.md') || at.endsWith(unreachable),
);
const prefix = `kubeadm-${Date.now()}`;
const followed = new Set<string>();
const backupPods = '-n kube-system pods -l app.kubernetes.io/name=e2d-backup';

/** Returns a block of these pages, with the bucket filled in. */
function block(heading: string): string {
  const location = locations.find((at) => at.endsWith(`: ${heading}`)) ?? heading;
  followed.add(location);
  return printed(location).replace('BUCKET', `${backupStore.bucket}/${prefix}`);
}

const step = (n: number) => block(`Roll back the whole cluster${n === 1 ? '' : `, ${n}`}`);
const exportAt = (time: string) => step(1) + step(2).replace(/\S+:00Z/, time);

function restoreOf(nodes: readonly string[]): string {
  const members = nodes.map((node) => `${node}=https://${addressOf(node)}:2380`);
  return step(4).replace(/-n 1 (\S+) \S+/, `-n ${nodes.length} $1 ${members.join()}`);
}

const setting = (field: string) =>
  eventually(`kubectl -n shop get configmap settings -o jsonpath={.${field}}`);
const revision = async () => Number(await setting('metadata.resourceVersion'));
const getKey = 'e2d snapshot get-key /registry/configmaps/shop/settings --yaml';
const backedUpAt = (point: string | number) => eventually(`${inPod} ${getKey} --at ${point}`);
const movedAside = (node: string) =>
  readdirSync(clusterPath(node, 'var/lib/etcd')).filter((name) => name.endsWith('.restored'));
const podState = () =>
  sh(`kubectl get ${backupPods} -o jsonpath='{..containerID} {..restartCount}'`);

/** Changes a ConfigMap, and waits until the pod reads that from the backup store. */
async function writeAndBackUp(value: string): Promise<void> {
  await eventually(`kubectl -n shop patch configmap settings -p '{"data":{"value":"${value}"}}'`);
  expect(await backedUpAt(await revision())).toContain(`value: ${value}`);
  await eventually(`${inPod} e2d status --check`);
}

/** Returns a time between writes, once it is backed up. Times are accurate to one second. */
async function quietTime(): Promise<string> {
  await pause(2000);
  const time = new Date().toISOString();
  await pause(2000);
  await backedUpAt(time);
  return time;
}

/** The ranges in step 1's list, the newest first. */
async function ranges() {
  const rows = [...(await sh(step(1))).matchAll(/^(\S+Z) .* (\w+)$/gm)];
  return rows.map(([, from = '', lineage = '']) => ({ fromMs: Date.parse(from), lineage }));
}

async function exportBefore(lostAtMs: number): Promise<void> {
  const { lineage } =
    (await ranges()).find(({ fromMs }) => fromMs < lostAtMs) ?? expect.unreachable();
  await sh(step(1) + block("Restore after etcd's disk is lost").replace('LINEAGE', lineage));
}

async function expectRestored(value: string, oldRevision: number): Promise<void> {
  expect(await setting('data.value')).toBe(value);
  await writeAndBackUp(`after-${value}`);
  expect(await revision()).toBeGreaterThan(oldRevision + 900_000_000);
  // A new pod needs the controllers, the scheduler and a kubelet.
  await sh('kubectl -n shop rollout restart deploy/web');
  await eventually('kubectl -n shop rollout status deploy/web --timeout 30s');
  await eventually('kubectl wait nodes --all --for condition=Ready');
}

async function deleteAndRestoreNamespace(): Promise<void> {
  const objects =
    'kubectl -n shop get cm/settings secret/login deploy/web -o jsonpath={..uid}{..data}';
  const before = await sh(objects);
  await sh('kubectl delete namespace shop');
  await sh(confirming(block('Restore a deleted namespace'), 'restore'));
  expect(await sh(objects)).toBe(before);
  await eventually('kubectl -n shop wait pods --all --for condition=Ready');
}

beforeAll(async () => {
  for (const node of kubeadmNodes) await reinstall(node);
  await prepareInit();
  await sh('kubeadm init --config kubeadm.yaml');
  const variables = [
    `AWS_ACCESS_KEY_ID=${backupStore.accessKey}`,
    `AWS_SECRET_ACCESS_KEY=${backupStore.secretKey}`,
    `AWS_REGION=${backupStore.region}`,
    `E2D_S3_ENDPOINT=${backupStore.endpoint}`,
  ];
  writeFileSync(homePath('n1', 'bucket.env'), variables.join('\n'));
  const chart = join(projectDirectory, 'docs/deploy/helm/e2d-backup');
  cpSync(chart, homePath('n1', 'chart'), { recursive: true });
});

let hasFailed = false;
beforeEach(({ onTestFailed }) => {
  if (hasFailed) throw new Error('An earlier part of the story failed.');
  onTestFailed(() => {
    hasFailed = true;
  });
});

test('the chart starts the backup, and kubectl exec restores a deleted namespace', async () => {
  const [repository, tag] = (await buildImage()).split(':');
  const chart = `./chart --set image.repository=${repository},image.tag=${tag}`;
  await sh(block('Start the backup').replace(/oci:\S+ --version VERSION/, chart));
  await sh('cp -a /etc/kubernetes/pki .; tar -cf saved.tar pki kubeadm.yaml backup.key bucket.env');
  expect(await sh(`${inPod} ls /secrets/tls`)).toBe('ca.crt\ntls.crt\ntls.key');
  const tolerant = { spec: { template: { spec: { tolerations: [{ operator: 'Exists' }] } } } };
  await sh(`kubectl create namespace shop
    kubectl -n shop create configmap settings
    kubectl -n shop create secret generic login --from-literal password=sesame
    kubectl -n shop create deployment web --image localhost/pause:1
    kubectl -n shop patch deployment web -p '${JSON.stringify(tolerant)}'`);
  await writeAndBackUp('installed');
  await deleteAndRestoreNamespace();
});

test('e2d undo saves two volumes, and works on the node without the pod', () =>
  undoAccidents(block(unreachable)));

test('the backup continues with the certificate from kubeadm certs renew', async () => {
  const serial = async () =>
    new X509Certificate(await eventually(`${inPod} cat /secrets/tls/tls.crt`)).serialNumber;
  const [oldSerial, oldState] = [await serial(), await podState()];
  await sh('kubeadm certs renew all');
  expect(await serial()).not.toBe(oldSerial);
  // kubeadm asks for a restart of the control plane, so e2d must connect again.
  await sh(`${step(3)}mv /etc/kubernetes/stopped/* /etc/kubernetes/manifests`);
  await writeAndBackUp('renewed');
  expect(await podState()).toBe(oldState);
});

test('a rollback survives steps that are pasted twice or too early', async () => {
  const time = await quietTime();
  await writeAndBackUp('mistake');
  const [oldRevision, oldState] = [await revision(), await podState()];
  const mistakeTime = await quietTime();
  await sh(exportAt(time).repeat(2));
  expect(await sh('stat -c %a /var/lib/before.db')).toBe('600');
  await expect(sh(restoreOf(['n1']))).rejects.toThrow('etcd.yaml: No such file');
  await sh(step(3).repeat(2));
  await expect(sh(step(5))).rejects.toThrow('No such file');
  await expect(sh('kubectl get --raw /readyz')).rejects.toThrow('refused');
  await sh(restoreOf(['n1']));
  await expect(sh(restoreOf(['n1']))).rejects.toThrow(/exited with code 2/);
  await sh(step(5));
  await expect(sh(step(5))).rejects.toThrow('No such file');
  await expectRestored('renewed', oldRevision);
  expect(movedAside('n1')).toHaveLength(1);
  expect(await podState()).toBe(oldState);
  expect(await backedUpAt(mistakeTime)).toContain('mistake');
});

test('a lost disk is restored, although the pod has backed up the empty etcd', async () => {
  const [oldRevision, lostAtMs] = [await revision(), Date.parse(await quietTime())];
  await sh(`rm -rf /var/lib/etcd/*
    for id in $(ctr -n k8s.io containers list -q 'labels."io.kubernetes.container.name"==etcd'); do
      ctr -n k8s.io tasks kill -s 9 $id || :
    done`);
  await expect.poll(async () => (await ranges())[0]?.fromMs).toBeGreaterThan(lostAtMs);
  await sh(step(3));
  await exportBefore(lostAtMs);
  await sh(restoreOf(['n1']));
  await sh(step(5));
  await expectRestored('after-renewed', oldRevision);
});

test('a new machine needs only the bucket and the saved files', async () => {
  await writeAndBackUp('last');
  const [oldRevision, saved] = [await revision(), readFileSync(homePath('n1', 'saved.tar'))];
  await reinstall('n1');
  writeFileSync(homePath('n1', 'saved.tar'), saved);
  await sh(`tar -xf saved.tar\n${block('On a new machine').repeat(2)}`);
  await exportBefore(Date.now());
  await sh(step(3));
  await sh(restoreOf(['n1']));
  await sh(block('On a new machine, 2'));
  await expect(sh(block('On a new machine, 2'))).rejects.toThrow('No such file');
  await expectRestored('last', oldRevision);
});

test('three members are rolled back', async () => {
  const [, ...others] = kubeadmNodes;
  for (const node of others) await joinControlPlane(node);
  await writeAndBackUp('three');
  const time = await quietTime();
  await writeAndBackUp('mistake');
  const oldRevision = await revision();
  await sh(exportAt(time));
  const fileOn = (node: string) => clusterPath(node, 'var/lib/before.db');
  for (const node of others) await run(['cp', '-p', fileOn('n1'), fileOn(node)]);
  await sh(step(3));
  await expect(sh(restoreOf(kubeadmNodes))).rejects.toThrow(/n2 and n3 still serve/);
  await Promise.all(others.map((node) => sh(step(3), node)));
  await expect(sh(restoreOf(['n1']))).rejects.toThrow('left out');
  for (const node of kubeadmNodes) await sh(restoreOf(kubeadmNodes), node);
  for (const node of kubeadmNodes) await sh(step(5), node);
  await expectRestored('three', oldRevision);
  for (const node of kubeadmNodes) {
    const server = `--server https://${addressOf(node)}:6443`;
    await eventually(`kubectl ${server} -n shop get cm settings -o yaml | grep after-three`);
    expect(movedAside(node)).toHaveLength(1);
  }
});

test('the pod moves when its node fails', async () => {
  // There is no load balancer, so n1 must stay up.
  await sh(`kubectl cordon n1; kubectl delete ${backupPods}`);
  await writeAndBackUp('moved');
  const node = await sh(`kubectl get ${backupPods} -o jsonpath={..nodeName}`);
  onTestFinished(await powerOff(node));
  await eventually(
    `kubectl wait ${backupPods} --field-selector spec.nodeName!=${node} --for condition=Ready`,
  );
  await writeAndBackUp('failed-over');
});

test('a deleted namespace still comes back after all these restores', deleteAndRestoreNamespace);

test('every block for kubeadm was followed', () => {
  expect(locations.filter((location) => !followed.has(location))).toEqual([
    'docs/restore/kubeadm-and-k3s.md: k3s and RKE2',
  ]);
});
