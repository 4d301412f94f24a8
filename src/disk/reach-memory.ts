import { join } from 'node:path';
import type { DataOwner, LogReach } from '../../machines/disk-facts.ts';
import { isSameMember } from '../../machines/lifecycle/older-copy.ts';
import type { NodeConfig } from '../config/node-config.ts';
import { textOf } from '../errors/e2d-error.ts';
import { readOwner } from '../etcd/data-dir/wal-owner.ts';
import type { Log } from '../log/create-log.ts';
import { type MarkPlace, markPathOf, readMark, writeMark } from './machine-mark.ts';
import { isAtOrAbove, realPathOf } from './mounts.ts';

type Settings = Pick<NodeConfig, 'requiredSize' | 'stateDir' | 'urls'>;

/**
 * Records, outside etcd's disk, which member this machine runs and how far its raft log has
 * advanced. This is how an older copy of the disk is detected (S2).
 */
export class ReachMemory {
  readonly #config: Settings;
  readonly #place: MarkPlace;
  readonly #log: Pick<Log, 'warn'>;
  /** Why the last write of the marker failed, or null if it succeeded. */
  #problem: string | null = null;

  constructor(
    config: Settings,
    { place, log }: { readonly place: MarkPlace; readonly log: Pick<Log, 'warn'> },
  ) {
    this.#config = config;
    this.#place = place;
    this.#log = log;
  }

  /**
   * Rejects if the marker cannot be written, and warns once, because nothing else would report it.
   */
  async remember(reach: LogReach): Promise<void> {
    try {
      const { requiredSize, urls } = this.#config;
      const peerUrl = urls.peerAdvertise;
      await writeMark(this.#place, { peerUrl, reach: { requiredSize, ...reach } });
      this.#problem = null;
    } catch (error) {
      const sentence =
        'cannot write the marker file, so e2d could not detect an outdated copy of this disk ' +
        `(S2): ${textOf(error)}`;
      if (this.#problem === null) this.#log.warn({ rule: 'S2' }, `${sentence}.`);
      this.#problem = sentence;
      throw error;
    }
  }

  /** Warnings for `e2d status`. */
  warnings(): readonly string[] {
    return this.#problem === null ? [] : [this.#problem];
  }

  async rememberMember(owner: DataOwner): Promise<void> {
    const { reach = null } = (await readMark(this.#place).catch(() => null)) ?? {};
    if (!isSameMember(reach, owner))
      await this.remember({ ...owner, index: 0 }).catch(() => undefined);
  }

  /**
   * Checks whether this machine's marker says that it last ran the member whose data is here. A
   * marker inside the data dir or state dir does not count, because it would be copied with them
   * (S22).
   */
  async hasRunOwnMember(): Promise<boolean> {
    const { dataDir } = this.#place;
    const path = await markPathOf(this.#place);
    const copied = await Promise.all([dataDir, this.#config.stateDir].map(realPathOf));
    if (path === null) return false;
    const realPath = await realPathOf(path);
    if (copied.some((folder) => isAtOrAbove(folder, realPath))) return false;
    const owner = await readOwner(join(dataDir, 'member', 'wal')).catch(() => null);
    return isSameMember((await readMark(this.#place))?.reach ?? null, owner);
  }
}
