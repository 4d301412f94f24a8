import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { privateKeyPem } from '../../../src/adapters/x509/keys.ts';
import { BackupProcess } from '../backup-process.ts';
import { CertificateAuthority } from '../certificates.ts';
import { stableLeader, TestCluster } from '../cluster.ts';
import type { ClusterTls } from '../cluster-tls.ts';
import { LoopbackBlock } from '../loopback.ts';
import { startPlainEtcd } from '../plain-etcd.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import { waitUntil } from '../wait-until.ts';
import { ApiClient, type Credentials, parseResponse } from './api-client.ts';
import { Component } from './component.ts';

/** Each controller costs CPU time. There is no scheduler or kubelet, so pods stay pending. */
const controllers = [
  'namespace-controller',
  'garbage-collector-controller',
  'serviceaccount-controller',
  'root-ca-certificate-publisher-controller',
  'daemonset-controller',
  'deployment-controller',
  'job-controller',
  'replicaset-controller',
  'statefulset-controller',
  'endpointslice-controller',
  'persistentvolume-binder-controller',
  'persistentvolume-protection-controller',
  'persistentvolumeclaim-protection-controller',
];

export interface ControlPlaneOptions {
  /** Returns more flags for the API server. Later flags win. */
  readonly apiServerFlags?: (plane: ControlPlane) => readonly string[];
  /** Runs one plain etcd and an `e2d backup` instead of the e2d cluster. */
  readonly hasPlainEtcd?: boolean;
}

/**
 * A real kube-apiserver and kube-controller-manager on a three-node e2d cluster, with mutual TLS
 * and encrypted continuous backup. Every process listens on its own loopback address.
 */
export class ControlPlane {
  readonly directory = temporaryDirectory('kubernetes');
  readonly host = new LoopbackBlock().next();
  readonly port = 6443;
  readonly url = `https://${this.host}:${this.port}`;
  /** Kubernetes' own CA, which etcd does not trust. */
  readonly authority = new CertificateAuthority('kubernetes');
  readonly cluster: TestCluster;
  /** A client with every permission. */
  readonly api: ApiClient;
  readonly apiServer: Component;
  readonly controllerManager: Component;
  /** The flags of every node, apart from its addresses and certificates. */
  readonly nodeFlags: readonly string[];
  /** The flags with which an e2d command reads the backup store. */
  readonly storeFlags: readonly string[];
  /** The flags with which an e2d command connects to the first node's etcd. */
  readonly etcdFlags: readonly string[];
  readonly #hasPlainEtcd: boolean;
  #backup: BackupProcess | null = null;

  /** Starts nothing. Call `start`, and `destroy` even if that fails. */
  constructor({ apiServerFlags, hasPlainEtcd = false }: ControlPlaneOptions = {}) {
    this.#hasPlainEtcd = hasPlainEtcd;
    const admin = this.authority.issue('admin', [], { organizations: ['system:masters'] });
    this.api = new ApiClient(this.url, this.authority.certificate, admin);
    const store = join(this.directory, 'backups');
    mkdirSync(store);
    const storeUrl = ['--snapshot-backup-url', `file://${store}`];
    this.nodeFlags = [
      ...[...storeUrl, '--snapshot-encryption', '--backup-delay', '1s'],
      ...['--snapshot-verify-interval', 'off', stableLeader],
      // With the short timeouts of other tests, e2d takes a slow etcd on a busy machine for hung.
      ...['--health-check-timeout', '5m', '--health-check-interval', '5s'],
    ];
    this.cluster = new TestCluster({ size: hasPlainEtcd ? 1 : 3, tls: {}, flags: this.nodeFlags });
    const tls = this.cluster.tls as ClusterTls;
    const { host, endpoint } = this.cluster.node(0);
    this.storeFlags = [...storeUrl, '--snapshot-decryption-key-file', tls.caKeyFile];
    this.etcdFlags = hasPlainEtcd
      ? [
          '--etcd-endpoints',
          endpoint,
          '--ca-cert',
          tls.caFile,
          ...tls.pairFlags('client', tls.client),
        ]
      : [
          ...['--host', host, '--client-addr', endpoint, ...tls.flagsFor(host)],
          // The default, ./data, may hold the identity of another cluster.
          ...['--data-dir', join(this.directory, 'no-node')],
        ];
    const caFile = this.file('ca.crt', this.authority.certificate);
    this.apiServer = new Component('kube-apiserver', this.directory, [
      ...this.#apiServerFlags(tls, caFile),
      ...(apiServerFlags?.(this) ?? []),
    ]);
    this.controllerManager = new Component('kube-controller-manager', this.directory, [
      `--kubeconfig=${this.kubeconfig('admin', admin)}`,
      `--controllers=${controllers.join()}`,
      `--root-ca-file=${caFile}`,
      `--flex-volume-plugin-dir=${join(this.directory, 'volume-plugins')}`,
      ...['--secure-port=0', '--leader-elect=false'],
      ...['--kube-api-qps=500', '--kube-api-burst=500'],
    ]);
  }

  /** The state directory of the running `e2d backup`, with `hasPlainEtcd`. */
  get backupStateDir(): string {
    if (this.#backup === null) throw new Error('No e2d backup is running.');
    return this.#backup.stateDir;
  }

  async start(): Promise<void> {
    if (this.#hasPlainEtcd) await this.#startPlainEtcd();
    else {
      await this.cluster.startHealthy();
      await Promise.all(this.cluster.nodes.map((node) => node.isSettled()));
    }
    await this.startApiServer();
    await this.startControllerManager();
  }

  /** Starts the API server unless it is running, and waits until it is ready. */
  startApiServer(): Promise<void> {
    return this.apiServer.start(async () => {
      const { status, text } = await this.api.request('GET', '/readyz');
      if (status !== 200) throw new Error(text);
      return true;
    });
  }

  /** Starts the controller manager unless it is running, and waits until it does its work. */
  async startControllerManager(): Promise<void> {
    const name = `probe-${randomUUID()}`;
    await this.api.apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
    const account = `/api/v1/namespaces/${name}/serviceaccounts/default`;
    await this.controllerManager.start(async () => (await this.api.get(account)) !== null);
  }

  /** Creates a namespace, and waits for the service account that its pods need. */
  async createNamespace(name: string): Promise<void> {
    await this.api.apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
    await this.waitUntil(`${name} has a service account`, () =>
      this.api.get(`/api/v1/namespaces/${name}/serviceaccounts/default`),
    );
  }

  /** Waits until every write so far can be restored from the backup store. */
  async isBackedUp(): Promise<void> {
    const { nodes } = this.cluster;
    const revision = await this.waitUntil('etcd reports its revision', async () => {
      const { gateway } = await this.cluster.leader();
      await gateway.readLinearizably();
      return (await gateway.status()).revision;
    });
    if (this.#backup !== null) return void (await this.#backup.hasStored(revision));
    await this.waitUntil(`revision ${revision} is backed up`, async () => {
      const running = nodes.filter((node) => node.e2dPid !== null);
      const reports = await Promise.all(running.map((node) => node.report()));
      return reports.some(
        ({ snapshots }) => (snapshots?.health?.restorableRevision ?? 0) >= revision,
      );
    });
  }

  /** Like `waitUntil`, but a timeout shows the logs of all processes. */
  waitUntil<T>(what: string, probe: () => Promise<T | false | null | undefined>): Promise<T> {
    const explain = async () =>
      [
        await this.cluster.explain(),
        this.#backup?.log,
        this.apiServer.explain(),
        this.controllerManager.explain(),
      ].join('\n');
    return waitUntil(probe, { what, withinMs: 120_000, explain });
  }

  /** Returns a token of an existing service account. */
  async tokenOf(namespace: string, account: string): Promise<string> {
    const path = `/api/v1/namespaces/${namespace}/serviceaccounts/${account}/token`;
    const response = await this.api.send('POST', path, { body: { spec: {} } });
    const schema = z.object({ status: z.object({ token: z.string() }) });
    return parseResponse(response, schema).status.token;
  }

  /** Writes a kubeconfig for this API server, and returns its path. */
  kubeconfig(name: string, credentials: Credentials, namespace = 'default'): string {
    const base64 = (pem: string) => Buffer.from(pem).toString('base64');
    const user =
      'token' in credentials
        ? credentials
        : {
            'client-certificate-data': base64(credentials.certificate),
            'client-key-data': base64(credentials.key),
          };
    const ca = base64(this.authority.certificate);
    const config = {
      apiVersion: 'v1',
      kind: 'Config',
      'current-context': name,
      contexts: [{ name, context: { cluster: name, user: name, namespace } }],
      clusters: [{ name, cluster: { server: this.url, 'certificate-authority-data': ca } }],
      users: [{ name, user }],
    };
    return this.file(`${name}.kubeconfig`, JSON.stringify(config));
  }

  /** Writes a file that is removed with the control plane, and returns its path. */
  file(name: string, text: string): string {
    const path = join(this.directory, name);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  }

  async destroy(): Promise<void> {
    this.api.close();
    await Promise.all([this.controllerManager.stop(), this.apiServer.stop()]);
    await this.#backup?.destroy();
    await this.cluster.destroy();
    if (process.env['E2D_KEEP_TEST_FOLDERS'] === undefined) {
      rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
    }
  }

  /** As with kubeadm, one certificate serves clients and peers, and clients need their own. */
  async #startPlainEtcd(): Promise<void> {
    const { cluster } = this;
    const node = cluster.node(0);
    const tls = cluster.tls as ClusterTls;
    const own = tls.pairFiles('plain', tls.authority.issue('etcd', [node.host]));
    const flags = ['', 'peer-'].flatMap((side) => [
      ...[`--${side}cert-file=${own.certificate}`, `--${side}key-file=${own.key}`],
      ...[`--${side}trusted-ca-file=${tls.caFile}`, `--${side}client-cert-auth`],
    ]);
    const binDir = process.env['E2D_ETCD_BIN_DIR'] ?? '';
    await startPlainEtcd(cluster, node, binDir, { scheme: 'https', flags });
    const encryption = ['--snapshot-encryption', '--ca-key', tls.caKeyFile];
    this.#backup = new BackupProcess([...this.storeFlags, ...encryption], {
      ETCDCTL_ENDPOINTS: node.endpoint,
      ETCDCTL_CACERT: tls.caFile,
      ETCDCTL_CERT: tls.client.certificate,
      ETCDCTL_KEY: tls.client.key,
    });
    await this.#backup.hasStored(1);
  }

  #apiServerFlags({ client }: ClusterTls, caFile: string): readonly string[] {
    const serving = this.authority.issue('kube-apiserver', [this.host]);
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const signingKey = this.file('service-accounts.key', privateKeyPem(privateKey));
    return [
      `--etcd-servers=${this.cluster.nodes.map(({ endpoint }) => `https://${endpoint}`).join()}`,
      `--etcd-cafile=${client.ca}`,
      `--etcd-certfile=${client.certificate}`,
      `--etcd-keyfile=${client.key}`,
      `--bind-address=${this.host}`,
      `--advertise-address=${this.host}`,
      `--secure-port=${this.port}`,
      // The Service "kubernetes" cannot have a loopback address as its endpoint.
      '--endpoint-reconciler-type=none',
      `--tls-cert-file=${this.file('apiserver.crt', serving.certificate)}`,
      `--tls-private-key-file=${this.file('apiserver.key', serving.key)}`,
      `--client-ca-file=${caFile}`,
      '--authorization-mode=RBAC',
      `--service-account-issuer=${this.url}`,
      `--service-account-key-file=${signingKey}`,
      `--service-account-signing-key-file=${signingKey}`,
      '--service-cluster-ip-range=10.96.0.0/16',
      // These cost CPU time, and no test depends on them.
      '--enable-priority-and-fairness=false',
      '--profiling=false',
    ];
  }
}
