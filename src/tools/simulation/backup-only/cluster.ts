import { Caller, type Listener } from '../etcd/caller.ts';
import type { Command } from '../etcd/commands.ts';
import { type DataDir, EtcdDisk } from '../etcd/disk.ts';
import type { RaftMember } from '../etcd/member.ts';
import { EtcdModel } from '../etcd/model.ts';
import type { EtcdProcess } from '../etcd/process.ts';
import { write } from '../etcd/requests.ts';
import type { EtcdWorld } from '../etcd/world.ts';
import { type ClusterData, clientUrlOf, dataDirOf, memberAt } from './cluster-data.ts';
import { TrueHistory } from './history.ts';

/** What a cluster started from, if it took the place of another. */
export type Origin = 'no data' | 'earlier data' | 'bumped export';

/** The members ignore this, because their disks have data. */
const launch = { clusterState: 'existing', initialCluster: '', clusterToken: '' } as const;

/**
 * A cluster that e2d does not manage, from its start until it is restored or replaced. Each has its
 * own model of etcd, because a clone has the cluster ID and the addresses of its original.
 */
export class Cluster {
  readonly model: EtcdModel;
  readonly history: TrueHistory;
  readonly startedMs: number;
  readonly #world: EtcdWorld;
  readonly #disks: readonly EtcdDisk[];
  readonly #processes = new Map<number, EtcdProcess>();
  #data: ClusterData;
  #isStopped = false;

  constructor(world: EtcdWorld, data: ClusterData, parent: Cluster | null) {
    this.#world = world;
    this.#data = { ...data, log: [] };
    this.model = new EtcdModel(world);
    this.startedMs = world.clock.nowMs();
    this.history = new TrueHistory(parent?.history ?? null, this.startedMs);
    this.#disks = data.hosts.map((host) => {
      const disk = new EtcdDisk();
      disk.format(dataDirOf(data, memberAt(host, data.token).id));
      return disk;
    });
    for (const index of data.hosts.keys()) this.startMember(index);
    this.observe();
    this.history.leaveParent();
  }

  /** Everything that the cluster had committed when it was last observed. */
  get data(): ClusterData {
    return this.#data;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  get runningMembers(): readonly RaftMember[] {
    return this.#data.hosts
      .flatMap((host) => this.model.listenerAt(clientUrlOf(host))?.member ?? [])
      .filter(({ process }) => process.isRunning && !process.isPaused);
  }

  /** The data of each member, followed by the data that an operator has moved aside. */
  get dataDirs(): readonly DataDir[] {
    const aside = this.#disks.flatMap((disk) => disk.aside);
    return [...this.#disks, ...aside].flatMap(({ data }) => data ?? []);
  }

  /** Gives a member an intact copy of the data. Unlike a real replacement, it keeps its ID. */
  replaceData({ host, disk, data }: RaftMember): void {
    const index = this.#data.hosts.indexOf(host);
    const { damage: _, ...intact } = data;
    this.member(index)?.kill();
    disk.moveAside('by the operator');
    disk.format({ ...intact, log: [...data.log] });
    this.startMember(index);
  }

  member(index: number): EtcdProcess | undefined {
    return this.#processes.get(index);
  }

  startMember(index: number): void {
    const [disk, host] = [this.#disks[index], this.#data.hosts[index]];
    if (this.#isStopped || !disk || !host || this.member(index)?.isRunning) return;
    const [peerUrl = ''] = memberAt(host, this.#data.token).peerUrls;
    const options = { disk, host, name: host, peerUrl, clientUrl: clientUrlOf(host), launch };
    this.#processes.set(index, this.model.start(options));
  }

  stop(): void {
    this.#isStopped = true;
    for (const member of this.#processes.values()) member.kill();
    this.observe();
  }

  /** Adds the entries that were committed since the last call to the history. */
  observe(): void {
    for (const { data } of this.#disks) {
      const known = this.#data.log.length;
      if (data === null || data.commit <= known) continue;
      const log = data.log.slice(0, data.commit);
      for (const { command } of log.slice(known)) {
        this.history.apply(command, this.#world.clock.nowMs());
      }
      this.#data = { ...this.#data, log, term: data.term };
    }
  }

  /** Sends a command to a member as a client would. Resolves to whether it was acknowledged. */
  async propose(command: Command, index: number): Promise<boolean> {
    const url = clientUrlOf(this.#data.hosts[index] ?? '');
    const caller = this.callerOf(this.model.listenerAt(url), 'client', url);
    const isAcknowledged = await caller.call(write(command, () => true)).catch(() => false);
    this.observe();
    return isAcknowledged;
  }

  /** Returns a connection to one etcd process, which never reaches a later one. */
  callerOf(listener: Listener | null, fromHost: string, url: string): Caller {
    return new Caller({
      world: this.#world,
      fromHost,
      url,
      listenerAt: () => (listener?.process.isRunning ? listener : null),
      nextLeaseId: () => '0',
      onAcknowledged: () => undefined,
    });
  }
}
