import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import type { ClientEndpoint } from '../../../machines/k8s-endpoints/facts.ts';
import { byEndpoints, byPodLabels } from '../../../src/adapters/discovery/kubernetes.ts';
import type { KubernetesEnvironment } from '../../../src/adapters/discovery/kubernetes-api.ts';
import { systemClock } from '../../../src/base/clock/clock.ts';
import { keepService } from '../../../src/cluster/k8s-endpoints/kubernetes-service.ts';
import { callE2d } from '../../support/call-e2d.ts';
import { ApiClient, type Manifest } from '../../support/kubernetes/api-client.ts';
import { hasKubernetes } from '../../support/kubernetes/binaries.ts';
import { ControlPlane } from '../../support/kubernetes/control-plane.ts';
import {
  everyFeature,
  hasHelm,
  renderBackupChart,
  renderChart,
} from '../../support/kubernetes/helm.ts';
import { LoopbackBlock } from '../../support/loopback.ts';
import { identityOf, waitForNewLineage } from '../../support/recovery.ts';
import { TestNode } from '../../support/test-node.ts';
import { longTimeoutFlags } from '../../support/total-loss.ts';
import { kinds } from './accident-kinds.ts';
import { undoAccidents } from './accidents.ts';
import { recoverNamespace } from './namespace-recovery.ts';
import { useObjectNames } from './object-names.ts';
import { recoverOwnerChains, storageFlags } from './owner-chains.ts';
import { undoRandomAccidents, undoSeeds } from './random-accidents.ts';
import { undoAfterReactions } from './reactions.ts';
import { shippedManifests } from './shipped-manifests.ts';

/** The tests share one control plane. Each uses its own names, and leaves etcd healthy. */
let plane: ControlPlane;

beforeAll(async () => {
  if (!hasKubernetes) return;
  plane = new ControlPlane({ apiServerFlags: storageFlags });
  await plane.start();
}, 600_000);

afterAll(() => (hasKubernetes ? plane.destroy() : undefined));

function configMap(namespace: string, name: string, value = name): Manifest {
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace, name }, data: { value } };
}

/** Lets a service account use a role. Both are in the same namespace. */
function roleBinding(namespace: string, role: string, account: string): Manifest {
  return {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'RoleBinding',
    metadata: { namespace, name: `${role}-${account}` },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: role },
    subjects: [{ kind: 'ServiceAccount', namespace, name: account }],
  };
}

/** Scales a Deployment, and waits until the controllers have created exactly that many pods. */
async function scale(namespace: string, replicas: number): Promise<readonly string[]> {
  const labels = { app: 'web' };
  await plane.api.apply({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { namespace, name: 'web' },
    spec: {
      replicas,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'web' }] } },
    },
  });
  return plane.waitUntil(`${namespace} has ${replicas} pods`, async () => {
    const pods = await podUids(namespace);
    return pods.length === replicas && pods;
  });
}

async function podUids(namespace: string): Promise<readonly string[]> {
  const pods = await plane.api.list(`/api/v1/namespaces/${namespace}/pods`);
  return pods.map(({ metadata }) => metadata.uid);
}

/** Returns a namespace's ConfigMaps from etcd, or from the API server's cache. */
function configMapsIn(namespace: string, { isCached = false } = {}) {
  const query = `fieldSelector=metadata.name!=kube-root-ca.crt${isCached ? '&resourceVersion=0' : ''}`;
  return plane.api.list(`/api/v1/namespaces/${namespace}/configmaps?${query}`);
}

async function currentLineage(): Promise<string> {
  return (await identityOf(plane.cluster.node(0))).lineage ?? '';
}

/** Waits until etcd is healthy in a new lineage, and the API server is ready again. */
async function isRestored(oldLineage: string): Promise<void> {
  const { cluster, api } = plane;
  await waitForNewLineage(cluster, oldLineage, { withinMs: 120_000 });
  await cluster.isHealthy();
  await plane.waitUntil(
    'the API server is ready',
    async () => (await api.request('GET', '/readyz')).status === 200,
  );
}

/** Waits until each machine has recorded its membership outside the data disk. */
async function hasRecordedMembers(): Promise<void> {
  for (const node of plane.cluster.nodes) {
    await node.isSettled();
    const { memberId, lineage } = await identityOf(node);
    await node.hasRecorded(
      'its member',
      ({ reach }) => reach?.memberId === memberId && reach.lineage === lineage,
    );
  }
}

describe.skipIf(!hasKubernetes)('a running control plane', () => {
  let expectNamespaceKept: () => Promise<void>;
  let expectAccidentsUndone: () => Promise<void>;

  test.skipIf(!hasHelm)(
    'has eleven accidents found with one command, and undone with one each',
    async () => {
      expectAccidentsUndone = await undoAccidents(plane);
    },
    600_000,
  );

  test('gets a deleted namespace back with one command', async () => {
    expectNamespaceKept = await recoverNamespace(plane);
  }, 400_000);

  test(
    'gets owner chains with encrypted Secrets back, or reports what the garbage collector removed',
    () => recoverOwnerChains(plane),
    400_000,
  );

  test('has its objects read and restored by the names of kubectl', () => useObjectNames(plane));

  test('has mistakes undone to which it has reacted', () => undoAfterReactions(plane));

  const seeds = undoSeeds(kinds.map((_, seed) => seed));
  test(
    'has random accidents undone',
    () => undoRandomAccidents(plane, seeds),
    600_000 + seeds.length * 10_000,
  );

  test('has kept the restored namespace meanwhile', () => expectNamespaceKept());

  test.skipIf(!hasHelm)(
    'has kept what the undos brought back',
    () => expectAccidentsUndone(),
    300_000,
  );

  test('loses no object and keeps serving when the etcd leader loses its disk', async () => {
    const { api, cluster, apiServer } = plane;
    const { pid } = apiServer;
    await plane.createNamespace('lost-disk');
    await api.apply(configMap('lost-disk', 'before'));
    const leader = await cluster.leader();
    await leader.killBoth();
    await leader.loseDisk();
    await api.apply(configMap('lost-disk', 'during'));
    const written = await configMapsIn('lost-disk');
    expect(written).toMatchObject([{ data: { value: 'before' } }, { data: { value: 'during' } }]);
    leader.start();
    await cluster.isHealthy(cluster.nodes, 90_000);
    await leader.isSettled();
    expect(await configMapsIn('lost-disk')).toEqual(written);
    const copied = await plane.waitUntil('the new member answers', () =>
      leader.gateway.list('/registry/configmaps/lost-disk/'),
    );
    expect(copied.map(({ modRevision }) => String(modRevision))).toEqual(
      expect.arrayContaining(written.map(({ metadata }) => metadata.resourceVersion)),
    );
    expect(apiServer.pid).toBe(pid);
  });

  test('gets every backed-up object back automatically after all disks are lost', async () => {
    const { api, cluster, apiServer, controllerManager } = plane;
    const pids = [apiServer.pid, controllerManager.pid];
    await plane.createNamespace('total-loss');
    const pods = await scale('total-loss', 2);
    await api.apply(configMap('total-loss', 'kept'));
    const kept = await configMapsIn('total-loss');
    expect(kept).toHaveLength(1);
    await hasRecordedMembers();
    await plane.isBackedUp();
    const lineage = await currentLineage();
    await Promise.all(cluster.nodes.map((node) => node.killBoth()));
    await Promise.all(cluster.nodes.map((node) => node.loseDisk()));
    cluster.start();
    await isRestored(lineage);
    expect(await configMapsIn('total-loss')).toEqual(kept);
    expect(await podUids('total-loss')).toEqual(pods);
    await scale('total-loss', 3);
    expect([apiServer.pid, controllerManager.pid]).toEqual(pids);
    for (const node of cluster.nodes) expect(node.log).not.toContain('contains Kubernetes Secrets');
  });
});

function restore(...args: readonly string[]) {
  const { dataDir } = plane.cluster.node(0);
  return callE2d(
    'restore',
    ...args,
    '--data-dir',
    dataDir,
    ...plane.storeFlags,
    ...longTimeoutFlags,
  );
}

/**
 * Returns a time after all writes so far. e2d refuses a time at which a write was in flight (S26),
 * and the API server renews its lease at any time, so this may need another attempt.
 */
function restorePoint(namespace: string): Promise<string> {
  return plane.waitUntil('a restore point is in the backup', async () => {
    // A change gets the time at which e2d receives it, which can be after the client's answer.
    await plane.isBackedUp();
    const time = new Date().toISOString();
    const account = { namespace, name: `after-${Date.now()}` };
    await plane.api.apply({ apiVersion: 'v1', kind: 'ServiceAccount', metadata: account });
    await plane.isBackedUp();
    const { exit, out, err } = await restore('--to-time', time, '--dry-run');
    expect(exit, err).toBe(0);
    expect(out).toContain('Kubernetes uses this etcd.');
    return time;
  });
}

describe.skipIf(!hasKubernetes)('a point-in-time restore', () => {
  const namespace = 'rolled-back';
  const path = `/api/v1/namespaces/${namespace}/configmaps`;

  test('rolls back objects, caches, watches and permissions under a running API server', async () => {
    const { api, apiServer, controllerManager } = plane;
    const { pid } = apiServer;
    await plane.createNamespace(namespace);
    const pods = await scale(namespace, 2);
    await api.apply(configMap(namespace, 'changed'));
    await api.apply(configMap(namespace, 'deleted'));
    const earlier = await configMapsIn(namespace);
    const token = await plane.tokenOf(namespace, 'default');
    const user = new ApiClient(plane.url, plane.authority.certificate, { token });
    onTestFinished(() => user.close());
    const userGets = async (status: number) => (await user.request('GET', path)).status === status;
    const time = await restorePoint(namespace);

    await api.apply(configMap(namespace, 'changed', 'later'));
    await api.delete(configMap(namespace, 'deleted'));
    await scale(namespace, 0);
    await api.apply({
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'Role',
      metadata: { namespace, name: 'reader' },
      rules: [{ apiGroups: [''], resources: ['configmaps'], verbs: ['list'] }],
    });
    await api.apply(roleBinding(namespace, 'reader', 'default'));
    await plane.waitUntil('the binding is in effect', () => userGets(200));
    const { resourceVersion } = (await api.apply(configMap(namespace, 'added'))).metadata;

    // A controller that still has "replicas: 0" in its cache would delete the restored pods.
    await controllerManager.stop();
    onTestFinished(() => plane.startControllerManager(), 300_000);
    const lineage = await currentLineage();
    const { exit, out, err } = await restore('--to-time', time, '--yes', '--lineage', lineage);
    expect(exit, `${out}${err}`).toBe(0);
    await isRestored(lineage);
    expect(await configMapsIn(namespace)).toEqual(earlier);
    await expect.poll(() => configMapsIn(namespace, { isCached: true })).toEqual(earlier);
    await plane.waitUntil('the discarded binding has no effect', () => userGets(403));
    // A client that resumes its watch must list again, or it would keep the discarded objects.
    const resume = `${path}?watch=true&timeoutSeconds=5&resourceVersion=${resourceVersion}`;
    await expect.poll(async () => (await api.send('GET', resume)).text).toContain('"code":410');
    // Each resource's cache reconnects to etcd separately, and controllers start from those caches.
    for (const workloads of [
      `/apis/apps/v1/namespaces/${namespace}/deployments`,
      `/apis/apps/v1/namespaces/${namespace}/replicasets`,
      `/api/v1/namespaces/${namespace}/pods`,
    ]) {
      const restored = await api.list(workloads);
      await expect.poll(() => api.list(`${workloads}?resourceVersion=0`)).toEqual(restored);
    }
    await plane.startControllerManager();
    expect(await podUids(namespace)).toEqual(pods);
    await scale(namespace, 3);
    expect(apiServer.pid).toBe(pid);
  });
});

describe.skipIf(!hasKubernetes)('the shipped manifests', () => {
  test('pass strict server-side validation without a warning', async () => {
    await plane.createNamespace('kube-system');
    const shipped = shippedManifests();
    expect(shipped.map(({ manifest }) => manifest.kind)).toEqual(
      expect.arrayContaining(['DaemonSet', 'Pod', 'CronJob', 'Role']),
    );
    for (const { path, yaml, manifest } of shipped) {
      if (needsOtherProduct(manifest)) continue;
      const what = `${manifest.kind} in ${path}`;
      const { status, text, warning } = await plane.api.validate(manifest, yaml);
      expect(status, `${what}: ${text}`).toBeLessThan(300);
      expect(warning, what).toBeNull();
    }
  });

  test('would not pass with a misspelled field or a wrong value', async () => {
    const { yaml = '', manifest } = shippedManifests().find(isKind('DaemonSet')) ?? {};
    if (manifest === undefined) throw new Error('There is no DaemonSet.');
    for (const [right, wrong] of [
      ['hostNetwork', 'hostNetwerk'],
      ['HostToContainer', 'HostToPod'],
    ] as const) {
      const { status, text } = await plane.api.validate(manifest, yaml.replace(right, wrong));
      expect(status).toBeGreaterThanOrEqual(400);
      expect(text).toContain(wrong);
    }
  });
});

describe.skipIf(!hasKubernetes || !hasHelm)('the Helm chart', () => {
  test('passes strict server-side validation and Pod Security "restricted"', async () => {
    // Only pods are rejected. For the pod template of a StatefulSet or a Job, there is a warning.
    const labels = { 'pod-security.kubernetes.io/warn': 'restricted' };
    const metadata = { name: 'chart', labels };
    await plane.api.apply({ apiVersion: 'v1', kind: 'Namespace', metadata });
    const warningsOf = async (values: typeof everyFeature, render = renderChart) => {
      const warnings: string[] = [];
      for (const { yaml, manifest } of render(values)) {
        if (needsOtherProduct(manifest)) continue;
        const { status, text, warning } = await plane.api.validate(manifest, yaml);
        expect(status, `${manifest.kind}: ${text}`).toBeLessThan(300);
        if (warning !== null) warnings.push(`${manifest.kind}: ${warning}`);
      }
      return warnings;
    };
    const anyEtcd = { endpoints: ['https://etcd.test'], tls: { existingSecret: 'etcd' } };
    expect(await warningsOf(anyEtcd, renderBackupChart)).toEqual([]);
    const onNode = { preset: 'rke2', heartbeat: { existingSecret: 'alarm' } };
    expect(await warningsOf(onNode, renderBackupChart)).toEqual([
      expect.stringMatching(/^Deployment: .*hostPath/),
    ]);
    expect(await warningsOf({})).toEqual([]);
    expect(await warningsOf(everyFeature)).toEqual([]);
    expect(await warningsOf({ securityContext: { allowPrivilegeEscalation: true } })).toEqual([
      expect.stringMatching(/^StatefulSet: .*restricted/),
      expect.stringMatching(/^Job: .*restricted/),
      expect.stringMatching(/^Job: .*restricted/),
    ]);
  });
});

/** cert-manager, trust-manager and the Prometheus Operator are not installed. */
function needsOtherProduct({ apiVersion }: Manifest): boolean {
  return /^((trust\.)?cert-manager\.io|monitoring\.coreos\.com)\//.test(apiVersion);
}

function isKind(kind: string) {
  return ({ manifest }: { readonly manifest: Manifest }) => manifest.kind === kind;
}

/** Returns what a pod of this service account has for reaching the API server. */
async function podEnvironment(account: string): Promise<KubernetesEnvironment> {
  const accountDir = join(plane.directory, account);
  mkdirSync(accountDir, { recursive: true });
  plane.file(`${account}/token`, await plane.tokenOf('kube-system', account));
  plane.file(`${account}/ca.crt`, plane.authority.certificate);
  plane.file(`${account}/namespace`, 'kube-system');
  const env = { KUBERNETES_SERVICE_HOST: plane.host, KUBERNETES_SERVICE_PORT: `${plane.port}` };
  return { env, accountDir };
}

const daemonSetSchema = z.object({
  spec: z.object({
    template: z.object({
      spec: z.object({
        serviceAccountName: z.string(),
        nodeSelector: z.record(z.string(), z.string()),
        containers: z.array(
          z.object({ env: z.array(z.object({ name: z.string(), value: z.string().optional() })) }),
        ),
      }),
    }),
  }),
});

/** Installs daemonset.yaml on three Nodes, and gives its pods the addresses of the members. */
async function installDaemonSet() {
  const { api, cluster } = plane;
  const shipped = shippedManifests().filter(({ path }) => path === 'docs/deploy/daemonset.yaml');
  const { spec } = daemonSetSchema.parse(shipped.find(isKind('DaemonSet'))?.manifest).spec.template;
  for (const { name } of cluster.nodes) {
    const metadata = { name: `${name}`, labels: spec.nodeSelector };
    await api.apply({ apiVersion: 'v1', kind: 'Node', metadata });
  }
  for (const { manifest } of shipped) await api.apply(manifest);
  const pods = await plane.waitUntil('the DaemonSet has its pods', async () => {
    const found = await api.list('/api/v1/namespaces/kube-system/pods');
    return found.length === cluster.nodes.length && found;
  });
  // There is no kubelet to report the addresses.
  for (const [index, pod] of pods.entries()) {
    const metadata = { namespace: 'kube-system', name: pod.metadata.name };
    const status = { phase: 'Running', podIP: cluster.node(index).host };
    await api.apply({ apiVersion: 'v1', kind: 'Pod', metadata, status }, '/status');
  }
  const discovery = spec.containers[0]?.env.find(({ name }) => name === 'E2D_PEER_DISCOVERY');
  return { account: spec.serviceAccountName, discovery: discovery?.value ?? '' };
}

describe.skipIf(!hasKubernetes)('discovery', () => {
  test("finds the members with the DaemonSet's role, and no other account may", async () => {
    const { cluster } = plane;
    const { account, discovery } = await installDaemonSet();
    const find = async (name: string) => {
      const findPods = byPodLabels(
        discovery.replace('k8s-labels:', ''),
        await podEnvironment(name),
      );
      return (await findPods(new AbortController().signal)).toSorted();
    };
    await expect.poll(() => find(account)).toEqual(cluster.nodes.map(({ host }) => host));
    await plane.createNamespace('kube-system');
    await expect.poll(() => find('default').catch(String)).toContain('HTTP 403');

    const token = await plane.tokenOf('kube-system', account);
    const kubeconfig = plane.kubeconfig(account, { token }, 'kube-system');
    const host = new LoopbackBlock().next();
    const directory = join(plane.directory, 'spare');
    mkdirSync(directory);
    const tlsFlags = cluster.tls?.flagsFor(host) ?? [];
    const spare = new TestNode({
      ...{ host, directory, name: 'spare', size: 3, bootstrapAddresses: [] },
      commandPrefix: ['env', `KUBECONFIG=${kubeconfig}`],
      flags: [...tlsFlags, ...plane.nodeFlags, '--peer-discovery', discovery],
    });
    onTestFinished(() => spare.destroy());
    spare.start();
    await expect
      .poll(async () => (await spare.report()).peers.map(({ name }) => name).toSorted())
      .toEqual(['n1', 'n2', 'n3']);
    await spare.stop();
    await cluster.isHealthy();
  });
});

/**
 * Exports these members once. Kubernetes rejects loopback endpoints, so the test's own nodes cannot
 * be exported. Nothing connects to the members.
 */
async function exportOnce(place: KubernetesEnvironment, endpoints: readonly ClientEndpoint[]) {
  const request = {
    service: { namespace: 'kube-system', name: 'etcd' },
    ...{ endpoints, lineage: 'l1', ancestors: [] },
    reason: { rule: 'S24', sentence: 'it is a test' },
  } as const;
  const synced = new AbortController();
  // The only timer on this clock is the pause after a complete pass.
  const clock = { ...systemClock, setTimeout: () => queueMicrotask(() => synced.abort()) };
  await keepService(request, { place, clock }, synced.signal).catch((error: unknown) => {
    if (!synced.signal.aborted) throw error;
  });
  return true;
}

describe.skipIf(!hasKubernetes)('endpoint export', () => {
  const slices = '/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices';
  const ownSlices = `${slices}?labelSelector=kubernetes.io/service-name=etcd`;
  const metadata = { namespace: 'kube-system', name: 'etcd' };
  const n1 = { name: 'n1', clientUrl: 'https://192.0.2.101:2379', isReady: true };
  const n2 = { name: 'n2', clientUrl: 'https://[2001:db8::2]:2379', isReady: false };

  test('creates, updates and deletes its objects with the documented role', async () => {
    const { api } = plane;
    const role = shippedManifests().find(
      ({ manifest }) => manifest.metadata.name === 'e2d-endpoints',
    );
    if (role === undefined) throw new Error('The docs have no Role e2d-endpoints.');
    await api.apply(role.manifest);
    await api.apply({ apiVersion: 'v1', kind: 'ServiceAccount', metadata });
    await api.apply(roleBinding('kube-system', 'e2d-endpoints', 'etcd'));
    const place = await podEnvironment('etcd');

    await plane.waitUntil('the endpoints are exported', () => exportOnce(place, [n1, n2]));
    expect(await api.get({ apiVersion: 'v1', kind: 'Service', metadata })).toMatchObject({
      spec: { clusterIP: 'None', ports: [{ name: 'client', port: 2379 }] },
    });
    expect(await api.list(ownSlices)).toMatchObject([
      { endpoints: [{ addresses: ['192.0.2.101'], hostname: 'n1', conditions: { ready: true } }] },
      { endpoints: [{ addresses: ['2001:db8::2'], hostname: 'n2', conditions: { ready: false } }] },
    ]);
    await expect
      .poll(() => byEndpoints('etcd', place)(new AbortController().signal))
      .toEqual(['192.0.2.101', '2001:db8::2']);

    const legacy = { apiVersion: 'v1', kind: 'Endpoints', metadata };
    await api.apply(legacy);
    await plane.waitUntil('the endpoints are exported', () =>
      exportOnce(place, [{ ...n1, isReady: false }]),
    );
    expect(await api.list(ownSlices)).toMatchObject([
      { addressType: 'IPv4', endpoints: [{ conditions: { ready: false } }] },
    ]);
    expect(await api.get(legacy)).toMatchObject({
      subsets: [{ notReadyAddresses: [{ ip: '192.0.2.101' }], ports: [{ port: 2379 }] }],
    });

    const loopback = { ...n1, clientUrl: `https://${plane.cluster.node(0).endpoint}` };
    await expect
      .poll(() => exportOnce(place, [loopback]).catch(String))
      .toMatch(/HTTP 422 for PUT \S+\/etcd-ipv4-2379: .*may not be in the loopback range/);
  });
});
