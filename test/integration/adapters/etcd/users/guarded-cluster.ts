import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { createEtcdEndpoint } from '../../../../../src/adapters/etcd/client/create-endpoint.ts';
import type { EtcdEndpoint } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import { callE2d, callE2dJson } from '../../../../support/call-e2d.ts';
import { TestCluster } from '../../../../support/cluster.ts';
import type { ClusterTls } from '../../../../support/cluster-tls.ts';
import { fileTestStore } from '../../../../support/shelf.ts';
import type { TestNode } from '../../../../support/test-node.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

const main = resolve(import.meta.dirname, '../../../../../dist/src/cli/main.js');
/** The timeout is long enough that a restarting member is not removed. */
const flags = ['--health-check-timeout', '30s', '--max-removals-per-hour', '100'];

/** Three nodes with certificates and a backup store, and clients that connect as etcd users. */
export class AuthCluster {
  readonly #store = fileTestStore();
  readonly shelf = this.#store.shelf;
  readonly storeFlags = ['--snapshot-backup-url', `file://${this.#store.directory}`];
  readonly cluster: TestCluster;
  readonly #credentials = new Map<string, { readonly certificate: Buffer; readonly key: Buffer }>();
  readonly #opened: EtcdEndpoint[] = [];
  readonly #polled = new Map<TestNode, EtcdEndpoint>();

  constructor(more: readonly string[] = []) {
    this.cluster = new TestCluster({
      size: 3,
      tls: { withoutGateway: true },
      flags: [...flags, ...this.shelf.flags, ...more],
    });
  }

  async destroy(): Promise<void> {
    for (const one of this.#opened) one.close();
    await this.cluster.destroy();
    this.#store.remove();
  }

  get tls(): ClusterTls {
    if (this.cluster.tls === null) throw new Error('the cluster has no certificates');
    return this.cluster.tls;
  }

  /** Connects as `user`, with a certificate from `e2d etcd issue`. */
  async as(user: string, node: TestNode): Promise<EtcdEndpoint> {
    const credentials = this.#credentials.get(user) ?? (await this.#issue(user));
    this.#credentials.set(user, credentials);
    const tls = { ca: readFileSync(this.tls.caFile), ...credentials };
    const endpoint = createEtcdEndpoint(`https://${node.endpoint}`, { tls });
    this.#opened.push(endpoint);
    return endpoint;
  }

  /** Reuses one connection as root. A call on it can fail just after etcd has restarted. */
  async forPolling(node: TestNode): Promise<EtcdEndpoint> {
    const endpoint = this.#polled.get(node) ?? (await this.as('root', node));
    this.#polled.set(node, endpoint);
    return endpoint;
  }

  /** The flags with which a command reaches the etcd of a node. */
  ownFlags({ host }: TestNode): readonly string[] {
    return ['--host', host, '-n', '3', ...this.tls.flagsFor(host)];
  }

  /** Waits until all three members are voters and their e2d has settled. Returns the member IDs. */
  async isWhole(): Promise<readonly string[]> {
    const { nodes } = this.cluster;
    const ids = await waitUntil(
      async () => {
        const lists = nodes.map(async (node) => (await this.forPolling(node)).memberList());
        const [list, ...others] = (await Promise.all(lists)).map(({ members }) => members);
        const hasThreeVoters = (members: typeof list) =>
          members?.length === 3 && members.every(({ learner, name }) => !learner && name !== '');
        return [list, ...others].every(hasThreeVoters) ? list?.map(({ id }) => id).sort() : null;
      },
      { what: 'all three are voters', withinMs: 45_000, explain: () => this.cluster.explain() },
    );
    await Promise.all(nodes.map((node) => node.isSettled()));
    return ids;
  }

  /** Waits until the e2d of every member has registered its user. */
  async isRegistered(): Promise<void> {
    const [first] = this.cluster.nodes;
    if (first === undefined) throw new Error('the cluster has no node');
    await waitUntil(
      async () => {
        const { members } = await (await this.forPolling(first)).memberList();
        const { e2d } = await callE2dJson('etcd', 'auth', 'status', ...this.ownFlags(first));
        const reported = (e2d as { readonly memberId: string }[]).map(({ memberId }) => memberId);
        return members.every(({ id }) => reported.includes(id));
      },
      { what: 'every e2d has registered its user', withinMs: 20_000 },
    );
  }

  /** Runs `e2d etcd auth enable`, and kills it just before `step`, counted from 1. */
  async enableKilledAt(step: number, node: TestNode): Promise<readonly string[]> {
    const code = `
      const write = process.stderr.write;
      let steps = 0;
      process.stderr.write = function (...given) {
        write.apply(this, given);
        if (++steps === ${step}) process.kill(process.pid, 'SIGKILL');
      };`;
    const preload = `data:text/javascript,${encodeURIComponent(code)}`;
    const args = ['etcd', 'auth', 'enable', ...this.ownFlags(node)];
    const child = spawn(process.execPath, ['--import', preload, main, ...args], {
      stdio: ['ignore', 'inherit', 'pipe'],
    });
    let reported = '';
    child.stderr.on('data', (chunk) => {
      reported += chunk;
    });
    const signal = await new Promise((done) => child.on('close', (_, by) => done(by)));
    if (signal !== 'SIGKILL') throw new Error(`it was not killed: ${reported}`);
    return reported.trimEnd().split('\n');
  }

  async #issue(user: string) {
    const caFlags = ['--ca-cert', this.tls.caFile, '--ca-key', this.tls.caKeyFile];
    const command = user === 'root' ? ['root-issue'] : ['issue', '-ttl=1h', user];
    const { out } = await callE2d('etcd', ...command, ...caFlags);
    const { certificate, private_key: key } = JSON.parse(out) as Record<string, string>;
    return { certificate: Buffer.from(certificate ?? ''), key: Buffer.from(key ?? '') };
  }
}
