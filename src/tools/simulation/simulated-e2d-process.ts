import type { NodeContext } from '../../../machines/context.ts';
import type { NodeEffects } from '../../../machines/effects.ts';
import type { Identity } from '../../../machines/facts.ts';
import type { NodeEvent } from '../../../machines/node/events.ts';
import type { NodeSettings } from '../../../machines/node/settings.ts';
import type { EtcdEndpoint, WatchOptions } from '../../adapters/etcd/client/endpoint.ts';
import { createEndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { EtcdError } from '../../adapters/etcd/client/etcd-error.ts';
import { createGossip } from '../../adapters/gossip/gossip.ts';
import { pollUntilAborted } from '../../base/clock/polling.ts';
import { PeerGossip, poolConfig } from '../../cluster/peers/peer-gossip.ts';
import { isSingleNode } from '../../cluster/peers/single-node.ts';
import type { DriverEntry } from '../../cluster/shared/effects.ts';
import { toErrorInfo } from '../../cluster/shared/to-error-data.ts';
import { activeNodeActors } from '../../node/actors.ts';
import { type ComposedNode, composeNode } from '../../node/compose.ts';
import { settingsOf } from '../../node/node-settings.ts';
import { cloudNode } from './auto-scaling/cloud-node.ts';
import type { SimulatedTransport } from './gossip-network.ts';
import type { E2dProcess, Machine } from './machine.ts';
import { ProcessTime } from './process-time.ts';
import { SimulatedHost } from './simulated-host.ts';
import { schedulerOn } from './time-scheduler.ts';

/** The endpoint methods that change the cluster. All others only read. */
const mutatingMethods: readonly (keyof EtcdEndpoint)[] = [
  'addLearner',
  'addMember',
  'promote',
  'remove',
  'moveLeader',
  'put',
  'transact',
  'grantLease',
  'revokeLease',
];

type PublishRequest = NodeEffects['publishEndpoints']['input'];

/** The interval at which the real publisher checks the published endpoints. */
const publishIntervalMs = 60_000;

/** The operator reads the context of a restore's past steps. */
const restoring = { active: 'restoringFromSnapshot' } as const;

/** The delay of a late answer. */
const lateReplyMs = { least: 50, most: 3_000 };

/**
 * One e2d process on a simulated machine: the real node on a simulated host and network. All its
 * I/O goes through `reach`, where it may die, be delayed, or never get the result.
 */
export class SimulatedE2dProcess implements E2dProcess {
  readonly machine: Machine;
  readonly time: ProcessTime;
  readonly settings: NodeSettings;
  readonly host: SimulatedHost;
  readonly node: ComposedNode;
  /** Past entries in one state share its first snapshot, except during a restore. */
  readonly entries: DriverEntry[] = [];
  #transport: SimulatedTransport | null = null;

  constructor(
    machine: Machine,
    onStep: (entry: DriverEntry) => void,
    stopped: NodeContext | null = null,
  ) {
    this.machine = machine;
    const { world, config, random } = machine;
    this.time = new ProcessTime(world.time, machine.clockRate);
    this.time.wallSkewMs = machine.wallSkewMs;
    const randomValues = { nonce: random.hexadecimal(16), jitter: random.next() };
    const cloud = machine.instance && cloudNode(this, machine.instance, stopped);
    this.settings = settingsOf(config, { ...randomValues, ...cloud?.start });
    const endpoints = createEndpointPool({}, (url) => this.#endpoint(url));
    this.host = new SimulatedHost(this, endpoints);
    this.node = composeNode({
      config,
      settings: this.settings,
      actors: activeNodeActors,
      clock: this.time,
      scheduler: schedulerOn(this.time),
      host: this.host,
      endpoints,
      meetPeers: (identity) => this.#startGossip(identity, cloud?.discover),
      publishEndpoints: (request, signal) => this.#publish(request, signal),
      ...(cloud?.operations ?? { awaitMachinesGone: never, isTerminated: async () => false }),
      toErrorInfo,
      record: (entry) => {
        this.#record(entry);
        this.host.snapshots?.expectLastSnapshot(entry.snapshot);
        if (machine.resultsTwice) this.#duplicateResult(entry);
        onStep(entry);
      },
    });
    cloud?.attach(this.node);
  }

  /** Starts the node. `onEnd` is called once it has exited and released its resources. */
  begin(onEnd: () => void): void {
    const { driver } = this.node;
    driver.start();
    void driver.ended.then(async () => {
      await this.node.release();
      this.#terminate();
      onEnd();
    });
  }

  /** Stops the process like SIGKILL. None of its pending work continues. */
  kill(): void {
    this.#terminate();
  }

  /**
   * Performs I/O for this process. If it is an effect, the process may die just before or after it.
   * A paused process gets the result late, and a dead one never.
   */
  async reach<T>(action: () => Promise<T>, isEffect: boolean): Promise<T> {
    if (this.time.hasEnded || (isEffect && this.#crashesNow('before'))) return never();
    const outcome = await action().then(
      (value) => () => value,
      (error: unknown) => () => {
        throw error;
      },
    );
    if (isEffect && this.#crashesNow('after')) return never();
    return new Promise((resolve, reject) => {
      const deliver = () => {
        try {
          resolve(outcome());
        } catch (error) {
          reject(error);
        }
      };
      this.time.whenRunning(deliver);
    });
  }

  /** Keeping every context until the replay would make garbage collection much slower. */
  #record(entry: DriverEntry): void {
    const { entries } = this;
    const [earlier, last] = [entries.at(-2), entries.at(-1)];
    if (
      earlier &&
      last?.snapshot.value === earlier.snapshot.value &&
      !last.snapshot.matches(restoring)
    ) {
      const { effects, actor, seq, atMs, event } = last;
      entries[entries.length - 1] = {
        snapshot: earlier.snapshot,
        effects,
        actor,
        seq,
        atMs,
        event,
      };
    }
    entries.push(entry);
  }

  #duplicateResult({ event }: DriverEntry): void {
    if (!event.type.startsWith('xstate.done.actor.')) return;
    const { random } = this.machine;
    const resend = () => this.node.driver.send(event as unknown as NodeEvent);
    this.time.setTimeout(resend, random.integer(lateReplyMs.least, lateReplyMs.most));
  }

  #crashesNow(when: 'before' | 'after'): boolean {
    const point = this.machine.crashPoint;
    if (point === null || point.when !== when) return false;
    if (point.isOfRestore && !this.#isRestoring) return false;
    point.left -= 1;
    if (point.left > 0) return false;
    this.machine.crashPoint = null;
    this.machine.killE2d();
    return true;
  }

  get #isRestoring(): boolean {
    const { context } = this.node.driver.snapshot;
    return context.path === 'restore-from-snapshot' && context.backup.last === null;
  }

  #endpoint(url: string): EtcdEndpoint {
    const { world, address } = this.machine;
    const endpoint = world.etcd.endpoint(address, url);
    const calls = Object.entries(endpoint).flatMap(([name, method]: [string, unknown]) => {
      if (typeof method !== 'function' || name === 'close') return [];
      const isEffect = mutatingMethods.some((mutating) => mutating === name);
      const call = (...args: unknown[]) =>
        this.reach(() => this.#callWithFaults(() => method(...args)), isEffect);
      return [[name, call] as const];
    });
    const watch = (options: WatchOptions) => this.#watch(endpoint, options);
    return { ...endpoint, ...Object.fromEntries(calls), watch };
  }

  /** Each watch response is subject to the same faults as the answer to a call. */
  async #watch(endpoint: EtcdEndpoint, options: WatchOptions): ReturnType<EtcdEndpoint['watch']> {
    const ask = <T>(call: () => Promise<T>) => this.reach(() => this.#callWithFaults(call), false);
    const answers = (await ask(() => endpoint.watch(options)))[Symbol.asyncIterator]();
    return { [Symbol.asyncIterator]: () => ({ next: () => ask(() => answers.next()) }) };
  }

  /** Calls etcd. The answer may be delayed, or lost although the call was applied. */
  async #callWithFaults<T>(call: () => Promise<T>): Promise<T> {
    const { answersLost, answersLate, random } = this.machine;
    const answer = await call();
    if (answersLost > 0 && random.chance(answersLost)) {
      throw new EtcdError('deadline', 'The answer was lost.');
    }
    if (answersLate > 0 && random.chance(answersLate)) {
      await this.machine.world.passed(random.integer(lateReplyMs.least, lateReplyMs.most));
    }
    return answer;
  }

  async #startGossip(
    identity: Identity,
    discover?: (peers: PeerGossip) => void,
  ): Promise<PeerGossip> {
    const { world, config, random } = this.machine;
    const gossipConfig = poolConfig(config, identity.name);
    this.#transport = world.network.transport(gossipConfig.bind, this.time);
    const deps = { clock: this.time, random: random.fork(), transport: this.#transport };
    const pool = createGossip(gossipConfig, deps);
    const listensOnly = isSingleNode(config, identity);
    const started = PeerGossip.start(identity.name, pool, { listensOnly });
    if (discover) discover(await started);
    return started;
  }

  #publish({ endpoints }: PublishRequest, signal: AbortSignal): Promise<never> {
    const { name, world } = this.machine;
    const publishedEvent = { kind: 'endpointsPublished', machine: name, endpoints } as const;
    const poll = async () => {
      await this.reach(async () => world.happened(publishedEvent), true);
      return publishIntervalMs;
    };
    return pollUntilAborted(poll, this.time, signal);
  }

  #terminate(): void {
    this.time.end();
    this.#transport?.vanish();
  }
}

function never<T>(): Promise<T> {
  return new Promise(() => undefined);
}
