import type { Manifest } from '../../support/kubernetes/api-client.ts';
import type { Step } from '../../support/kubernetes/operator.ts';

export interface Field {
  readonly path: readonly Step[];
  /** Undefined removes the field. */
  readonly values: readonly unknown[];
  /**
   * `never`: only a replacement changes it. `forward`: an edit cannot return to an earlier value.
   * `once`: it starts with its first value, and only the accident changes it.
   */
  readonly changes?: 'never' | 'forward' | 'once';
}

/** `hold` is a deletion that a finalizer keeps from finishing. */
export type Action = 'edit' | 'replace' | 'delete' | 'hold';

/** In all of its text, `OWN` stands for the name of an accident's namespace. */
export interface Kind {
  readonly manifest: Manifest;
  /** These are created after it, and must be there after its undo. */
  readonly others?: readonly Manifest[];
  /** The names of the claims that its controller creates. */
  readonly claims?: readonly string[];
  /** Set if some actions are impossible. */
  readonly actions?: readonly Action[];
  /** The actions that no undo can take back. */
  readonly refuses?: readonly Action[];
  /** The list leaves out its edits, and a period has them only if it is named. */
  readonly isRoutine?: true;
  /** A new object cannot stand in for the old one, so only `--overwrite` undoes a replacement. */
  readonly needsUid?: true;
  readonly fields: readonly Field[];
  /** A part of the status that no controller of the test's cluster overwrites. */
  readonly status?: readonly [path: readonly Step[], value: unknown];
  readonly isClusterScoped?: true;
  /** The flags that select it and what goes with it, if those are not `--namespace OWN`. */
  readonly selection?: readonly string[];
}

/** Each of these needs care in a shell, in JSON or in YAML. */
const texts = [
  undefined,
  '',
  'plain',
  `it's "quoted" $(exit 1) \`exit 1\` \\n %s !x`,
  '<a href="/x?a=1&b=2">\n\ttwo lines\n',
  'é 😀 \u007f \u0085 \u2028 \u202e \ufeff \u{e0041} \u001b[0m',
  'no',
];
const field = (values: readonly unknown[], ...path: readonly Step[]): Field => ({ path, values });
const fixed = (one: Field): Field => ({ ...one, changes: 'never' });
const forward = (one: Field): Field => ({ ...one, changes: 'forward' });
const element = (list: readonly Step[], id: Record<string, string>, variants: readonly object[]) =>
  field([undefined, ...variants.map((fields) => ({ ...id, ...fields }))], ...list, id);

export const metadataFields = [
  field([undefined, 'a', 'b'], 'metadata', 'labels', 'example.com/team'),
  field(texts, 'metadata', 'annotations', 'example.com/note'),
];

const labels = { app: 'web' };
const containers = ['web', 'proxy'].map((name) => ({ name, image: name }));
const template = { metadata: { labels }, spec: { containers } };
const workload = { selector: { matchLabels: labels }, template };

function templateFields(...parent: readonly string[]): readonly Field[] {
  const container = (name: string) => [...parent, 'template', 'spec', 'containers', { name }];
  const variable = (name: string) =>
    element(
      [...container('web'), 'env'],
      { name },
      texts.filter(Boolean).map((value) => ({ value })),
    );
  return [
    field(['web:1', 'web:2', 'web:3'], ...container('web'), 'image'),
    field(['proxy:1', 'proxy:2'], ...container('proxy'), 'image'),
    field([undefined, ['-v'], ['-v', '-v', '--port=1']], ...container('proxy'), 'args'),
    field([undefined, '100m', '2'], ...container('web'), 'resources', 'limits', 'cpu'),
    ...['A', 'B'].map(variable),
  ];
}

export const group = 'random.test';
const anything = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
const rule = (text: string) => ({ 'x-kubernetes-validations': [{ rule: text }] });

export function version(name: string, storage: boolean) {
  const properties = {
    zone: { type: 'string', maxLength: 9, ...rule('self == oldSelf') },
    mode: { type: 'string', maxLength: 9, ...rule("oldSelf != 'retired'") },
  };
  const openAPIV3Schema = {
    type: 'object',
    properties: { spec: { ...anything, properties }, status: anything },
  };
  return { name, served: true, storage, subresources: { status: {} }, schema: { openAPIV3Schema } };
}

export function definition(kind: string, inGroup = group): Manifest {
  const names = { kind, plural: `${kind.toLowerCase()}s` };
  const spec = { group: inGroup, scope: 'Namespaced', names, versions: [version('v1', true)] };
  const metadata = { name: `${names.plural}.${inGroup}` };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata,
    spec,
  };
}

export function manifest(apiVersion: string, kind: string, fields: object = {}): Manifest {
  return { apiVersion, kind, metadata: { name: 'web' }, ...fields };
}

const rbac = 'rbac.authorization.k8s.io';
const replicas = field([0, 1, 2], 'spec', 'replicas');
const collisions = [['status', 'collisionCount'], 7] as const;
const encoded = texts.map((text) => text && Buffer.from(text).toString('base64'));

const own = { metadata: { name: 'OWN' } };
const clusterScoped = (...keys: readonly string[]) =>
  ({
    isClusterScoped: true,
    selection: keys.flatMap((key) => ['--prefix', `/registry/${key}`]),
  }) as const;

const storage = { accessModes: ['ReadWriteOnce'], storageClassName: 'OWN' };
const claimSpec = { ...storage, resources: { requests: { storage: '1Gi' } } };
const claim = manifest('v1', 'PersistentVolumeClaim', { spec: claimSpec });
const storageClass = manifest('storage.k8s.io/v1', 'StorageClass', {
  ...own,
  provisioner: 'example.com/disk',
});

/** No driver runs, so nothing is ever mounted or deleted. */
function volumeFor(name: string): Manifest {
  const spec = {
    ...storage,
    capacity: { storage: '1Gi' },
    csi: { driver: 'disk.example.com', volumeHandle: name },
    claimRef: { namespace: 'OWN', name },
  };
  return manifest('v1', 'PersistentVolume', { metadata: { name: `OWN-${name}` }, spec });
}

const claims = ['data-web-0', 'data-web-1'];
const oneOff = { containers, restartPolicy: 'Never', automountServiceAccountToken: false };

export const secretKind: Kind = {
  manifest: manifest('v1', 'Secret'),
  fields: [
    field(encoded, 'data', 'a'),
    field(encoded, 'data', 'b'),
    fixed(field(['Opaque', 'example.com/own'], 'type')),
  ],
};

export const kinds: readonly Kind[] = [
  {
    manifest: manifest('v1', 'ConfigMap'),
    fields: [
      field(texts, 'data', 'a.conf'),
      field(texts, 'data', 'b'),
      field(encoded, 'binaryData', 'c'),
    ],
  },
  {
    manifest: manifest('apps/v1', 'Deployment', { spec: workload }),
    fields: [replicas, ...templateFields('spec')],
    status: collisions,
  },
  {
    manifest: manifest('apps/v1', 'StatefulSet', { spec: workload }),
    fields: [replicas, fixed(field(['a', 'b'], 'spec', 'serviceName')), ...templateFields('spec')],
  },
  {
    manifest: manifest('apps/v1', 'DaemonSet', { spec: workload }),
    fields: templateFields('spec'),
  },
  {
    manifest: manifest('batch/v1', 'CronJob', {
      spec: {
        jobTemplate: { spec: { template: { spec: { containers, restartPolicy: 'Never' } } } },
      },
    }),
    fields: [
      field(['0 3 * * *', '* * * * *'], 'spec', 'schedule'),
      field([false, true], 'spec', 'suspend'),
      ...templateFields('spec', 'jobTemplate', 'spec'),
    ],
    status: [['status', 'lastScheduleTime'], '2026-01-01T03:00:00Z'],
  },
  {
    manifest: manifest('v1', 'Service', { spec: { ports: [{ name: 'http', port: 80 }] } }),
    fields: [
      field([undefined, 'web', 'other'], 'spec', 'selector', 'app'),
      field([8080, 'named'], 'spec', 'ports', { name: 'http' }, 'targetPort'),
      field(['None', 'ClientIP'], 'spec', 'sessionAffinity'),
      element(['spec', 'ports'], { name: 'tls' }, [
        { port: 443, targetPort: 443, protocol: 'TCP' },
      ]),
    ],
  },
  {
    manifest: manifest('networking.k8s.io/v1', 'Ingress', {
      spec: { defaultBackend: { service: { name: 'web', port: { number: 80 } } } },
    }),
    fields: [
      field(['web', 'other'], 'spec', 'defaultBackend', 'service', 'name'),
      field(
        [undefined, [{ host: 'a.test' }], [{ host: 'b.test' }, { host: 'a.test' }]],
        'spec',
        'rules',
      ),
    ],
    status: [['status', 'loadBalancer', 'ingress'], [{ hostname: 'balancer.test' }]],
  },
  {
    manifest: manifest('autoscaling/v2', 'HorizontalPodAutoscaler', {
      spec: { scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' } },
    }),
    fields: [field([1, 2], 'spec', 'minReplicas'), field([3, 30], 'spec', 'maxReplicas')],
    status: [['status', 'desiredReplicas'], 3],
  },
  {
    manifest: manifest(`${rbac}/v1`, 'RoleBinding', { roleRef: { apiGroup: rbac, kind: 'Role' } }),
    fields: [
      fixed(field(['reader', 'writer'], 'roleRef', 'name')),
      ...['ann', 'bob'].map((name) =>
        element(['subjects'], { name }, [{ apiGroup: rbac, kind: 'User' }]),
      ),
    ],
  },
  {
    manifest: manifest('v1', 'Node', own),
    ...clusterScoped('minions/OWN'),
    fields: [
      field([undefined, true], 'spec', 'unschedulable'),
      ...['a', 'b'].map((key) =>
        element(['spec', 'taints'], { key }, [{ effect: 'NoSchedule' }, { effect: 'NoExecute' }]),
      ),
      forward(field([undefined, 'cloud://a'], 'spec', 'providerID')),
    ],
    status: [['status', 'nodeInfo', 'bootID'], 'second'],
  },
  {
    manifest: storageClass,
    ...clusterScoped('storageclasses/OWN'),
    fields: [
      field([undefined, true], 'allowVolumeExpansion'),
      fixed(field(['ssd', 'hdd'], 'parameters', 'type')),
    ],
  },
  {
    manifest: manifest(`${group}/v1`, 'Database'),
    fields: [
      field([1, 3, 0.5, 1e-7], 'spec', 'size'),
      field(texts, 'spec', 'settings', 'a/b~c'),
      field([undefined, {}, [], [[1], 2], false], 'spec', 'extra'),
      field(['fast', 'safe'], 'spec', 'mode'),
      fixed(field(['east', 'west'], 'spec', 'zone')),
      ...['ann', 'bob'].map((name) =>
        element(['spec', 'users'], { name }, [{ role: 'a' }, { role: 'b' }]),
      ),
    ],
    status: [['status', 'primary'], 'web-2'],
  },
  {
    manifest: claim,
    others: [{ ...storageClass, allowVolumeExpansion: true }, volumeFor('web')],
    needsUid: true,
    fields: [forward(field(['1Gi', '2Gi'], 'spec', 'resources', 'requests', 'storage'))],
  },
  {
    manifest: volumeFor('web'),
    ...clusterScoped('persistentvolumes/OWN'),
    others: [claim],
    // Kubernetes keeps a volume for as long as it is bound.
    actions: ['edit', 'edit', 'hold'],
    fields: [
      field(['Retain', 'Delete'], 'spec', 'persistentVolumeReclaimPolicy'),
      field([undefined, ['ro'], ['noatime', 'ro']], 'spec', 'mountOptions'),
    ],
  },
  {
    manifest: manifest('apps/v1', 'StatefulSet', {
      spec: {
        ...workload,
        podManagementPolicy: 'Parallel',
        persistentVolumeClaimRetentionPolicy: { whenScaled: 'Delete', whenDeleted: 'Delete' },
        volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claimSpec }],
      },
    }),
    others: claims.map(volumeFor),
    claims,
    // After a replacement, only an operator can choose between the old and the new claims.
    actions: ['edit', 'edit', 'edit', 'delete', 'hold'],
    fields: [{ ...field([2, 1, 0], 'spec', 'replicas'), changes: 'once' }],
  },
  {
    manifest: manifest('batch/v1', 'Job', { spec: { completions: 9, template: { spec: oneOff } } }),
    selection: ['--key', '/registry/jobs/OWN/web'],
    isRoutine: true,
    // Its selector has its UID.
    refuses: ['replace'],
    fields: [
      field([0, 1, 2], 'spec', 'parallelism'),
      field([false, true], 'spec', 'suspend'),
      field([undefined, 3_600], 'spec', 'ttlSecondsAfterFinished'),
    ],
  },
  {
    manifest: manifest('v1', 'Pod', { spec: oneOff }),
    selection: ['--key', '/registry/pods/OWN/web'],
    isRoutine: true,
    refuses: ['hold'],
    fields: [
      field(['web:1', 'web:2', 'web:3'], 'spec', 'containers', { name: 'web' }, 'image'),
      forward(field([undefined, 3_600], 'spec', 'activeDeadlineSeconds')),
      fixed(field(['a', 'b'], 'spec', 'hostname')),
    ],
    status: [['status', 'message'], 'Waiting.'],
  },
  {
    manifest: manifest('v1', 'Namespace', own),
    isClusterScoped: true,
    others: [
      manifest('v1', 'ConfigMap'),
      manifest('apps/v1', 'Deployment', { spec: workload }),
      volumeFor('web'),
      claim,
    ],
    fields: [
      field([undefined, 'baseline'], 'metadata', 'labels', 'pod-security.kubernetes.io/warn'),
    ],
  },
  {
    manifest: definition('Thing', 'OWN.test'),
    ...clusterScoped('apiextensions.k8s.io/customresourcedefinitions/things.OWN.test', 'OWN.test/'),
    others: [manifest('OWN.test/v1', 'Thing', { spec: { size: 1 } })],
    fields: [
      field([undefined, ['th'], ['thg', 'th']], 'spec', 'names', 'shortNames'),
      field([undefined, ['mine']], 'spec', 'names', 'categories'),
      forward(
        field(
          [[version('v1', true)], [version('v1', false), version('v2', true)]],
          'spec',
          'versions',
        ),
      ),
    ],
  },
];
