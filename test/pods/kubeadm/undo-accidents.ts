/** The accidents that need a kubelet: volumes with data, a job that runs, and a backup pod that is unreachable. */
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
  await eventually('[ -z "$(kubectl get pv -o name)" ]');
}

/** The StatefulSet deletes its claims when it scales down, and their volumes are retained. */
export async function undoScaleDown(): Promise<void> {
  const inDb = 'kubectl -n db';
  const pods = ['db-0', 'db-1'];
  const spec = {
    ...workload('db', await buildImage()),
    replicas: pods.length,
    persistentVolumeClaimRetentionPolicy: { whenScaled: 'Delete' },
    volumeClaimTemplates: [claim('db', 'kept')],
  };
  const set = { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: 'db' }, spec };
  await create('db', [storageClass('kept', 'Retain'), set]);
  for (const pod of pods)
    await eventually(`${inDb} exec ${pod} -- sh -c 'echo ${pod} > /volume/file'`);
  const claims = () => sh(`${inDb} get pvc -o jsonpath='{..metadata.uid} {..volumeName}'`);
  const before = await claims();

  await pause(betweenActionsMs);
  await sh(`${inDb} scale statefulset/db --replicas 0`);
  await eventually(`[ -z "$(${inDb} get pods,pvc -o name)" ]`);
  expect(await sh('kubectl get pv -o jsonpath={..phase}')).toBe('Released Released');
  await undoInPod('changed statefulsets/db.*replicas 2');
  for (const pod of pods)
    expect(await eventually(`${inDb} exec ${pod} -- cat /volume/file`)).toBe(pod);
  expect(await claims()).toBe(before);
  expect(await sh('kubectl get pv -o jsonpath={..phase}')).toBe('Bound Bound');
  await sh('kubectl delete namespace db; kubectl delete pv --all');
}

/** With its old status, the CronJob would take today's run for missed, and start it again. */
export async function undoCronJobEdit(): Promise<void> {
  const inBatch = 'kubectl -n batch';
  const due = new Date(Date.now() + 90_000);
  const pod = {
    containers: [{ name: 'report', image: await buildImage(), command: ['true'] }],
    restartPolicy: 'Never',
    tolerations: [{ operator: 'Exists' }],
  };
  const spec = {
    schedule: `${due.getUTCMinutes()} ${due.getUTCHours()} * * *`,
    timeZone: 'UTC',
    jobTemplate: { spec: { ttlSecondsAfterFinished: 5, template: { spec: pod } } },
  };
  const metadata = { name: 'report' };
  await create('batch', [{ apiVersion: 'batch/v1', kind: 'CronJob', metadata, spec }]);
  await pause(betweenActionsMs);
  await sh(`${inBatch} set env cronjob/report MODE=wrong`);
  const field = (path: string) => `${inBatch} get cronjob/report -o jsonpath={${path}}`;
  const succeeded = await eventually(`${field('.status.lastSuccessfulTime')} | grep .`);
  await eventually(`[ -z "$(${inBatch} get jobs -o name)" ]`);

  await undoInPod('changed cronjobs/report');
  await pause(observationMs / 2);
  expect(await sh(field('..env'))).toBe('');
  expect(await sh(field('.status.lastSuccessfulTime'))).toBe(succeeded);
  const started = '--field-selector involvedObject.kind=CronJob,reason=SuccessfulCreate';
  expect(await sh(`${inBatch} get events ${started} -o jsonpath={..count}`)).toBe('1');
  await sh('kubectl delete namespace batch');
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
  expect(await undoInPod('deleted persistentvolumeclaims/in-use')).toContain(
    'cancels its deletion',
  );
  expect(await undoInPod('deleted.*deployments/forced')).toContain('/registry/persistentvolumes/');
}

async function undoInPod(pattern: string): Promise<string> {
  const id = await findAction(`${inPod} e2d undo`, pattern);
  return sh(confirming(`${inPod.replace('exec', 'exec -it')} e2d undo ${id}`, 'undo'));
}

/** Returns the ID of the newest action that matches. The backup lags by a few seconds. */
async function findAction(list: string, pattern: string): Promise<string> {
  const [id = ''] = (await eventually(`{ ${list} --all\n} | tac | grep '${pattern}'`)).split(' ');
  return id;
}

async function createVolumes(): Promise<void> {
  const image = await buildImage();
  const items = names.flatMap((name) => {
    const volumes = [{ name, persistentVolumeClaim: { claimName: name } }];
    const spec = workload(name, image, volumes);
    return [
      claim(name, 'host'),
      { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name }, spec },
    ];
  });
  await create('data', [storageClass('host', 'Delete'), ...items]);
  for (const name of names)
    await eventually(`${kubectl} exec deploy/${name} -- sh -c 'echo ${name} > /volume/file'`);
}

async function create(namespace: string, items: readonly object[]): Promise<void> {
  const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
  await sh(`kubectl create namespace ${namespace}
    echo '${list}' | kubectl -n ${namespace} create -f -`);
}

function storageClass(name: string, reclaimPolicy: 'Delete' | 'Retain') {
  return {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name },
    provisioner: 'kubernetes.io/host-path',
    reclaimPolicy,
  };
}

function claim(name: string, storageClassName: string) {
  const resources = { requests: { storage: '1Mi' } };
  const spec = { storageClassName, accessModes: ['ReadWriteOnce'], resources };
  return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name }, spec };
}

/** Returns the spec of a workload whose pods mount the volume `name`. */
function workload(name: string, image: string, volumes: readonly object[] = []) {
  const volumeMounts = [{ name, mountPath: '/volume' }];
  const pod = {
    containers: [{ name, image, command: ['sleep', 'infinity'], volumeMounts }],
    volumes,
    securityContext: { runAsUser: 0 },
    terminationGracePeriodSeconds: 1,
    tolerations: [{ operator: 'Exists' }],
  };
  const labels = { app: name };
  return { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } };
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
