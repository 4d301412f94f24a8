import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ChartValues, chartDirectory } from '../kubernetes/helm.ts';
import type { Result } from './commands.ts';
import { buildImage } from './images.ts';
import { backupStore } from './layout.ts';
import { Namespace } from './namespace.ts';
import type { Pod } from './pod-list.ts';
import { healthyMembers, statusIn } from './status.ts';

export async function imageValues(minor?: '3.5' | '3.6'): Promise<ChartValues> {
  const [repository, tag] = (await buildImage(minor)).split(':');
  return { image: { repository, tag } };
}

/** A release of the Helm chart named `e2d`, in its own namespace with Pod Security `restricted`. */
export class ChartRelease {
  readonly namespace: Namespace;
  /** The values of the last successful installation or upgrade. */
  #values: ChartValues = { minReadySeconds: 0, resources: { requests: { cpu: '10m' } } };

  private constructor(namespace: Namespace) {
    this.namespace = namespace;
  }

  static async create(): Promise<ChartRelease> {
    return new ChartRelease(await Namespace.create('chart', { podSecurity: 'restricted' }));
  }

  /** The name of the client Service. */
  get host(): string {
    return `e2d.${this.namespace.name}.svc.cluster.local`;
  }

  /** Installs or upgrades with these changes to the earlier values. It does not wait for pods. */
  async tryApply(changes: ChartValues = {}): Promise<Result> {
    const values = { ...this.#values, ...changes };
    const file = join(this.namespace.directory, 'values.json');
    writeFileSync(file, JSON.stringify(values));
    const args = ['--install', 'e2d', chartDirectory, '--values', file, '--timeout=10m'];
    const result = await this.namespace.tryHelm('upgrade', ...args);
    if (result.code === 0) this.#values = values;
    return result;
  }

  async apply(changes: ChartValues = {}): Promise<void> {
    const { code, stderr } = await this.tryApply(changes);
    if (code !== 0) throw new Error(`Helm failed: ${stderr}\n${await this.namespace.explain()}`);
  }

  /** Keeps the volumes, and waits until no pod uses them. */
  async uninstall(): Promise<void> {
    await this.namespace.helm('uninstall', 'e2d');
    const areGone = async () => (await this.pods()).length === 0;
    await this.namespace.waitUntil('the pods are gone', areGone, 360_000);
  }

  async createSecret(name: string, stringData: Record<string, string>): Promise<void> {
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData };
    await this.namespace.apply(JSON.stringify(secret));
  }

  /** Creates the Secrets for encrypted backups in the S3 mock, and returns the `backup` values. */
  async prepareBackups(prefix: string, key: string): Promise<ChartValues> {
    await this.createSecret('backup-key', { 'backup.key': key });
    await this.createSecret('bucket', {
      AWS_ACCESS_KEY_ID: backupStore.accessKey,
      AWS_SECRET_ACCESS_KEY: backupStore.secretKey,
      AWS_REGION: backupStore.region,
      E2D_S3_ENDPOINT: backupStore.endpoint,
    });
    const url = `s3://${backupStore.bucket}/${prefix}`;
    return { url, credentialsSecret: 'bucket', encryptionKeySecret: 'backup-key' };
  }

  pods(): Promise<Pod[]> {
    return this.namespace.pods('app.kubernetes.io/component=member');
  }

  status(pod = 'e2d-0') {
    return statusIn(this.namespace, pod);
  }

  /** Waits until the rollout is complete and there are `count` pods, each a healthy voter. */
  async isHealthy(count = 3) {
    await this.namespace.waitUntil(
      `all ${count} pods are updated and ready`,
      async () => {
        const pods = await this.pods();
        if (pods.length !== count || !pods.every(({ isReady }) => isReady)) return false;
        return this.namespace.kubectl('rollout', 'status', 'statefulset/e2d', '--timeout=5s');
      },
      360_000,
    );
    return healthyMembers(this.namespace, { pod: async () => 'e2d-0', count });
  }

  /** Kills these pods and deletes their data volumes. Kubernetes creates both again. */
  async loseVolumes(...pods: string[]): Promise<void> {
    const claims = pods.map((pod) => `data-${pod}`);
    await this.namespace.kubectl('delete', 'pvc', ...claims, '--wait=false');
    await this.killPods(...pods);
  }

  /** kubectl's own wait can hang if a pod is created again under the same name. */
  async killPods(...names: string[]): Promise<void> {
    const old = (await this.pods()).filter(({ name }) => names.includes(name));
    await this.namespace.kubectl('delete', 'pod', ...names, '--now', '--wait=false');
    await this.namespace.waitUntil('the pods are deleted', async () =>
      (await this.pods()).every(({ uid }) => !old.some((one) => one.uid === uid)),
    );
  }

  /** Runs a command that discards data, and then the confirming command that it names. */
  async confirm(pod: string, ...command: string[]): Promise<string> {
    const named = await this.namespace.waitUntil(`${command[0]} asks to confirm`, async () => {
      const { stdout, stderr } = await this.namespace.tryExec(pod, 'e2d', ...command);
      const found = /kubectl .* -- (e2d .*--yes --lineage \S+)/.exec(stderr)?.[1];
      if (found === undefined) throw new Error(stdout + stderr);
      return found;
    });
    return this.namespace.exec(pod, ...named.split(' '));
  }
}
