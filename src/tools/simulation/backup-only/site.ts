import type { LeaseId } from '../../../adapters/etcd/client/endpoint.ts';
import type { Command } from '../etcd/commands.ts';
import type { EtcdWorld } from '../etcd/world.ts';
import { Links } from '../links.ts';
import { leaseSeconds, repeatedWriteAfter, type Workload } from '../repeated-writes.ts';
import type { SeededRandom } from '../seeded-random.ts';
import type { VirtualTime } from '../virtual-time.ts';
import { Cluster, type Origin } from './cluster.ts';
import type { ClusterData } from './cluster-data.ts';
import { lastWriteMs } from './timing.ts';

export interface SiteOptions {
  readonly name: string;
  readonly data: ClusterData;
  /** The cluster that this one is a clone of. */
  readonly parent?: Cluster;
  /** The usual time between two writes of its client, or null if nothing writes. */
  readonly writeEveryMs: number | null;
}

const keyCount = 8;

/** A network with one cluster at a time, and a client that writes to it. */
export class Site {
  readonly name: string;
  readonly links: Links;
  cluster: Cluster;
  /** The clusters after its first, oldest first. */
  readonly replacements: { readonly cluster: Cluster; readonly origin: Origin }[] = [];
  acknowledged = 0;
  /** Its client stops writing at this time. */
  lastWriteMs = lastWriteMs;
  /** The client does not write this key again. */
  sparedKey: string | null = null;
  readonly #world: EtcdWorld;
  readonly #random: SeededRandom;
  readonly #workload: Workload;
  #writeCount = 0;

  constructor(
    time: VirtualTime,
    random: SeededRandom,
    options: SiteOptions & { readonly workload: Workload },
  ) {
    const links = new Links(random.fork());
    this.name = options.name;
    this.links = links;
    this.#workload = options.workload;
    this.#random = random;
    this.#world = {
      clock: time,
      random: random.fork(),
      reaches: (from, to) => links.reaches(from, to),
      latencyMs: (from, to) => links.latencyMs(from, to),
    };
    links.onChange = () => this.cluster.model.linksChanged();
    this.cluster = new Cluster(this.#world, options.data, options.parent ?? null);
    if (options.writeEveryMs !== null) this.#keepWriting(options.writeEveryMs);
  }

  /** Starts a cluster in the place of the stopped one. */
  replaceCluster(data: ClusterData, origin: Origin): void {
    this.cluster.history.end(this.#world.clock.nowMs());
    this.cluster = new Cluster(this.#world, data, this.cluster);
    this.replacements.push({ cluster: this.cluster, origin });
  }

  /** Returns a write that makes one revision. No value occurs twice in a run. */
  nextWrite(): Command {
    this.#writeCount += 1;
    const anyKey = () => {
      const key = `/k${this.#random.integer(1, keyCount)}`;
      return key === this.sparedKey ? '/k0' : key;
    };
    const put = { kind: 'put', key: anyKey(), value: `${this.name} ${this.#writeCount}` } as const;
    const deletion = { kind: 'delete', key: anyKey() } as const;
    const success = this.#random.chance(0.2) && deletion.key !== put.key ? [put, deletion] : [put];
    return { kind: 'transaction', transaction: { conditions: [], success } };
  }

  #keepWriting(everyMs: number): void {
    const { clock } = this.#world;
    const isIdle = this.#random.chance(0.02);
    const writeNow = () => {
      if (clock.nowMs() > this.lastWriteMs) return;
      this.#keepWriting(everyMs);
      void this.#write();
    };
    clock.setTimeout(writeNow, this.#random.integer(1, 2 * everyMs * (isIdle ? 10 : 1)));
  }

  async #write(): Promise<void> {
    const member = this.#random.integer(0, this.cluster.data.hosts.length - 1);
    const transaction =
      this.#workload === 'mixed' &&
      (await repeatedWriteAfter(this.cluster.history.revision, () => this.#grantLease(member)));
    const command: Command = transaction ? { kind: 'transaction', transaction } : this.nextWrite();
    if (await this.cluster.propose(command, member)) this.acknowledged += 1;
  }

  /** If this fails, etcd rejects the write that uses the lease. */
  async #grantLease(member: number): Promise<LeaseId> {
    const leaseId = String(this.#random.integer(1, 2 ** 31));
    await this.cluster.propose({ kind: 'grantLease', leaseId, ttlSeconds: leaseSeconds }, member);
    return leaseId;
  }
}
