import type { ClusterId, Member, MemberId } from '../../../../machines/facts.ts';
import { isSameAddress } from '../../../../machines/quorum.ts';
import type { EtcdEndpoint, LeaseId } from '../../../adapters/etcd/client/endpoint.ts';
import { hasRepeatedValues } from '../repeated-writes.ts';
import { Caller, type Listener } from './caller.ts';
import type { DataDir, EtcdDisk } from './disk.ts';
import { allLogsOf, electableLog, latestMembers, logsOf, replayLog } from './durability.ts';
import { randomElectionTimeoutMs, transferTo } from './election.ts';
import { createSimulatedEndpoint } from './endpoint.ts';
import type { AcknowledgedWrite, ConfigChangeEvent } from './events.ts';
import { RaftGroup } from './group.ts';
import { RaftMember } from './member.ts';
import { type EtcdProcess, SimulatedProcess } from './process.ts';
import { write } from './requests.ts';
import { type StartOptions, startUp } from './start-up.ts';
import { heartbeatMs, readyTimeoutMs } from './timing.ts';
import { type EtcdWorld, hostOf } from './world.ts';
import { writesIn } from './writes.ts';

export interface EtcdModelOptions {
  /** How many entries per second a lagging member receives from its leader. */
  readonly catchUpEntriesPerSecond?: number;
  /** The time from launch until etcd reads its data. */
  readonly startUpMs?: number;
  readonly etcdVersion?: string;
  /** Called when a leader appends a membership change, regardless of who requested it. */
  readonly onConfigChange?: (event: ConfigChangeEvent) => void;
  /** Returns the model that runs the etcd of a host, if another deployment shares the network. */
  readonly modelAt?: (host: string) => EtcdModel;
}

/** The true state of a cluster, which no node can see. */
export interface ClusterView {
  /** The member list after the latest committed change. */
  readonly members: readonly Member[];
  readonly processes: readonly ProcessView[];
}

export interface ProcessView {
  readonly pid: number;
  readonly host: string;
  readonly memberId: MemberId;
  readonly role: 'follower' | 'candidate' | 'leader';
  readonly leaderId: MemberId | null;
  readonly term: number;
  readonly lastIndex: number;
  readonly commit: number;
  readonly applied: number;
  readonly paused: boolean;
  readonly isDefragmenting: boolean;
}

interface Instance extends Listener {
  readonly options: StartOptions;
  member: RaftMember | null;
  group: RaftGroup | null;
}

/** All etcd processes of a simulated deployment, across all clusters. */
export class EtcdModel {
  readonly #world: EtcdWorld;
  readonly #options: EtcdModelOptions;
  readonly #groups = new Map<ClusterId, RaftGroup>();
  readonly #instances = new Set<Instance>();
  readonly #disks = new Set<EtcdDisk>();
  readonly #acknowledged: AcknowledgedWrite[] = [];
  #lastPid = 1_000;
  #lastProposal = 0;
  #lastLease = 7_587_800_000_000_000_000n;

  constructor(world: EtcdWorld, options: EtcdModelOptions = {}) {
    this.#world = world;
    this.#options = options;
  }

  /** All writes that were acknowledged to a caller, oldest first. */
  get acknowledged(): readonly AcknowledgedWrite[] {
    return this.#acknowledged;
  }

  /** Launches an etcd process. It resumes from its data, forms or joins a cluster, or exits. */
  start(options: StartOptions): EtcdProcess {
    const { clock } = this.#world;
    this.#lastPid += 1;
    const process = new SimulatedProcess(this.#lastPid, options.host, clock);
    const instance: Instance = { process, options, member: null, group: null };
    const isAddressInUse = [...this.#instances].some(
      ({ options: { peerUrl, clientUrl } }) =>
        isSameAddress(peerUrl, options.peerUrl) || isSameAddress(clientUrl, options.clientUrl),
    );
    this.#disks.add(options.disk);
    const startUpMs = this.#options.startUpMs ?? 100;
    if (isAddressInUse) {
      const message = 'The address is already in use.';
      process.later(startUpMs, () => process.end('port-taken', message));
      return process;
    }
    this.#instances.add(instance);
    process.addExitListener(() => this.#instances.delete(instance));
    process.later(startUpMs, () => this.#startUp(instance));
    return process;
  }

  /** Tells whether any etcd process listens at the address of this client URL. */
  isTaken(clientUrl: string): boolean {
    return [...this.#instances].some(({ options }) => isSameAddress(options.clientUrl, clientUrl));
  }

  /** Connects a client on a host to a member's client URL. The caller must close the endpoint. */
  endpoint(fromHost: string, clientUrl: string): EtcdEndpoint {
    const model = this.#options.modelAt?.(hostOf(clientUrl)) ?? this;
    return createSimulatedEndpoint(model.#caller(fromHost, clientUrl));
  }

  /** Makes a client overwrite keys until their old revisions use this many bytes. */
  async flood(fromHost: string, clientUrl: string, bytes: number): Promise<void> {
    const caller = this.#caller(fromHost, clientUrl);
    const flood = write({ kind: 'flood', bytes }, () => undefined);
    await caller.call(flood).finally(() => caller.close());
  }

  /** Returns the process that serves this client URL now. */
  listenerAt(clientUrl: string): Listener | null {
    return this.#listener(({ options }) => serves(options, clientUrl));
  }

  #caller(fromHost: string, clientUrl: string): Caller {
    return new Caller({
      world: this.#world,
      fromHost,
      url: clientUrl,
      listenerAt: (url) => this.listenerAt(url),
      nextLeaseId: () => this.#nextLeaseId(),
      onAcknowledged: (writes) =>
        this.#acknowledged.push(
          ...writes.map((one) => (hasRepeatedValues(one.key) ? { ...one, value: null } : one)),
        ),
    });
  }

  /** Must be called whenever the result of `EtcdWorld.reaches` may have changed. */
  linksChanged(): void {
    for (const group of this.#groups.values()) group.linksChanged();
  }

  /** The ids of all clusters in which a member ever ran. */
  get clusterIds(): Iterable<ClusterId> {
    return this.#groups.keys();
  }

  clusters(): ReadonlyMap<ClusterId, ClusterView> {
    const views = new Map<ClusterId, ClusterView>();
    for (const [clusterId, { members }] of this.#groups) {
      const logs = allLogsOf(this.#disks, clusterId);
      views.set(clusterId, {
        members: latestMembers(logs),
        processes: [...members].map(viewOf),
      });
    }
    return views;
  }

  /** Returns the keys and values in the log that `electable` finds. */
  durable(clusterId: ClusterId): ReadonlyMap<string, string> {
    const log = this.electable(clusterId);
    if (log === null) return new Map();
    const { keys } = replayLog({ log: log.log, commit: log.commit }, 'whole');
    return new Map([...keys].map(([key, { value }]) => [key, value]));
  }

  /**
   * Returns the data whose log the voters would elect from the current disks, or null if none is
   * left.
   */
  electable(clusterId: ClusterId): DataDir | null {
    return electableLog(logsOf(this.#disks, clusterId));
  }

  /**
   * Returns all writes in the log that `electable` finds, including overwritten ones, as
   * `writeName` names them.
   */
  durableWrites(clusterId: ClusterId): ReadonlySet<string> {
    const log = this.electable(clusterId);
    return log === null ? new Set() : writesIn(log.log);
  }

  #startUp(instance: Instance): void {
    const { process, options } = instance;
    const peerAt = (url: string) => this.#listener((other) => other.options.peerUrl === url);
    const run = (data: DataDir) => this.#run(instance, data);
    const clusterVersionAt = (peer: RaftMember) => this.#group(peer.clusterId).version.seenBy(peer);
    startUp({ world: this.#world, process, options, peerAt, clusterVersionAt, run });
  }

  #run(instance: Instance, data: DataDir): void {
    const { process, options } = instance;
    const { disk, name, peerUrl, clientUrl } = options;
    if (disk.data === null) disk.format(data);
    const version = options.version ?? this.#options.etcdVersion ?? '3.6.14';
    const hasTls = options.tls !== undefined;
    const urls = { peerUrl, clientUrl };
    const member = new RaftMember({ process, disk, data, name, ...urls, hasTls, version });
    const group = this.#group(data.clusterId);
    instance.member = member;
    instance.group = group;
    process.onChange = () => group.linksChanged();
    process.onStop = () => transferLeadershipOnStop(group, member);
    process.later(readyTimeoutMs, () => process.serve());
    // A single voter does not wait for an election timeout.
    const isSoleVoter = member.isVoter && member.config.voters.length === 1;
    const electionDelayMs = isSoleVoter ? heartbeatMs : randomElectionTimeoutMs(group);
    member.electionAtMs = this.#world.clock.nowMs() + electionDelayMs;
    group.join(member);
  }

  #group(clusterId: ClusterId): RaftGroup {
    const existing = this.#groups.get(clusterId);
    if (existing !== undefined) return existing;
    const group = new RaftGroup({
      world: this.#world,
      clusterId,
      catchUpEntriesPerSecond: this.#options.catchUpEntriesPerSecond ?? 5_000,
      nextProposalId: () => {
        this.#lastProposal += 1;
        return this.#lastProposal;
      },
      onConfigChange: (event) => this.#options.onConfigChange?.(event),
    });
    this.#groups.set(clusterId, group);
    return group;
  }

  #listener(matches: (instance: Instance) => boolean): Instance | null {
    for (const instance of this.#instances) if (matches(instance)) return instance;
    return null;
  }

  #nextLeaseId(): LeaseId {
    this.#lastLease += 1n;
    return String(this.#lastLease);
  }
}

function serves({ clientUrl, tls }: StartOptions, url: string): boolean {
  return tls?.isMigrating ? isSameAddress(clientUrl, url) : clientUrl === url;
}

/** Transfers leadership to another voter, if possible, before the leader stops gracefully. */
function transferLeadershipOnStop(group: RaftGroup, member: RaftMember): void {
  if (!member.isLeader) return;
  member.config.voters.some(({ id }) => id !== member.id && transferTo(group, member, id));
}

function viewOf(member: RaftMember): ProcessView {
  const { id, process, role, leaderId, data, applied } = member;
  return {
    pid: process.pid,
    host: process.host,
    memberId: id,
    role,
    leaderId,
    term: data.term,
    lastIndex: data.log.length,
    commit: data.commit,
    applied,
    paused: process.isPaused,
    isDefragmenting: member.isDefragmenting,
  };
}
