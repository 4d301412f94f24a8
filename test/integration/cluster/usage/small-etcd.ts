import { writeFile } from 'node:fs/promises';
import { expect, onTestFinished } from 'vitest';
import { callE2d } from '../../../support/call-e2d.ts';
import {
  type EtcdProcess,
  initialClusterOf,
  startEtcdCluster,
  waitUntilEtcdHealthy,
} from '../../../support/etcd-launcher.ts';
import { paste } from '../../../support/usage.ts';

const base64 = (text: string) => Buffer.from(text).toString('base64');
/** etcd compares only committed writes with its quota. */
const quickFlags = [
  '--backend-batch-interval=5ms',
  '--heartbeat-interval=20',
  '--election-timeout=200',
];

/** One etcd with a small quota, and an operator who does what `e2d usage` prints. */
export class SmallEtcd {
  static readonly quotaBytes = 2 * 2 ** 20;
  readonly url: string;
  readonly source: readonly string[];
  readonly #member: EtcdProcess;

  static async start(...flags: readonly string[]): Promise<SmallEtcd> {
    const quota = `--quota-backend-bytes=${SmallEtcd.quotaBytes}`;
    const cluster = await startEtcdCluster(1, [...quickFlags, quota, ...flags]);
    onTestFinished(() => cluster.stop());
    return new SmallEtcd(cluster.member(0));
  }

  constructor(member: EtcdProcess) {
    this.#member = member;
    this.url = member.clientUrl;
    this.source = ['--etcd-endpoints', this.url];
  }

  /** Writes in one transaction, and returns its revision. */
  async put(keys: readonly string[], value: string, { hasLeases = false } = {}): Promise<number> {
    const requests = keys.map(async (key) => {
      const lease = hasLeases ? (await this.#call('lease/grant', { TTL: 3_600 })).ID : '0';
      return { request_put: { key: base64(key), value: base64(value), lease } };
    });
    // A grant that is still under way could raise the alarm again later.
    await Promise.allSettled(requests);
    const { header } = await this.#call('kv/txn', { success: await Promise.all(requests) });
    return Number(header.revision);
  }

  async fillUp(write: (round: number) => Promise<unknown>): Promise<void> {
    const flood = async () => {
      for (let round = 0; round < 1_000; round += 1) await write(round);
    };
    await expect(flood()).rejects.toThrow('database space exceeded');
    await expect.poll(() => this.#call('maintenance/alarm', {})).toHaveProperty('alarms');
  }

  async raise(alarm: 'NOSPACE' | 'CORRUPT'): Promise<void> {
    const { header } = await this.#call('maintenance/status', {});
    await this.#call('maintenance/alarm', {
      action: 'ACTIVATE',
      alarm,
      memberID: header.member_id,
    });
  }

  async keys(): Promise<unknown> {
    return (await this.#call('kv/range', { key: base64('\0'), range_end: base64('\0') })).kvs;
  }

  async save(): Promise<string> {
    const file = `${this.#member.dataDir}.db`;
    await paste([`ETCDCTL_ENDPOINTS=${this.url} etcdctl snapshot save ${file}`]);
    return file;
  }

  /** Does what each line of the advice says, in order, and returns the whole output. */
  async followAdvice(): Promise<string> {
    const { out } = await callE2d('usage', ...this.source);
    for (const line of out.slice(0, out.indexOf('\n\n')).split('\n')) {
      const [quota] = /--quota-backend-bytes=\d+/.exec(line) ?? [];
      if (quota !== undefined) await this.#restartWith(quota);
      if (line.startsWith('  ')) await paste([line.trim()]);
    }
    await waitUntilEtcdHealthy(this.#member);
    return out;
  }

  /** Returns the data directory. */
  async stop(): Promise<string> {
    await this.#member.kill('SIGTERM');
    return this.#member.dataDir;
  }

  async startWithConfigFile(settings: readonly string[]): Promise<void> {
    const { dataDir, peerUrl } = this.#member;
    const lines = [
      `data-dir: ${dataDir}`,
      `listen-peer-urls: ${peerUrl}`,
      `listen-client-urls: ${this.url}`,
      `advertise-client-urls: ${this.url}`,
      'enable-grpc-gateway: true',
    ];
    await writeFile(`${dataDir}.yaml`, [...lines, ...settings].join('\n'));
    await this.#restartWith(`--config-file=${dataDir}.yaml`);
  }

  async #restartWith(flag: string): Promise<void> {
    await this.#member.kill();
    this.#member.start('existing', initialClusterOf([this.#member]), [...quickFlags, flag]);
    await expect.poll(() => this.#call('maintenance/alarm', {})).toHaveProperty('alarms');
  }

  async #call(path: string, body: object): Promise<Answer> {
    const request = { method: 'POST', body: JSON.stringify(body) };
    const response = await fetch(`${this.url}/v3/${path}`, request);
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as Answer;
  }
}

interface Answer {
  readonly header: { readonly revision: string; readonly member_id: string };
  readonly ID?: string;
  readonly kvs?: unknown;
}
