import { execFile } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { z } from 'zod';
import { callE2d } from '../../support/call-e2d.ts';
import type { KubernetesObject, Manifest } from '../../support/kubernetes/api-client.ts';
import type { ControlPlane } from '../../support/kubernetes/control-plane.ts';
import { helmBinary } from '../../support/kubernetes/helm.ts';
import { listedActions } from '../../support/undo.ts';

/** Longer than the pause that separates two actions. */
const betweenActionsMs = 4_000;
const observationMs = 60_000;
const [prod, stuck, apps, group] = ['undo-prod', 'undo-stuck', 'undo-apps', 'undo.test'];
const pruned = ['undo-a', 'undo-b', 'undo-c'];
const rbac = 'rbac.authorization.k8s.io/v1';

function object(apiVersion: string, kind: string, path: string, fields: object = {}): Manifest {
  const [name = '', namespace] = path.split('/').reverse();
  const { metadata, ...rest } = { metadata: {}, ...fields };
  return {
    apiVersion,
    kind,
    metadata: { name, ...(namespace && { namespace }), ...metadata },
    ...rest,
  };
}

const namespaceOf = (name: string) => object('v1', 'Namespace', name);
const configMap = (path: string, value = 'good', metadata = {}) =>
  object('v1', 'ConfigMap', path, { data: { value }, metadata });
const secret = (value: string) =>
  object('v1', 'Secret', `${prod}/password`, { data: { value: btoa(value) } });
const deployment = (path: string, image: string) => {
  const labels = { app: 'web' };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image }] } };
  return object('apps/v1', 'Deployment', path, {
    spec: { selector: { matchLabels: labels }, template },
  });
};
const definition = (kind: string) => {
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: 'object' } };
  const versions = [{ name: 'v1', served: true, storage: true, schema }];
  const spec = { group, scope: 'Namespaced', names: { plural, kind }, versions };
  return object('apiextensions.k8s.io/v1', 'CustomResourceDefinition', `${plural}.${group}`, {
    spec,
  });
};
const ownedBy = ({ apiVersion, kind, metadata: { name, uid } }: KubernetesObject) => ({
  metadata: { ownerReferences: [{ apiVersion, kind, name, uid }] },
});
const storage = { accessModes: ['ReadWriteOnce'], storageClassName: '' };
const claim = (name: string) =>
  object('v1', 'PersistentVolumeClaim', `${prod}/${name}`, {
    spec: { ...storage, volumeName: name, resources: { requests: { storage: '1Gi' } } },
  });
const volume = (name: string, path = '') =>
  object('v1', 'PersistentVolume', name, {
    spec: {
      ...storage,
      capacity: { storage: '1Gi' },
      hostPath: { path },
      persistentVolumeReclaimPolicy: 'Delete',
    },
  });

const [forced, inUse] = ['undo-forced', 'undo-in-use'];
const node = object('v1', 'Node', 'undo-node');
const csiNode = object('storage.k8s.io/v1', 'CSINode', 'undo-node', { spec: { drivers: [] } });
const levels = [0, 1, 2, 3].map((level) => object(`${group}/v1`, 'Level', `${prod}/l${level}`));
const gadgets = [prod, apps].map((namespace) => object(`${group}/v1`, 'Gadget', `${namespace}/g`));
const roles = [1, 2, 3, 4].map((count) => object(rbac, 'ClusterRole', `undo-${count}`));
const applied = (value: string) => [
  ...[1, 2, 3, 4].map((count) => configMap(`${prod}/c${count}`, value)),
  deployment(`${prod}/web`, value),
];
const policy = object('networking.k8s.io/v1', 'NetworkPolicy', `${prod}/deny-all`, {
  spec: { podSelector: {} },
});
const ofColleague = configMap(`${prod}/of-colleague`);
const inStuck = [
  configMap(`${stuck}/held`, 'good', { finalizers: [`${group}/cleanup`] }),
  deployment(`${stuck}/operator`, 'operator'),
];
const inPruned = pruned.map((namespace) => configMap(`${namespace}/settings`));
/** The list takes the deletion of a Job for routine, but it must come back with its release. */
const job = object('batch/v1', 'Job', `${apps}/migrate`, {
  spec: {
    template: { spec: { restartPolicy: 'Never', containers: [{ name: 'job', image: 'job' }] } },
  },
});
/** Nothing recreates these, because they have no owner. */
const oneOffs = [
  object('v1', 'Pod', `${prod}/debug`, {
    spec: { containers: [{ name: 'debug', image: 'debug' }] },
  }),
  { ...job, metadata: { name: 'once', namespace: prod } },
];
const rotated = (value: string) =>
  object('v1', 'Secret', `${apps}/rotated`, { data: { value: btoa(value) } });
const ofChart = [configMap(`${apps}/mongo`), object(rbac, 'ClusterRole', 'undo-mongo'), job];
/** Everything that the accidents damage, and that must be the same afterwards. */
const watched = [
  [...pruned, stuck].map(namespaceOf),
  [forced, inUse].flatMap((name) => [volume(name), claim(name)]),
  [node, csiNode, definition('Gadget'), secret('good')],
  ...[levels, gadgets, roles, applied('good'), inStuck, inPruned, ofChart, oneOffs],
].flat();

/**
 * Causes ordinary accidents, finds them with one command, and undoes each with one more. The returned
 * function checks the result a minute later, so do other work first.
 */
export async function undoAccidents(plane: ControlPlane): Promise<() => Promise<void>> {
  const { api, storeFlags, etcdFlags } = plane;
  const flags = [...storeFlags, ...etcdFlags];
  const since = await setUp(plane);
  const before = await stateOf(plane);
  await causeAccidents(plane);
  await plane.isBackedUp();
  const bystanders = () =>
    Promise.all([ofColleague, policy, rotated(''), namespaceOf(prod)].map((one) => api.get(one)));
  const untouched = await bystanders();
  await refusesDangerousRestores(flags);

  const actions = await listedActions('--since', since, ...storeFlags);
  const touching = (key: string) => {
    const action = actions.find(({ deleted, changed }) =>
      [...deleted, ...changed].includes(`/registry/${key}`),
    );
    if (action === undefined) throw new Error(`No action has ${key}: ${JSON.stringify(actions)}`);
    return action;
  };
  // Eleven accidents, of which two have two parts, the colleague's change, the rotation and the forced
  // deletion. A stall can split one.
  expect(actions.length, actions.map(({ summary }) => summary).join('\n')).toBeLessThanOrEqual(17);
  expect(touching('clusterroles/undo-mongo').likelyWriter).toBe('helm');
  expect(touching(`secrets/${apps}/rotated`)).toMatchObject({
    likelyWriter: null,
    changed: { length: 1 },
  });
  expect(touching(`configmaps/${prod}/c1`).summary).toMatch(
    /^changed 5 objects .*created networkpolicies\/deny-all in undo-prod$/,
  );

  const undo = async (key: string, ...more: readonly string[]) => {
    const { exit, out, err } = await callE2d('undo', touching(key).id, '--yes', ...more, ...flags);
    expect(exit, `${key}: ${out}${err}`).toBe(0);
    return err;
  };
  // e2d waits a fixed time for the namespace controller's last pass. A restart of the controller
  // and nine other undos would slow that pass down.
  const ofStuck = await undo(`namespaces/${stuck}`);

  const ofChain = touching(`${group}/levels/${prod}/l0`);
  const preview = await callE2d('undo', ofChain.id, '--dry-run', ...flags);
  expect(preview.out).toMatch(/restart kube-controller-manager before .*crictl stop/);
  await plane.controllerManager.stop();
  await plane.startControllerManager();

  const [ofApply, ofPrune, ofOneOffs, ofClaim] = await Promise.all([
    undo(`configmaps/${prod}/c1`, '--delete-created', '--diff'),
    undo('namespaces/undo-a', touching('clusterroles/undo-1').id),
    undo(`pods/${prod}/debug`, touching(`jobs/${prod}/once`).id),
    undo(`persistentvolumeclaims/${prod}/${inUse}`),
    undo(`persistentvolumeclaims/${prod}/${forced}`),
    undo(`${group}/levels/${prod}/l0`),
    undo(`apiextensions.k8s.io/customresourcedefinitions/gadgets.${group}`),
    undo('minions/undo-node'),
    undo('clusterroles/undo-mongo'),
    undo(`secrets/${prod}/password`),
  ]);
  const observed = sleep(observationMs);
  expect(ofApply).toMatch(/delete them with kubectl.*\n.*\/deny-all\n/);
  expect(ofApply).toMatch(/- +value: wrong\n +\+ +value: good\n/);
  // Three namespaces with three objects each, and the four roles.
  expect(ofPrune.match(/^ {2}\/registry\//gm), ofPrune).toHaveLength(16);
  expect(ofApply).toContain('To take back this undo: e2d undo');
  expect(ofPrune).not.toContain('To take back this undo');
  expect(ofOneOffs).toContain('it will run again');
  expect(ofStuck).toMatch(/cancels its deletion.*undo\.test\/cleanup/);
  expect(ofClaim).toContain('Finalizers may already have destroyed');
  return async () => {
    await observed;
    expect(await stateOf(plane)).toEqual(before);
    expect(await bystanders()).toEqual(untouched);
    await areBound(plane);
    for (const name of [forced, inUse]) expect(existsSync(join(plane.directory, name))).toBe(true);
    expect(await helm(plane, 'status', 'mongo')).toContain('STATUS: deployed');
    expect(await helm(plane, 'upgrade', 'mongo', 'chart')).toContain('REVISION: 2');
  };
}

/** Returns a revision after the last write of the setup. */
async function setUp(plane: ControlPlane): Promise<string> {
  const { api } = plane;
  await Promise.all([prod, stuck, apps, ...pruned].map((name) => plane.createNamespace(name)));
  const volumes = [forced, inUse].flatMap((name) => {
    // The controller manager really deletes such a directory when it reclaims the volume.
    mkdirSync(join(plane.directory, name));
    return [volume(name, join(plane.directory, name)), claim(name)];
  });
  const pod = object('v1', 'Pod', `${prod}/user`, {
    spec: {
      nodeName: 'elsewhere',
      containers: [{ name: 'user', image: 'user' }],
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: inUse } }],
    },
  });
  const definitions = ['Level', 'Gadget'].map(definition);
  const sameKey = object('v1', 'Secret', `${prod}/same-key`);
  for (const one of [
    definitions,
    volumes,
    roles,
    applied('good'),
    inStuck,
    inPruned,
    gadgets,
    pod,
    ofColleague,
    sameKey,
    oneOffs,
    rotated('leaked'),
  ].flat())
    await api.apply(one);
  for (const chain of [levels, [node, csiNode]]) {
    let owner: KubernetesObject | undefined;
    for (const one of chain)
      owner = await api.apply({
        ...one,
        metadata: { ...one.metadata, ...(owner && ownedBy(owner).metadata) },
      });
  }
  mkdirSync(join(plane.directory, 'chart/templates'), { recursive: true });
  plane.file('chart/Chart.yaml', 'apiVersion: v2\nname: mongo\nversion: 1.0.0\n');
  for (const one of ofChart) plane.file(`chart/templates/${one.kind}.yaml`, JSON.stringify(one));
  await helm(plane, 'install', 'mongo', 'chart');
  // The undo must work without reading Helm's release record.
  const { gateway } = await plane.cluster.leader();
  expect(await gateway.list(`/registry/secrets/${apps}/sh.helm.release.`)).toMatchObject([
    { value: expect.stringMatching(/^k8s:enc:aescbc:/) },
  ]);
  await areBound(plane);
  await api.apply(secret('leaked'));
  await api.delete(secret('leaked'));
  const { resourceVersion } = (await api.apply(secret('good'))).metadata;
  await sleep(betweenActionsMs);
  return resourceVersion;
}

async function causeAccidents(plane: ControlPlane): Promise<void> {
  const { api } = plane;
  const patch = async (target: Manifest, body: object) => {
    const path = `${await api.pathOf(target)}?fieldManager=colleague`;
    const { status, text } = await api.send('PATCH', path, {
      body,
      contentType: 'application/merge-patch+json',
    });
    expect(status, text).toBe(200);
  };
  const areGone = (targets: readonly Manifest[]) =>
    plane.waitUntil('the objects are gone', async () =>
      (await Promise.all(targets.map((one) => api.get(one)))).every((one) => one === null),
    );
  const remove = async (targets: readonly Manifest[], dependents: readonly Manifest[] = []) => {
    await Promise.all(targets.map((one) => api.delete(one)));
    await areGone(dependents);
    await sleep(betweenActionsMs);
  };
  await Promise.all([
    ...[...applied('wrong'), policy, rotated('new')].map((one) => api.apply(one)),
    remove([...pruned.map(namespaceOf), ...roles]),
  ]);
  await api.apply(secret('typo'));
  await remove([namespaceOf(stuck)]);
  await patch(ofColleague, { data: { value: 'newer' } });
  await remove([claim(inUse), ...oneOffs]);
  await api.delete(volume(forced));
  await patch(volume(forced), { metadata: { finalizers: null } });
  await remove([], [volume(forced)]);
  await remove([claim(forced)], [claim(forced)]);
  await remove(levels.slice(0, 1), levels);
  await remove([definition('Gadget')], [definition('Gadget')]);
  await remove([node], [csiNode]);
  await helm(plane, 'uninstall', 'mongo');
  await areGone([...pruned.map(namespaceOf), deployment(`${stuck}/operator`, ''), ...ofChart]);
}

async function refusesDangerousRestores(flags: readonly string[]): Promise<void> {
  const restore = (...args: readonly string[]) =>
    callE2d('snapshot', 'restore-keys', ...args, ...flags);
  for (const [args, text] of [
    [[`/registry/persistentvolumes/${forced}`], 'Kubernetes would destroy its data'],
    [[`/registry/persistentvolumeclaims/${prod}/${inUse}`], 'To cancel the deletion now'],
    [[`/registry/secrets/${prod}/password`, '--overwrite'], 'Cannot tell which value you want'],
  ] as const) {
    expect(await restore(...args, '--yes')).toMatchObject({
      exit: 1,
      err: expect.stringContaining(text),
    });
  }
  const { err } = await restore('/registry/minions/undo-node', '--dry-run');
  expect(err).toContain('are not restored: /registry/csinodes/undo-node.');
}

async function helm(plane: ControlPlane, ...args: readonly string[]): Promise<string> {
  const { directory } = plane;
  const env = { HOME: directory, KUBECONFIG: join(directory, 'admin.kubeconfig') };
  const options = { cwd: directory, env, timeout: 120_000 };
  return (await promisify(execFile)(helmBinary, [...args, '--namespace', apps], options)).stdout;
}

function areBound(plane: ControlPlane) {
  const bound = z.object({ status: z.object({ phase: z.literal('Bound') }) });
  const targets = [forced, inUse].flatMap((name) => [volume(name), claim(name)]);
  return plane.waitUntil('the volumes are bound', async () =>
    (await Promise.all(targets.map((one) => plane.api.get(one)))).every(
      (one) => bound.safeParse(one).success,
    ),
  );
}

/** Returns the objects without the fields that controllers rewrite. */
function stateOf({ api }: ControlPlane) {
  return Promise.all(
    watched.map(async (target) => {
      const found = await api.get(target);
      if (found === null) throw new Error(`${target.kind} ${target.metadata.name} is missing.`);
      const { metadata, status: _, ...fields } = found;
      const { name, uid, deletionTimestamp, finalizers, ownerReferences } = metadata;
      return { name, uid, deletionTimestamp, finalizers, ownerReferences, ...fields };
    }),
  );
}
