/** A storage provisioner for local volumes: one directory on a node for each claim. */
import { mkdirSync, rmSync } from 'node:fs';
import { z } from 'zod';
import { callApi } from './api.ts';
import { clusterPath } from './layout.ts';

export const storageClassName = 'local';
const provisioner = 'e2d.example.com/local';

const claimsSchema = z.object({
  items: z.array(
    z.object({
      metadata: z.object({
        name: z.string(),
        namespace: z.string(),
        uid: z.string(),
        annotations: z.record(z.string(), z.string()).default({}),
      }),
      spec: z.object({
        accessModes: z.array(z.string()),
        resources: z.object({ requests: z.object({ storage: z.string() }) }),
      }),
    }),
  ),
});
type Claim = z.infer<typeof claimsSchema>['items'][number];

const volumesSchema = z.object({
  items: z.array(
    z.object({
      metadata: z.object({
        name: z.string(),
        labels: z.object({ node: z.string().optional() }).default({}),
      }),
      spec: z.object({
        claimRef: z.object({ name: z.string(), namespace: z.string() }).optional(),
      }),
      status: z.object({ phase: z.string() }),
    }),
  ),
});

/** Returns a volume's directory as the tests see it. */
export function volumeDirectory(node: string, volume: string): string {
  return clusterPath(node, 'var/lib/volumes', volume);
}

export async function createStorageClass(): Promise<void> {
  await callApi('POST', '/apis/storage.k8s.io/v1/storageclasses', {
    metadata: {
      name: storageClassName,
      annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' },
    },
    provisioner,
    allowVolumeExpansion: true,
    volumeBindingMode: 'WaitForFirstConsumer',
  });
}

/** Creates the volumes of newly scheduled claims, and deletes the volumes of deleted claims. */
export async function reconcileVolumes(): Promise<void> {
  const claims = claimsSchema.parse(await callApi('GET', '/api/v1/persistentvolumeclaims')).items;
  const volumes = volumesSchema.parse(await callApi('GET', '/api/v1/persistentvolumes')).items;
  for (const claim of claims) {
    const node = claim.metadata.annotations['volume.kubernetes.io/selected-node'];
    const name = `pvc-${claim.metadata.uid}`;
    if (node === undefined || volumes.some(({ metadata }) => metadata.name === name)) continue;
    // The scheduler can select a node before Kubernetes binds a volume that a story has reserved.
    const isReserved = volumes.some(
      ({ spec: { claimRef }, status }) =>
        status.phase !== 'Released' &&
        claimRef?.name === claim.metadata.name &&
        claimRef.namespace === claim.metadata.namespace,
    );
    if (!isReserved) await createVolume(name, node, claim);
  }
  for (const { metadata, status } of volumes) {
    if (status.phase !== 'Released' || metadata.labels.node === undefined) continue;
    rmSync(volumeDirectory(metadata.labels.node, metadata.name), { recursive: true, force: true });
    await callApi('DELETE', `/api/v1/persistentvolumes/${metadata.name}`);
  }
}

async function createVolume(name: string, node: string, { metadata, spec }: Claim): Promise<void> {
  mkdirSync(volumeDirectory(node, name), { recursive: true });
  const onNode = { key: 'kubernetes.io/hostname', operator: 'In', values: [node] };
  await callApi('POST', '/api/v1/persistentvolumes', {
    metadata: { name, labels: { node } },
    spec: {
      storageClassName,
      accessModes: spec.accessModes,
      capacity: spec.resources.requests,
      claimRef: { name: metadata.name, namespace: metadata.namespace, uid: metadata.uid },
      // Unlike a hostPath volume, a local volume gets the pod's fsGroup, as a cloud disk does.
      local: { path: `/var/lib/volumes/${name}` },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [onNode] }] } },
    },
  });
}
