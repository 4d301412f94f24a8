import type { EtcdEndpoint, Transaction } from '../../adapters/etcd/client/endpoint.ts';
import { leaseSeconds, repeatedWriteAfter } from './repeated-writes.ts';
import type { SeededRandom } from './seeded-random.ts';
import type { World } from './world.ts';

/** The address of all clients. No partition affects it. */
const clientAddress = '10.0.9.1';
const pauseMs = { least: 500, most: 3_000 };
const timeoutMs = 2_000;

/** A client that writes keys sequentially, each to a random member. */
export class Client {
  /** The number of writes that were acknowledged to this client. */
  acknowledged = 0;
  failures = 0;
  /** While set, the client writes nothing. */
  isIdle = false;
  readonly #world: World;
  readonly #random: SeededRandom;
  readonly #keyPrefix: string;
  #written = 0;

  constructor(world: World, random: SeededRandom, keyPrefix = 'work') {
    this.#keyPrefix = keyPrefix;
    this.#world = world;
    this.#random = random;
    this.#scheduleWrite();
  }

  #scheduleWrite(): void {
    const { time, machines, etcd } = this.#world;
    const write = () => {
      if (this.isIdle || machines.length === 0) return this.#scheduleWrite();
      const { config } = this.#random.pick(machines);
      const endpoint = etcd.endpoint(clientAddress, config.urls.clientAdvertise);
      void this.#write(endpoint).then(() => {
        endpoint.close();
        this.#scheduleWrite();
      });
    };
    time.setTimeout(write, this.#random.integer(pauseMs.least, pauseMs.most));
  }

  async #write(endpoint: EtcdEndpoint): Promise<void> {
    try {
      await endpoint.transact(await this.#nextWrite(endpoint), { timeoutMs });
      this.acknowledged += 1;
    } catch {
      // The write was rejected, lost or timed out, so it was never acknowledged.
      this.failures += 1;
    }
  }

  async #nextWrite(endpoint: EtcdEndpoint): Promise<Transaction> {
    if (this.#world.workload === 'mixed') {
      const { revision } = await endpoint.status({ timeoutMs });
      const grantLease = () => endpoint.grantLease(leaseSeconds, { timeoutMs });
      const repeated = await repeatedWriteAfter(revision, grantLease);
      if (repeated !== null) return repeated;
    }
    this.#written += 1;
    const [key, value] = [`${this.#keyPrefix}/${this.#written % 50}`, String(this.#written)];
    return { conditions: [], success: [{ kind: 'put', key, value }] };
  }
}
