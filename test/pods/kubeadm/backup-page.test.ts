/** Follows `kubeadm-and-k3s.md`, its runbook and `undo.md` on a kubeadm cluster, in one story. */
import { X509Certificate } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { projectDirectory } from '../../architecture/project-files.ts';
import type { CheckedWriter } from '../../support/pods/checked-writer.ts';
import { buildImage } from '../../support/pods/images.ts';
import { homePath, joinControlPlane, prepareInit, reinstall } from '../../support/pods/kubeadm.ts';
import { addressOf, backupStore, clusterPath, kubeadmNodes } from '../../support/pods/layout.ts';
import { powerOff } from '../../support/pods/nodes.ts';
import { docsShellBlocks, printed } from '../../support/printed-blocks.ts';
import { previewedRevisions, type Restore, restore, startWriter } from './restore-steps.ts';
import { confirming, eventually, inPod, sh } from './shell.ts';
import { undoAccidents, undoCronJobEdit, undoScaleDown } from './undo-accidents.ts';

const unreachable = "If the backup's pod is unreachable";
const locations = [...docsShellBlocks().keys()].filter(
  (at) => /\/(kubeadm-and-k3s|etcd-lost-its-data)\.md/.test(at) || at.endsWith(unreachable),
);
const prefix = `kubeadm-${Date.now()}`;
const followed = new Set<string>();
const backupPods = '-n kube-system pods -l app.kubernetes.io/name=e2d-backup';

const etcdContainers = 'labels."io.kubernetes.container.name"==etcd';
const killEtcd = `for id in $(ctr -n k8s.io containers list -q '${etcdContainers}'); do
    ctr -n k8s.io tasks kill -s 9 $id || :
  done`;

/** Returns a block of these pages, with the bucket filled in. */
function block(heading: string): string {
  const location = locations.find((at) => at.endsWith(`: ${heading}`)) ?? heading;
  followed.add(location);
  return printed(location).replace('BUCKET', `${backupStore.bucket}/${prefix}`);
}

const settings = () => block('Restore');

const setting = (field: string) =>
  eventually(`kubectl -n shop get configmap settings -o jsonpath={.${field}}`);
const revision = async () => Number(await setting('metadata.resourceVersion'));
const getKey = 'e2d snapshot get-key /registry/configmaps/shop/settings --yaml';
const backedUpAt = (point: string | number) => eventually(`${inPod} ${getKey} --at ${point}`);
const movedAside = (node: string) =>
  readdirSync(clusterPath(node, 'var/lib/etcd')).filter((name) => name.includes('before-restore'));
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

/** Starts a client, and returns it with a revision of its writes that is backed up. */
async function writeBeforeLoss(nodes: readonly string[]) {
  const writer = await startWriter(nodes);
  const backedUp = writer.lastRevision;
  await writeAndBackUp(`before-${backedUp}`);
  return { writer, backedUp, value: `before-${backedUp}` };
}

interface Expected {
  readonly writer: CheckedWriter;
  readonly value: string;
  /** The restored revision must be at least this one. */
  readonly backedUp: number;
  readonly nodes?: readonly string[];
}

/** Checks the data, Kubernetes and the backup. Returns the number of discarded writes. */
async function expectRestored(output: string, expected: Expected): Promise<number> {
  const { writer, value, backedUp, nodes = ['n1'] } = expected;
  const revisions = previewedRevisions(output);
  expect(revisions.restored).toBeGreaterThanOrEqual(backedUp);
  await writer.hasWritten(10, 300_000);
  const discarded = await writer.assertRestored(revisions);
  expect(await setting('data.value')).toBe(value);
  // If the pod's node is lost, writes fall into a gap until Kubernetes has replaced the pod.
  await eventually(`${inPod} e2d status --check`);
  await writeAndBackUp(`after-${value}`);
  await eventually(`${inPod} e2d snapshot verify --max-age 1m`);
  expect(await revision()).toBeGreaterThan(revisions.restored + 900_000_000);
  for (const node of nodes) {
    const server = `--server https://${addressOf(node)}:6443`;
    await eventually(`kubectl ${server} -n shop get cm settings -o yaml | grep after-${value}`);
  }
  // A new pod needs the controllers, the scheduler and a kubelet.
  await sh('kubectl -n shop rollout restart deploy/web');
  await eventually('kubectl -n shop rollout status deploy/web --timeout 30s');
  await eventually('kubectl wait nodes --all --for condition=Ready');
  await writer.assertNothingLost();
  return discarded;
}

/** Rolls back a mistake while a client writes, and returns a time at which the mistake was live. */
async function rollBack(where: Pick<Restore, 'nodes' | 'killedOn'>): Promise<string> {
  const { nodes = ['n1'] } = where;
  const before = await writeBeforeLoss(nodes);
  const time = await quietTime();
  await writeAndBackUp('mistake');
  const [mistakeTime, kept] = [await quietTime(), nodes.map((node) => movedAside(node).length)];
  const [list = '', command = ''] = block('Restore, 3')
    .replace(/\S+:00Z/, time)
    .split('\n');
  await sh(settings() + list);
  const output = await restore({ ...where, settings: settings(), command });
  expect(await expectRestored(output, { ...before, nodes })).toBeGreaterThan(0);
  expect(nodes.map((node) => movedAside(node).length - 1)).toEqual(kept);
  return mistakeTime;
}

/** Wipes the disks, lets the kubelets start empty members, and restores. */
async function loseDisks(where: Pick<Restore, 'nodes' | 'killedOn'>): Promise<void> {
  const { nodes = ['n1'] } = where;
  const before = await writeBeforeLoss(nodes);
  const wipe = 'find /var/lib/etcd -mindepth 1 -delete';
  for (const lines of [wipe, killEtcd]) await Promise.all(nodes.map((node) => sh(lines, node)));
  await expect.poll(() => before.writer.lastRevision).toBeLessThan(before.backedUp);
  const verify = `${settings()}e2d snapshot verify --max-age 1h`;
  await expect.poll(() => sh(verify).catch(String)).toContain('lost its data');
  const latest = block('Restore, 2').trim();
  const refusal = await sh(settings() + latest).catch(String);
  const [, offered] = /Run one of:\s+(e2d restore .*)/.exec(refusal) ?? [];
  const [, advised] = /"(e2d restore .*?)"/.exec(await sh(verify).catch(String)) ?? [];
  if (offered === undefined || advised === undefined) expect.unreachable(refusal);
  // The runbook offers both ways.
  const command = nodes.length === 1 ? offered : advised;
  const output = await restore({ ...where, settings: settings(), command });
  expect(await expectRestored(output, { ...before, nodes })).toBeGreaterThan(0);
}

/** Replaces these machines with one new n1, which has only the saved files. */
async function moveToNewMachine(nodes: readonly string[]): Promise<string> {
  const before = await writeBeforeLoss(nodes);
  const saved = readFileSync(homePath('n1', 'saved.tar'));
  await Promise.all(nodes.map(reinstall));
  writeFileSync(homePath('n1', 'saved.tar'), saved);
  const lines = block('On a new machine').replace('cp1=', 'n1=').trim().split('\n');
  const command = lines.pop() ?? '';
  await sh(`tar -xf saved.tar\n${[...lines, ...lines].join('\n')}`);
  const output = await restore({ settings: settings(), command });
  await sh(block('On a new machine, 2'));
  for (const node of nodes.slice(1)) await eventually(`kubectl delete node ${node}`);
  await expectRestored(output, before);
  return output;
}

async function deleteAndRestoreNamespace(): Promise<void> {
  const objects =
    'kubectl -n shop get cm/settings secret/login deploy/web -o jsonpath={..uid}{..data}';
  const before = await sh(objects);
  await sh('kubectl delete namespace shop');
  await eventually(`${block('Undo a mistake').trim()} | grep shop`);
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

test('e2d undo gives a scaled-down StatefulSet its old volumes back', undoScaleDown);

test('e2d undo does not make a CronJob run twice', undoCronJobEdit);

test('the backup continues with the certificate from kubeadm certs renew', async () => {
  const serial = async () =>
    new X509Certificate(await eventually(`${inPod} cat /secrets/tls/tls.crt`)).serialNumber;
  const [oldSerial, oldState] = [await serial(), await podState()];
  await sh('kubeadm certs renew all');
  expect(await serial()).not.toBe(oldSerial);
  // kubeadm asks for a restart of the control plane, so e2d must connect again.
  await sh(killEtcd);
  await writeAndBackUp('renewed');
  expect(await podState()).toBe(oldState);
});

test('a rollback continues after a kill at each step', async () => {
  const oldState = await podState();
  const mistakeTime = await rollBack({ killedOn: ['n1'] });
  expect(await podState()).toBe(oldState);
  expect(await backedUpAt(mistakeTime)).toContain('mistake');
});

test('calling the rollback off brings the old data back', async () => {
  await sh(confirming('e2d restore --unmanaged --call-off'));
  expect(await setting('data.value')).toBe('mistake');
  await writeAndBackUp('called-off');
});

test('a lost disk is restored, although the pod has backed up the empty etcd', () =>
  loseDisks({ killedOn: ['n1'] }));

test('a new machine needs only the bucket and the saved files', async () => {
  await moveToNewMachine(['n1']);
});

test('three members are rolled back, with a kill at each step on each', async () => {
  for (const node of kubeadmNodes.slice(1)) {
    await joinControlPlane(node);
    for (const file of ['backup.key', 'bucket.env'])
      cpSync(homePath('n1', file), homePath(node, file));
  }
  await rollBack({ nodes: kubeadmNodes, killedOn: kubeadmNodes });
});

test('three lost disks are restored, although an empty member runs', () =>
  loseDisks({ nodes: kubeadmNodes }));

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
  await sh('kubectl uncordon n1');
});

test('one new machine replaces three, once the operator gives up the others', async () => {
  await eventually('kubectl wait nodes --all --for condition=Ready');
  expect(await moveToNewMachine(kubeadmNodes)).toContain('n2 and n3 may still have the old data');
});

test('a deleted namespace still comes back after all these restores', deleteAndRestoreNamespace);

test('every block for kubeadm was followed', () => {
  expect(locations.filter((location) => !followed.has(location))).toEqual([
    'docs/runbooks/etcd-lost-its-data.md: k3s and RKE2',
  ]);
});
