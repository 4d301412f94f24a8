/** Switches nodes off, so it needs a cluster that no other run shares. */
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ChartRelease, imageValues } from '../support/pods/chart-release.ts';
import { CheckedWriter } from '../support/pods/checked-writer.ts';
import { powerOff } from '../support/pods/nodes.ts';
import { ReaderShell } from '../support/pods/reader-shell.ts';
import { SizedVolume } from '../support/pods/sized-volume.ts';

/** The volume of e2d-1 can move between two nodes. */
const nodesOfVolumes = [['n1'], ['n2', 'n4'], ['n3']];
let release: ChartRelease;
let volumes: SizedVolume[] = [];
let shell: ReaderShell;
let writer: CheckedWriter;

const follow = (section: string, replacements: Record<string, string>) =>
  shell.follow(`docs/helm/${section}`, replacements);
const podNamed = async (name: string) => (await release.pods()).find((pod) => pod.name === name);
const memberIdOf = async (pod: string) => (await release.status(pod)).etcd.memberId;

function statusSays(pattern: RegExp, pod = 'e2d-0'): Promise<string> {
  return release.namespace.waitUntil(`status says ${pattern}`, async () => {
    const { stdout, stderr } = await release.namespace.tryExec(pod, 'e2d', 'status');
    if (!pattern.test(stdout)) throw new Error(stdout + stderr);
    return stdout;
  });
}

/** Switches off a pod's node until the test ends, and returns its name. */
async function killNodeOf(pod: string): Promise<string> {
  const node = (await podNamed(pod))?.node ?? '';
  const powerOn = await powerOff(node);
  const { namespace } = release;
  onTestFinished(async () => {
    await powerOn();
    await namespace.tryKubectl('taint', 'node', node, 'node.kubernetes.io/out-of-service-');
    await namespace.kubectl('uncordon', node);
    await namespace.kubectl('wait', '--for=condition=Ready', `node/${node}`, '--timeout=3m');
  });
  return node;
}

beforeAll(async () => {
  release = await ChartRelease.create();
  shell = new ReaderShell(release.namespace, {});
  volumes = nodesOfVolumes.map(
    (nodes, ordinal) => new SizedVolume(release.namespace, `data-e2d-${ordinal}`, nodes),
  );
  for (const volume of volumes) await volume.create('512Mi');
  await release.apply({ ...(await imageValues()), persistence: { size: '512Mi' } });
  await release.isHealthy();
  writer = new CheckedWriter([`${release.host}:2379`]);
  await writer.hasWritten(10);
});

afterEach(async () => {
  await release.isHealthy();
  await writer.hasWritten(5);
  await writer.assertNothingLost();
});

afterAll(async () => {
  await writer?.stop();
  await release.namespace.delete();
  for (const volume of volumes) await volume.delete();
});

test('full volumes are enlarged, and later upgrades work', async () => {
  const { namespace } = release;
  const before = await release.pods();
  for (const volume of volumes) await volume.fill();
  const grow = 'for n in 1 2 3; do head -c 1M /dev/urandom | etcdctl put /large/$n || break; done';
  await namespace.tryExec('e2d-0', 'bash', '-c', grow);
  // Once two members have crashed, the third commits nothing more, and may keep running.
  const name = await namespace.waitUntil('status shows an etcd as down', async () => {
    for (const pod of before) {
      const { stdout } = await namespace.tryExec(pod.name, 'e2d', 'status');
      if (stdout.includes('Local etcd: down')) return pod.name;
    }
  });
  const advice = `no space left on device.*enlarge the claim data-${name} \\(docs/helm/full-`;
  await statusSays(new RegExp(advice, 's'), name);

  await follow('full-volume.md: Enlarge the claims', { SIZE: '1Gi' });
  for (const volume of volumes) await volume.expand();
  await release.isHealthy();
  await follow('full-volume.md: Update the release', { SIZE: '1Gi' });
  await release.apply({ persistence: { size: '1Gi' }, minReadySeconds: 1 });
  expect((await release.pods()).map(({ uid }) => uid)).toEqual(before.map(({ uid }) => uid));
});

test('after a drain, the pod returns as the same member', async () => {
  const id = await memberIdOf('e2d-2');
  onTestFinished(async () => void (await release.namespace.kubectl('uncordon', 'n3')));
  await follow('dead-node.md: Drain a healthy node', { NODE: 'n3' });
  await release.namespace.kubectl('uncordon', 'n3');
  await release.isHealthy();
  expect(await memberIdOf('e2d-2')).toBe(id);
});

test('after a node dies, a volume that can move keeps its member', async () => {
  const id = await memberIdOf('e2d-1');
  const NODE = await killNodeOf('e2d-1');
  const advice = await statusSays(/docs\/helm\/dead-node\.md/);
  expect(advice).not.toMatch(/new node|machine/);
  const deletion = await release.namespace.tryKubectl('delete', 'pod', 'e2d-1', '--timeout=5s');
  expect(deletion.stderr).toContain('timed out');

  await volumes[1]?.moveFrom(NODE);
  await follow('dead-node.md: If the volume can move', { NODE, POD: 'e2d-1' });
  await release.isHealthy();
  expect((await podNamed('e2d-1'))?.node).not.toBe(NODE);
  expect(await memberIdOf('e2d-1')).toBe(id);
  await follow('dead-node.md: If the node returns', { NODE });
});

test('after a node dies with its volume, an empty volume replaces the member', async () => {
  const id = await memberIdOf('e2d-2');
  const NODE = await killNodeOf('e2d-2');
  await follow('dead-node.md: If the volume is lost', { NODE, POD: 'e2d-2' });
  await release.isHealthy();
  expect((await podNamed('e2d-2'))?.node).not.toBe(NODE);
  expect(await memberIdOf('e2d-2')).not.toBe(id);
});
