import type { ClusterId, MemberId } from '../../../../machines/facts.ts';
import type { LeaseId } from '../../../adapters/etcd/client/endpoint.ts';
import type { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { ClusterConfig } from './cluster-config.ts';
import type { LogEntry } from './commands.ts';
import { type DataDir, type EtcdDisk, lastIndex } from './disk.ts';
import { replayLog } from './durability.ts';
import type { SimulatedProcess } from './process.ts';
import { type ApplyResult, StateMachine } from './state-machine.ts';

/** The progress of one member's log, as far as the leader knows it. */
export interface Progress {
  /** The index up to which the member is known to hold the leader's log. */
  match: number;
  /** The commit index last sent to the member. */
  commitSent: number;
  /** True while a message to the member is in flight. The leader sends one at a time. */
  inFlight: boolean;
}

/** The state that a leader keeps for its term. */
export interface Leadership {
  readonly term: number;
  readonly sinceMs: number;
  /** The index of the entry that began the term. */
  readonly firstIndex: number;
  readonly progress: Map<MemberId, Progress>;
  /** The index that must be applied before another membership change is accepted. */
  pendingConfigIndex: number;
  /** When the leader steps down for lack of a quorum. Infinity while it has one. */
  stepDownAtMs: number;
  /** When each lease expires. */
  readonly leaseEndsMs: Map<LeaseId, number>;
  /** The target of a leadership transfer. No proposal is accepted while this is set. */
  transferTo: MemberId | null;
}

export type Outcome = ApplyResult | EtcdError;

interface MemberOptions {
  readonly process: SimulatedProcess;
  readonly disk: EtcdDisk;
  readonly data: DataDir;
  readonly name: string;
  readonly peerUrl: string;
  readonly clientUrl: string;
  /** True if the member has certificates, so it can connect to members that use TLS. */
  readonly hasTls: boolean;
  readonly version: string;
}

/** One running member: its Raft state and its applied keys. */
export class RaftMember {
  readonly id: MemberId;
  readonly clusterId: ClusterId;
  readonly process: SimulatedProcess;
  readonly disk: EtcdDisk;
  readonly data: DataDir;
  readonly name: string;
  readonly peerUrl: string;
  readonly clientUrl: string;
  readonly hasTls: boolean;
  readonly version: string;
  /** True if this process has joined, and so gets the leader's database. */
  readonly isNew: boolean;
  readonly machine = new StateMachine();
  role: 'follower' | 'candidate' | 'leader' = 'follower';
  leaderId: MemberId | null = null;
  /** The state of its leadership, or null unless it is the leader. */
  leading: Leadership | null = null;
  lastHeardMs = Number.NEGATIVE_INFINITY;
  /** When the member starts an election. Infinity while it hears from its leader. */
  electionAtMs = Number.POSITIVE_INFINITY;
  /** When it next publishes its name and client URL. Infinity once that has succeeded. */
  publishAtMs = 0;
  /** The index of the last applied entry. */
  applied = 0;
  isDefragmenting = false;
  /** Called when it stops being the leader. */
  onStepDown: () => void = () => undefined;
  /** Called after each entry that is applied. */
  onApplied: (entry: LogEntry, outcome: Outcome) => void = () => undefined;
  readonly #leaderLostListeners = new Set<() => void>();
  readonly #proposals = new Map<number, (outcome: Outcome) => void>();
  #applyWaiters: { readonly index: number; readonly run: () => void }[] = [];

  constructor(options: MemberOptions) {
    const { process, disk, data, name, peerUrl, clientUrl, hasTls, version } = options;
    this.id = data.memberId;
    this.clusterId = data.clusterId;
    this.process = process;
    this.disk = disk;
    this.data = data;
    this.name = name;
    this.peerUrl = peerUrl;
    this.clientUrl = clientUrl;
    this.hasTls = hasTls;
    this.version = version;
    this.isNew = lastIndex(data) === 0;
    this.#apply();
  }

  get config(): ClusterConfig {
    return this.machine.config;
  }

  get isVoter(): boolean {
    return this.config.isVoter(this.id);
  }

  get isLeader(): boolean {
    return this.leading !== null;
  }

  get host(): string {
    return this.process.host;
  }

  /** The revision that an intact member has at this member's applied index. */
  get trueRevision(): number {
    if (!this.machine.hasSkippedWrites) return this.machine.revision;
    return replayLog({ log: this.data.log, commit: this.applied }, 'committed').revision;
  }

  /** Returns whether a disk write succeeds, and stops the process if it fails. */
  write(): boolean {
    if (this.disk.data !== this.data) {
      this.process.end('crashed', 'The data directory disappeared while etcd was running.');
    } else if (this.disk.full) {
      this.process.end('disk-full', 'The disk of the data directory is full.');
    } else if (this.disk.ioError === 'EIO' || this.disk.ioError === 'EROFS') {
      // EACCES has no effect here, because permissions are not checked on open files.
      this.process.end('crashed', `The disk rejects writes (${this.disk.ioError}).`);
    }
    return this.process.isRunning;
  }

  become(role: 'follower' | 'candidate', leaderId: MemberId | null): void {
    const { leaderId: before, leading } = this;
    this.role = role;
    this.leading = null;
    this.leaderId = leaderId;
    if (leading !== null) this.onStepDown();
    if (before === null || before === leaderId) return;
    for (const notifyLost of [...this.#leaderLostListeners]) notifyLost();
  }

  defragment(): void {
    this.data.defragmentedAt = this.applied;
    this.machine.size.defragment();
  }

  /** Enters a newer term with no vote and no leader. Returns false if the disk write fails. */
  enterTerm(term: number): boolean {
    if (!this.write()) return false;
    this.data.term = term;
    this.data.votedFor = null;
    this.become('follower', null);
    return true;
  }

  lead(leadership: Leadership): void {
    this.role = 'leader';
    this.leaderId = this.id;
    this.leading = leadership;
    this.electionAtMs = Number.POSITIVE_INFINITY;
  }

  /** Applies what is committed, up to what the log holds. */
  commitTo(index: number): void {
    const commit = Math.min(index, lastIndex(this.data));
    if (commit <= this.data.commit) return;
    this.data.commit = commit;
    this.#apply();
  }

  /** Calls `done` with the outcome of a proposal, when its entry is applied here. */
  awaitProposal(id: number, done: (outcome: Outcome) => void): void {
    this.#proposals.set(id, done);
  }

  settleProposal(id: number, outcome: Outcome): void {
    const done = this.#proposals.get(id);
    this.#proposals.delete(id);
    done?.(outcome);
  }

  whenApplied(index: number, run: () => void): void {
    if (this.applied >= index) run();
    else this.#applyWaiters.push({ index, run });
  }

  /**
   * Calls the listener when this member's leader is lost or replaced. Returns the function that
   * removes the listener.
   */
  onLeaderLost(listener: () => void): () => void {
    this.#leaderLostListeners.add(listener);
    return () => this.#leaderLostListeners.delete(listener);
  }

  #apply(): void {
    while (this.applied < this.data.commit) {
      const entry = this.data.log[this.applied];
      if (entry === undefined) break;
      this.applied = entry.index;
      const outcome = this.machine.apply(entry.command);
      if (entry.index === this.data.defragmentedAt) this.machine.size.defragment();
      if (entry.index === this.data.damage?.index) this.machine.damage(this.data.damage);
      if (entry.proposalId !== null) this.settleProposal(entry.proposalId, outcome);
      this.onApplied(entry, outcome);
    }
    if (this.#applyWaiters.length === 0) return;
    const due = this.#applyWaiters.filter(({ index }) => index <= this.applied);
    this.#applyWaiters = this.#applyWaiters.filter(({ index }) => index > this.applied);
    for (const { run } of due) run();
  }
}
