import type { ClusterId, MemberId } from '../../../../machines/facts.ts';
import type { LogEntry } from './commands.ts';
import type { Damage } from './damage.ts';
import type { Keyspace } from './keyspace.ts';

/** The data that etcd keeps on disk. The log is never compacted: entry `i` is at `log[i - 1]`. */
export interface DataDir {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  term: number;
  votedFor: MemberId | null;
  readonly log: LogEntry[];
  /** The index up to which entries are known to be committed; all of them are applied. */
  commit: number;
  /** The index of the last entry that was applied before the database was last defragmented. */
  defragmentedAt?: number;
  damage?: Damage;
}

/** Data that was renamed out of the data directory instead of being deleted. */
export interface MovedAside {
  readonly reason: string;
  readonly data: DataDir | null;
  readonly corrupt: boolean;
}

export interface StagedData {
  readonly planId: string;
  readonly data: DataDir;
}

/** A transient error. The data is intact, but cannot be used right now. */
export type DiskErrorCode = 'EACCES' | 'EIO' | 'EROFS';

/** The contents of one file system at the path of a data directory. */
interface Volume {
  /** True if etcd was started here but wrote no data, so only its directory exists. */
  hasLeftovers: boolean;
  data: DataDir | null;
  isCorrupt: boolean;
  staged: StagedData | null;
  /** The data that was moved aside, oldest first. */
  readonly aside: MovedAside[];
  /** Snapshots downloaded for a restore, by hash. */
  readonly fetched: Map<string, Keyspace>;
  /** The last log index before the disk was rolled back to an older copy. */
  reached: number;
  /** The number of times that the data here was replaced or damaged. */
  changes: number;
}

/** The contents of a disk at one point in time. */
export interface DiskCopy extends Pick<Volume, 'data' | 'isCorrupt' | 'hasLeftovers'> {
  readonly lostLogs: ReadonlyMap<MemberId, number>;
}

/**
 * The disk of one data directory. It outlives the processes that use it. A process whose data is
 * removed exits at its next write. While the disk is unmounted, the path shows the mount point, a
 * writable directory that is initially empty.
 */
export class EtcdDisk {
  /** Writes fail while this is set. */
  full = false;
  ioError: DiskErrorCode | null = null;
  /** How long each write takes to become durable. */
  fsyncDelayMs = 0;
  /** How often the whole disk was lost or rolled back. */
  wiped = 0;
  #volume = emptyVolume();
  #mountPoint = emptyVolume();
  /** The number of active faults that keep the disk unmounted. */
  #unmountCount = 0;
  /** For each member, the length of the longest log that this disk has lost. */
  #lostLogs = new Map<MemberId, number>();

  get isMounted(): boolean {
    return this.#unmountCount === 0;
  }

  /** Unmounts the disk until the returned function is called. */
  unmount(): () => void {
    this.#unmountCount += 1;
    return () => {
      this.#unmountCount -= 1;
    };
  }

  /** True if ending one more fault mounts an empty disk over data in the mount point. */
  get wouldHideData(): boolean {
    const { data, isCorrupt } = this.#volume;
    return (
      this.#unmountCount === 1 && this.#mountPoint.data !== null && data === null && !isCorrupt
    );
  }

  get #visibleVolume(): Volume {
    return this.isMounted ? this.#volume : this.#mountPoint;
  }

  get data(): DataDir | null {
    return this.#visibleVolume.data;
  }

  /** The state of the data that etcd would find once all transient errors are over. */
  get state(): 'none' | 'readable' | 'unreadable' {
    if (this.#visibleVolume.isCorrupt) return 'unreadable';
    return this.data === null ? 'none' : 'readable';
  }

  /** The data on the disk, mounted or not. Null if it is missing, damaged or rolled back. */
  get kept(): DataDir | null {
    const { data, isCorrupt, reached } = this.#volume;
    return data === null || isCorrupt || lastIndex(data) < reached ? null : data;
  }

  /** True if the log on the disk is shorter than one that its member once had here. */
  get isOlderCopy(): boolean {
    const { data } = this.#volume;
    return data !== null && lastIndex(data) < (this.#lostLogs.get(data.memberId) ?? 0);
  }

  #recordLostLogs(): void {
    for (const { data } of [this.#volume, ...this.#volume.aside]) {
      if (data === null) continue;
      const longest = Math.max(lastIndex(data), this.#lostLogs.get(data.memberId) ?? 0);
      this.#lostLogs.set(data.memberId, longest);
    }
  }

  /** All undamaged data on the disk and on its mount point, whichever is visible now. */
  get everything(): readonly DataDir[] {
    return [this.#volume, this.#mountPoint].flatMap(({ data, isCorrupt }) =>
      data === null || isCorrupt ? [] : [data],
    );
  }

  /** Checks whether this data is still here, in place or moved aside. */
  holds(data: DataDir): boolean {
    return [this.#volume, this.#mountPoint].some(
      (volume) => volume.data === data || volume.aside.some((moved) => moved.data === data),
    );
  }

  get hasLeftovers(): boolean {
    return this.#visibleVolume.hasLeftovers;
  }

  set hasLeftovers(value: boolean) {
    this.#visibleVolume.hasLeftovers = value;
  }

  /** Snapshots downloaded for a restore, by hash. */
  get fetched(): Map<string, Keyspace> {
    return this.#visibleVolume.fetched;
  }

  /** The data moved aside, oldest first. Only a lost or rolled-back disk removes it. */
  get aside(): readonly MovedAside[] {
    return this.#visibleVolume.aside;
  }

  /** A token that changes whenever the data is replaced or damaged. Null if there is no data. */
  get stamp(): string | null {
    const location = this.isMounted ? 'disk' : 'folder';
    return this.isEmpty ? null : `${location} ${this.wiped} ${this.#visibleVolume.changes}`;
  }

  get isEmpty(): boolean {
    return this.state === 'none';
  }

  /** Simulates losing the disk and everything on it. */
  wipe(): void {
    this.#recordLostLogs();
    this.#volume = emptyVolume();
    this.#mountPoint = emptyVolume();
    this.wiped += 1;
  }

  /** Damages the data, so that the next start of etcd cannot use it. */
  corrupt(): void {
    this.#visibleVolume.isCorrupt = true;
    this.#visibleVolume.changes += 1;
  }

  copy(): DiskCopy {
    const { data, isCorrupt, hasLeftovers } = this.#volume;
    const lostLogs = new Map(this.#lostLogs);
    return { data: data && { ...data, log: [...data.log] }, isCorrupt, hasLeftovers, lostLogs };
  }

  /** Replaces the disk with an older copy. Later writes are lost. */
  rollBack({ data, isCorrupt, hasLeftovers }: DiskCopy, reached = 0): void {
    this.#recordLostLogs();
    this.#volume = { ...emptyVolume(), data, isCorrupt, hasLeftovers, reached };
    this.wiped += 1;
  }

  /** Rolls the disk back together with all other machines, so that no disk is behind another. */
  rollBackWithCluster(copy: DiskCopy): void {
    this.rollBack(copy);
    this.#lostLogs = new Map(copy.lostLogs);
  }

  moveAside(reason: string): void {
    const { data, isCorrupt, aside } = this.#visibleVolume;
    this.hasLeftovers = false;
    if (this.isEmpty) return;
    aside.push({ reason, data, corrupt: isCorrupt });
    this.#visibleVolume.data = null;
    this.#visibleVolume.isCorrupt = false;
    this.#visibleVolume.reached = 0;
  }

  /** Moves aside restored data that has never had a leader. */
  moveUnusedRestoreAside(): void {
    const { data, aside } = this.#visibleVolume;
    if (!aside.some(({ reason }) => reason === 'restored')) throw new Error('ENOENT: no way back');
    if (data !== null && hadLeader(data)) throw new Error('it has had a leader');
    this.moveAside('unfollowed');
  }

  /** Puts back the data that the latest restore replaced. */
  restorePreviousData(): DataDir {
    const { aside } = this.#visibleVolume;
    const at = aside.findLastIndex(({ reason }) => reason === 'restored');
    const data = aside[at]?.data ?? null;
    if (data === null) throw new Error('ENOENT: no way back');
    aside.splice(at, 1);
    this.format(data);
    return data;
  }

  /** Restored data that is staged next to the data directory and not in use yet. */
  get staged(): StagedData | null {
    return this.#visibleVolume.staged;
  }

  stage(staged: StagedData): void {
    this.#visibleVolume.staged = staged;
  }

  /** Renames the staged data into the data directory. It never replaces existing data. */
  installStaged(planId: string): void {
    const { staged } = this;
    if (staged?.planId !== planId) throw new Error(`nothing is staged for plan ${planId}`);
    if (!this.isEmpty) throw new Error('ENOTEMPTY: the data dir holds data');
    this.#visibleVolume.data = staged.data;
    this.#visibleVolume.changes += 1;
    this.#visibleVolume.staged = null;
  }

  /** Removes staged and downloaded restore data, except what this plan needs. */
  discardStaged(keep: { readonly planId: string; readonly sha256: string } | null): void {
    if (this.staged?.planId !== keep?.planId) this.#visibleVolume.staged = null;
    for (const sha256 of this.fetched.keys()) {
      if (sha256 !== keep?.sha256) this.fetched.delete(sha256);
    }
  }

  /** Writes etcd's initial data to an empty data directory. */
  format(data: DataDir): void {
    this.#visibleVolume.data = data;
    this.#visibleVolume.changes += 1;
  }
}

function emptyVolume(): Volume {
  return {
    hasLeftovers: false,
    data: null,
    isCorrupt: false,
    staged: null,
    aside: [],
    fetched: new Map(),
    reached: 0,
    changes: 0,
  };
}

export function lastIndex({ log }: DataDir): number {
  return log.length;
}

/** Returns the term of an entry, or 0 if there is no such entry. */
export function termAt({ log }: DataDir, index: number): number {
  return log[index - 1]?.term ?? 0;
}

/** A new or restored log has term 1, and the first leader appends an entry with a later term. */
export function hadLeader(data: DataDir): boolean {
  return termAt(data, lastIndex(data)) > 1;
}

/**
 * Compares two logs as Raft does. A voter only votes for a log that is at least as up to date as
 * its own.
 */
export function compareLogs(left: DataDir, right: DataDir): number {
  const [leftLast, rightLast] = [lastIndex(left), lastIndex(right)];
  return termAt(left, leftLast) - termAt(right, rightLast) || leftLast - rightLast;
}

/**
 * Returns the last index up to which two logs agree. Equal terms at an index mean equal logs up to
 * it.
 */
export function commonIndex(left: DataDir, right: DataDir): number {
  let index = Math.min(lastIndex(left), lastIndex(right));
  while (index > 0 && termAt(left, index) !== termAt(right, index)) index -= 1;
  return index;
}
