/** The accidents that need a kubelet: volumes with data, and a backup pod that is unreachable. */
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import { z } from 'zod';
import { buildImage } from '../../support/pods/images.ts';
import { confirming, eventually, inPod, sh } from './shell.ts';

/** Longer than the pause that separates two actions. */
const betweenActionsMs = 5_000;
const observationMs = 60_000;
const kubectl = 'kubectl -n data';
/** Each name stands for a claim, and for the Deployment that uses it. */
const names = ['forced', 'in-use'] as const;
const admins = 'kubeadm:cluster-admins';

const objectsSchema = z.object({
  items: z.array(z.looseObject({ kind: z.string(), metadata: z.looseObject({ uid: z.string() }) })),
});

/** `onNode` is the guide's block for a backup pod that is unreachable. */
export async function undoAccidents(onNode: string): Promise<void> {
  await createVolumes();
  const before = await clusterState();
  await undoLockout(onNode.trim());
  await undoVolumeDeletions();
  await pause(observationMs);
  expect(await clusterState()).toEqual(before);
  expect(await sh(`${kubectl} get pv,pvc -o jsonpath={..phase}`)).toBe('Bound Bound Bound Bound');

  // Kubernetes would finish the deletion of a claim as soon as its pod is gone.
  await sh(`${kubectl} delete pods --all`);
  for (const name of names)
    expect(await eventually(`${kubectl} exec deploy/${name} -- cat /volume/file`)).toBe(name);

  // The checks above mean something only if this cluster destroys the data of a released volume.
  const directories = await sh('kubectl get pv -o jsonpath={..hostPath.path}');
  await sh(`ls ${directories}; kubectl delete namespace data`);
  await eventually(`for path in ${directories}; do [ ! -e $path ]; done`);
}

async function undoLockout(onNode: string): Promise<void> {
  await pause(betweenActionsMs);
  await sh(`kubectl delete --wait=false node/n1 clusterrolebinding/${admins}`);
  await eventually(`${inPod} true 2>&1 | grep Forbidden`);
  const id = await findAction(onNode, 'deleted.*nodes/n1');
  const lastLine = onNode.split('\n').at(-1);
  await sh(`${onNode}\n${confirming(`${lastLine} ${id}`, 'undo')}`);
  await eventually(`${inPod} e2d status --check`);
}

async function undoVolumeDeletions(): Promise<void> {
  const volume = await sh(`${kubectl} get pvc/forced -o jsonpath=pv/{.spec.volumeName}`);
  for (const accident of [
    `kubectl delete --wait=false ${volume}
      kubectl patch ${volume} -p '{"metadata":{"finalizers":null}}'`,
    `${kubectl} delete deploy/forced pvc/forced`,
    `${kubectl} delete --wait=false pvc/in-use`,
  ]) {
    await sh(accident);
    await pause(betweenActionsMs);
  }
  const inTerminal = inPod.replace('exec', 'exec -it');
  const undo = async (action: string) =>
    sh(
      confirming(`${inTerminal} e2d undo ${await findAction(`${inPod} e2d undo`, action)}`, 'undo'),
    );
  expect(await undo('deleted persistentvolumeclaims/in-use')).toContain('cancels its deletion');
  expect(await undo('deleted.*deployments/forced')).toContain('/registry/persistentvolumes/');
}

/** Returns the ID of the newest action that matches. The backup lags by a few seconds. */
async function findAction(list: string, pattern: string): Promise<string> {
  const [id = ''] = (await eventually(`{ ${list} --all\n} | tac | grep '${pattern}'`)).split(' ');
  return id;
}

async function createVolumes(): Promise<void> {
  const image = await buildImage();
  const storageClass = {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'host' },
    provisioner: 'kubernetes.io/host-path',
    reclaimPolicy: 'Delete',
  };
  const items = [storageClass, ...names.flatMap((name) => [claim(name), deployment(name, image)])];
  await sh(`kubectl create namespace data
    echo '${JSON.stringify({ apiVersion: 'v1', kind: 'List', items })}' | ${kubectl} create -f -`);
  for (const name of names)
    await eventually(`${kubectl} exec deploy/${name} -- sh -c 'echo ${name} > /volume/file'`);
}

function claim(name: string) {
  const resources = { requests: { storage: '1Mi' } };
  const spec = { storageClassName: 'host', accessModes: ['ReadWriteOnce'], resources };
  return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name }, spec };
}

function deployment(name: string, image: string) {
  const volumeMounts = [{ name, mountPath: '/volume' }];
  const pod = {
    containers: [{ name, image, command: ['sleep', 'infinity'], volumeMounts }],
    volumes: [{ name, persistentVolumeClaim: { claimName: name } }],
    securityContext: { runAsUser: 0 },
    terminationGracePeriodSeconds: 1,
    tolerations: [{ operator: 'Exists' }],
  };
  const labels = { app: name };
  const spec = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } };
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name }, spec };
}

/** Returns all lasting objects by UID, without the fields that controllers rewrite. */
async function clusterState() {
  const json = await sh(`types=$(kubectl api-resources --verbs list,watch -o name |
      grep -vE '^(events|leases|pods|endpoints|endpointslices|certificatesigningrequests)\\b')
    kubectl get -A -o json $(echo $types | tr ' ' ,)`);
  return Object.fromEntries(
    objectsSchema.parse(JSON.parse(json)).items.map(({ status: _, metadata, ...fields }) => {
      return [metadata.uid, { ...fields, ...metadata, resourceVersion: undefined }];
    }),
  );
}
