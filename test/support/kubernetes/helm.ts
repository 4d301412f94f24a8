import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { projectDirectory } from '../../architecture/project-files.ts';
import { testCacheHome } from '../isolation.ts';
import { type Manifest, manifestSchema } from './api-client.ts';

export const helmBinary = join(testCacheHome(), 'tools', 'helm', 'helm');

/** `.ci/install-helm` installs it. */
export const hasHelm = existsSync(helmBinary);

export const chartDirectory = join(projectDirectory, 'docs/deploy/helm/e2d');

export type ChartValues = Readonly<Record<string, unknown>>;

export const exampleImage = { image: { repository: 'localhost/e2d', tag: 'test' } };

/** Values that turn on every optional part of the chart. */
export const everyFeature: ChartValues = {
  replicaCount: 5,
  etcdFlags: { 'quota-backend-bytes': 8_589_934_592, 'cipher-suites': "it's here" },
  config: { 'health-check-timeout': '2m' },
  markerVolume: { enabled: true, storageClass: 'small' },
  tls: { enabled: true, certManager: { issuerRef: { name: 'ca', kind: 'Issuer' } } },
  gossip: { existingSecret: 'gossip' },
  auth: { enabled: true, existingSecret: 'login' },
  gateway: { enabled: true },
  backup: { url: 's3://backups/e2d', credentialsSecret: 'bucket', encryptionKeySecret: 'key' },
  networkPolicy: { enabled: true },
  podMonitor: { enabled: true, labels: { release: 'prometheus' } },
  prometheusRule: { enabled: true },
  imagePullSecrets: [{ name: 'registry' }],
  nodeSelector: { disk: 'ssd' },
  tolerations: [{ key: 'etcd', operator: 'Exists' }],
  podLabels: { team: 'orders' },
  podAnnotations: { note: 'text' },
  extraEnv: [{ name: 'AWS_REGION', value: 'us-east-1' }],
  extraVolumes: [{ name: 'extra', emptyDir: {} }],
  extraVolumeMounts: [{ name: 'extra', mountPath: '/extra' }],
};

/** Runs a Helm command that needs no Kubernetes, and throws with its error output if it fails. */
export function runHelm(args: readonly string[], values: ChartValues): string {
  const { status, stdout, stderr } = spawnSync(helmBinary, [...args, '--values', '-'], {
    input: JSON.stringify(values),
    encoding: 'utf8',
    env: { KUBECONFIG: '/dev/null' },
    timeout: 120_000,
  });
  if (status !== 0) throw new Error(`helm ${args.join(' ')} failed: ${stderr}${stdout}`);
  return stdout;
}

export interface RenderedObject {
  readonly yaml: string;
  readonly manifest: Manifest;
}

/** Returns the objects of a release in the namespace `chart`, including its hook. */
export function renderChart(
  values: ChartValues = {},
  { release = 'orders', chart = chartDirectory } = {},
): readonly RenderedObject[] {
  return runHelm(['template', release, chart, '--namespace', 'chart'], {
    ...exampleImage,
    ...values,
  })
    .split(/^---\n/m)
    .filter((yaml) => /^apiVersion:/m.test(yaml))
    .map((yaml) => ({ yaml, manifest: manifestSchema.parse(parse(yaml)) }));
}

/** Like `renderChart`, for the chart that runs `e2d backup`. */
export function renderBackupChart(values: ChartValues): readonly RenderedObject[] {
  const backup = { url: 's3://backups/etcd', credentialsSecret: 's3', encryptionKeySecret: 'key' };
  const chart = `${chartDirectory}-backup`;
  return renderChart({ backup, ...values }, { release: 'e2d-backup', chart });
}
