import type { EtcdChecksum } from '../../../machines/desired-state.ts';
import type { EtcdLaunch } from '../../../machines/facts.ts';
import type { Finding } from '../../../machines/preflight/finding.ts';
import type { LaunchStep } from '../../../machines/preflight/versions.ts';
import type { EtcdProcess, ProcessActivity } from '../../adapters/etcd/process/etcd-process.ts';
import type { RunningEtcd } from '../../adapters/etcd/process/running-etcd.ts';
import type { StartedFlags } from '../../adapters/etcd/process/started-flags.ts';
import type { RunsHost, SnapshotManager } from '../backup/host.ts';
import type { DiskHost } from '../disk/host.ts';
import type { JoinHost } from '../membership/host.ts';
import type { NodeResources } from '../shared/resources.ts';

export interface FoundEtcd {
  readonly version: string;
  /** The version that last ran on this node's data; null when that is not known. */
  readonly last: string | null;
}

/** The launches of etcd that a request needs on each member, in order. */
export interface LaunchPlan {
  readonly steps: readonly LaunchStep[];
  /** True if etcd starts on a copy of the keys, and not on the member's current data. */
  readonly isCopy?: boolean;
}

/** The checksums in a release's `SHA256SUMS`, or why they could not be read. */
export type PublishedChecksum =
  | EtcdChecksum
  | {
      readonly problem: string;
      /** True if a retry cannot help: there is no such file, or the mirror does not use HTTPS. */
      readonly isPermanent?: boolean | undefined;
    };

/** Reads this member's Raft log on disk, while etcd runs. */
export interface RaftLogReader {
  /** The index of the last v2 request that etcd would replay at its next start, or null. */
  lastV2Entry(signal: AbortSignal): Promise<number | null>;
  /** The index of the newest Raft snapshot, or 0. */
  snapshotIndex(): Promise<number>;
}

/** Where a node finds the etcd releases that are not installed. */
interface ReleaseSource {
  readonly cacheDir: string;
  publishedChecksum(version: string, signal: AbortSignal): Promise<PublishedChecksum>;
}

export interface HostLaunch extends EtcdLaunch {
  /** S38: the data must be compared with the other members', even after an orderly exit. */
  readonly isInDoubt?: true;
}

/** The node's etcd binaries and processes, on a real or a simulated machine. */
export interface EtcdHost extends JoinHost, RunsHost {
  /**
   * Finds or installs etcd. Unless the operator chose another, it has the minor version that last
   * ran here, so that nothing is upgraded by accident (S23).
   */
  findEtcd(signal: AbortSignal): Promise<FoundEtcd>;
  /** Returns the version that a new node with these options would run, or null if it has none. */
  installedVersion(signal: AbortSignal): Promise<string | null>;
  /** Fetches the binaries of this version for a later launch. A running etcd is not affected. */
  fetchEtcd(version: string, signal: AbortSignal): Promise<void>;
  /** Absent on a host that downloads nothing. */
  readonly releases?: ReleaseSource;
  /** Absent on a host that has no real WAL. */
  readonly raftLog?: RaftLogReader;
  /** S27: checks that etcd would start here. Absent on a host that has no real binaries. */
  preflight?(plan: LaunchPlan, signal: AbortSignal): Promise<readonly Finding[]>;
  /** The flags of the etcd process, from its arguments, variables or config file, while it runs. */
  runningFlags?(): StartedFlags | undefined;
  /**
   * Adopts the etcd of this node that still runs on the data dir; null when there is none (S16).
   */
  adoptEtcd(name: string): Promise<EtcdProcess | null>;
  /**
   * First checks that the etcd binary is still the one that was found, and searches again if not.
   */
  launchEtcd(launch: HostLaunch, name: string, signal: AbortSignal): Promise<EtcdProcess>;
  /** Checks an unresponsive etcd process for signs of life. */
  processActivity(pid: number): Promise<ProcessActivity>;
  /** Returns the database whose lock etcd waits for. Absent on a host without real processes. */
  lockedDatabase?(pid: number): string | null;
}

/** A launch as the node's configuration and the cluster's settings define it. */
export interface WantedLaunch {
  readonly args: readonly string[];
  /** The same for a plain restart, which does not vary with the state of the cluster. */
  readonly restartArgs: readonly string[];
  readonly version: string;
}

/** S32: what a launch must respect if etcd ran here before e2d. `AdoptionLegacy` implements it. */
export interface Legacy {
  readonly runningFlags: StartedFlags | undefined;
  noteRunning(pid: number, exited: Promise<unknown>): Promise<void>;
  firstRestart(): Promise<{
    argumentsFor(wanted: WantedLaunch): readonly string[];
    check(launched: RunningEtcd, wanted: WantedLaunch): Promise<void>;
  } | null>;
}

interface KnowsContradictions {
  readonly snapshots: Pick<SnapshotManager, 'isContradicted'> | null;
}

export type MemberResources = NodeResources<EtcdHost & DiskHost & KnowsContradictions>;
