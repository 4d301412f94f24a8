import type { Manifest } from '../../support/kubernetes/api-client.ts';
import type { Step } from '../../support/kubernetes/operator.ts';

export interface Field {
  readonly path: readonly Step[];
  /** Undefined removes the field. */
  readonly values: readonly unknown[];
  /** `never`: only a replacement changes it. `forward`: an edit cannot return to an earlier value. */
  readonly changes?: 'never' | 'forward';
}

export interface Kind {
  readonly manifest: Manifest;
  readonly fields: readonly Field[];
  /** A part of the status that no controller of the test's cluster overwrites. */
  readonly status?: readonly [path: readonly Step[], value: unknown];
  /** The directory in etcd of a cluster-scoped kind. */
  readonly directory?: string;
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

export function definition(kind: string): Manifest {
  const names = { kind, plural: `${kind.toLowerCase()}s` };
  const spec = { group, scope: 'Namespaced', names, versions: [version('v1', true)] };
  const metadata = { name: `${names.plural}.${group}` };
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
    manifest: manifest('v1', 'Node'),
    directory: 'minions',
    fields: [
      field([undefined, true], 'spec', 'unschedulable'),
      ...['a', 'b'].map((key) =>
        element(['spec', 'taints'], { key }, [{ effect: 'NoSchedule' }, { effect: 'NoExecute' }]),
      ),
      { ...field([undefined, 'cloud://a'], 'spec', 'providerID'), changes: 'forward' },
    ],
    status: [['status', 'nodeInfo', 'bootID'], 'second'],
  },
  {
    manifest: manifest('storage.k8s.io/v1', 'StorageClass', { provisioner: 'example.com/disk' }),
    directory: 'storageclasses',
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
];
