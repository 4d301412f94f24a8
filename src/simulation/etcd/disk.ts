import type { ClusterId, MemberId } from '../../../machines/facts.ts';
import type { LogEntry } from './commands.ts';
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
}

export interface MovedAside {
  readonly reason: string;
  readonly data: DataDir | null;
  readonly corrupt: boolean;
}

export interface StagedData {
  readonly planId: string;
  readonly data: DataDir;
}

/** Trouble that passes: the data on the disk is unharmed, but cannot be used just now. */
export type DiskTrouble = 'EACCES' | 'EIO' | 'EROFS';

/** The content of one file system under the path of a data dir. */
interface Volume {
  /**
   * True when an etcd was started here but has not written any data yet: only its folder is left.
   */
  hasLeftovers: boolean;
  data: DataDir | null;
  isCorrupt: boolean;
  staged: StagedData | null;
  readonly aside: MovedAside[];
  /** Contents that were fetched to be restored, by their hash. */
  readonly fetched: Map<string, Keyspace>;
  /** The last index that the log had before an older copy took its place. */
  reached: number;
  /** The number of times that the data here was replaced or damaged. */
  changes: number;
}

/** The content of a disk as it was at one moment. */
export interface DiskCopy extends Pick<Volume, 'data' | 'isCorrupt' | 'hasLeftovers'> {
  readonly lostLogs: ReadonlyMap<MemberId, number>;
}

/**
 * The disk under one data dir. It outlives the processes that use it. A process whose data is taken
 * away ends at its next write. While the disk is not mounted, its mount point shows in its place: a
 * folder that is empty at first and can be written to.
 */
export class EtcdDisk {
  /** Writes fail while it is set. */
  full = false;
  trouble: DiskTrouble | null = null;
  /** The time that each write takes to be safe. */
  fsyncDelayMs = 0;
  /** The number of times that the whole disk was lost, or an older copy took its place. */
  wiped = 0;
  #own = emptyVolume();
  #mountPoint = emptyVolume();
  /** The number of faults that keep the disk from being mounted now. */
  #unmounted = 0;
  /** The length of the longest log of each member that this disk has lost. */
  #lostLogs = new Map<MemberId, number>();

  get isMounted(): boolean {
    return this.#unmounted === 0;
  }

  /** Unmounts the disk until the returned function is called. */
  unmount(): () => void {
    this.#unmounted += 1;
    return () => {
      this.#unmounted -= 1;
    };
  }

  get #shown(): Volume {
    return this.isMounted ? this.#own : this.#mountPoint;
  }

  get data(): DataDir | null {
    return this.#shown.data;
  }

  /** The state of the data that a start of etcd would find once all trouble has passed. */
  get state(): 'none' | 'readable' | 'unreadable' {
    if (this.#shown.isCorrupt) return 'unreadable';
    return this.data === null ? 'none' : 'readable';
  }

  /**
   * The data on the disk itself, mounted or not; null when it is missing, damaged, or behind what
   * its log once had.
   */
  get kept(): DataDir | null {
    const { data, isCorrupt, reached } = this.#own;
    return data === null || isCorrupt || lastIndex(data) < reached ? null : data;
  }

  /** True when the data on the disk has a shorter log than its member once had here. */
  get isOlderCopy(): boolean {
    const { data } = this.#own;
    return data !== null && lastIndex(data) < (this.#lostLogs.get(data.memberId) ?? 0);
  }

  #noteLostLogs(): void {
    for (const { data } of [this.#own, ...this.#own.aside]) {
      if (data === null) continue;
      const longest = Math.max(lastIndex(data), this.#lostLogs.get(data.memberId) ?? 0);
      this.#lostLogs.set(data.memberId, longest);
    }
  }

  /** All undamaged data, on the disk and on its mount point, whichever of the two shows now. */
  get everything(): readonly DataDir[] {
    return [this.#own, this.#mountPoint].flatMap(({ data, isCorrupt }) =>
      data === null || isCorrupt ? [] : [data],
    );
  }

  /** Tells whether this data is still anywhere here, in its place or moved aside. */
  holds(data: DataDir): boolean {
    return [this.#own, this.#mountPoint].some(
      (volume) => volume.data === data || volume.aside.some((moved) => moved.data === data),
    );
  }

  get hasLeftovers(): boolean {
    return this.#shown.hasLeftovers;
  }

  set hasLeftovers(isLeft: boolean) {
    this.#shown.hasLeftovers = isLeft;
  }

  get fetched(): Map<string, Keyspace> {
    return this.#shown.fetched;
  }

  /**
   * The data that was moved aside, oldest first. It goes only when the disk is lost or rolled back.
   */
  get aside(): readonly MovedAside[] {
    return this.#shown.aside;
  }

  /** A mark that changes whenever the data is replaced or damaged; null when there is no data. */
  get stamp(): string | null {
    const place = this.isMounted ? 'disk' : 'folder';
    return this.isEmpty ? null : `${place} ${this.wiped} ${this.#shown.changes}`;
  }

  get isEmpty(): boolean {
    return this.state === 'none';
  }

  /** Loses the disk, with all that was ever on it. */
  wipe(): void {
    this.#noteLostLogs();
    this.#own = emptyVolume();
    this.#mountPoint = emptyVolume();
    this.wiped += 1;
  }

  /** Damages the data, so that the next start of etcd cannot use it. */
  corrupt(): void {
    this.#shown.isCorrupt = true;
    this.#shown.changes += 1;
  }

  copy(): DiskCopy {
    const { data, isCorrupt, hasLeftovers } = this.#own;
    const lostLogs = new Map(this.#lostLogs);
    return { data: data && { ...data, log: [...data.log] }, isCorrupt, hasLeftovers, lostLogs };
  }

  /** Puts an older copy of the disk in its place: what was written since then is gone. */
  rollBack({ data, isCorrupt, hasLeftovers }: DiskCopy, reached = 0): void {
    this.#noteLostLogs();
    this.#own = { ...emptyVolume(), data, isCorrupt, hasLeftovers, reached };
    this.wiped += 1;
  }

  /** Rolls the disk back together with all other machines, so that no disk is behind another. */
  rollBackWithCluster(copy: DiskCopy): void {
    this.rollBack(copy);
    this.#lostLogs = new Map(copy.lostLogs);
  }

  moveAside(reason: string): void {
    const { data, isCorrupt, aside } = this.#shown;
    this.hasLeftovers = false;
    if (this.isEmpty) return;
    aside.push({ reason, data, corrupt: isCorrupt });
    this.#shown.data = null;
    this.#shown.isCorrupt = false;
    this.#shown.reached = 0;
  }

  /** Moves restored data aside that has had no leader. */
  moveUnfollowedAside(): void {
    const { data, aside } = this.#shown;
    if (!aside.some(({ reason }) => reason === 'restored')) throw new Error('ENOENT: no way back');
    if (data !== null && termAt(data, lastIndex(data)) > 1) throw new Error('it has had a leader');
    this.moveAside('unfollowed');
  }

  /** Moves the data of before the latest restore into its place again. */
  placeFormer(): DataDir {
    const { aside } = this.#shown;
    const at = aside.findLastIndex(({ reason }) => reason === 'restored');
    const data = aside[at]?.data ?? null;
    if (data === null) throw new Error('ENOENT: no way back');
    aside.splice(at, 1);
    this.format(data);
    return data;
  }

  /** Restored data that is still beside the data dir, where nothing uses it yet. */
  get staged(): StagedData | null {
    return this.#shown.staged;
  }

  stage(staged: StagedData): void {
    this.#shown.staged = staged;
  }

  /** Moves the staged data into the data dir, by a rename, which never replaces what is there. */
  placeStaged(planId: string): void {
    const { staged } = this;
    if (staged?.planId !== planId) throw new Error(`nothing is staged for plan ${planId}`);
    if (!this.isEmpty) throw new Error('ENOTEMPTY: the data dir holds data');
    this.#shown.data = staged.data;
    this.#shown.changes += 1;
    this.#shown.staged = null;
  }

  /** Removes the staged and fetched data of restores, except what this plan needs. */
  discardStaged(keep: { readonly planId: string; readonly sha256: string } | null): void {
    if (this.staged?.planId !== keep?.planId) this.#shown.staged = null;
    for (const sha256 of this.fetched.keys()) {
      if (sha256 !== keep?.sha256) this.fetched.delete(sha256);
    }
  }

  /** Writes the first data to an empty data dir, for etcd. */
  format(data: DataDir): void {
    this.#shown.data = data;
    this.#shown.changes += 1;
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

/** Returns the term of an entry; 0 when there is no such entry. */
export function termAt({ log }: DataDir, index: number): number {
  return log[index - 1]?.term ?? 0;
}

/**
 * Compares two logs in raft's order: a voter gives its vote only to a log at least as complete as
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
