import { join } from 'node:path';
import type { DataOwner, LogHighWaterMark } from '../../../machines/disk-facts.ts';
import { isSameMember } from '../../../machines/lifecycle/older-copy.ts';
import { readOwner } from '../../adapters/etcd/data-dir/wal-owner.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { isAtOrAbove, realPathOf } from '../../base/files/mounts.ts';
import type { Log } from '../../base/log/create-log.ts';
import {
  type MarkerLocation,
  markerPathOf,
  readMachineMarker,
  writeMachineMarker,
} from './machine-marker.ts';

type Settings = Pick<NodeConfig, 'requiredSize' | 'stateDir' | 'urls'>;

/**
 * Records, outside etcd's disk, which member this machine runs and how far its raft log has
 * advanced. This is how an older copy of the disk is detected (S2).
 */
export class LogPositionRecorder {
  readonly #config: Settings;
  readonly #location: MarkerLocation;
  readonly #log: Pick<Log, 'warn'>;
  /** Why the last write of the marker failed, or null if it succeeded. */
  #lastError: string | null = null;

  constructor(
    config: Settings,
    { place: location, log }: { readonly place: MarkerLocation; readonly log: Pick<Log, 'warn'> },
  ) {
    this.#config = config;
    this.#location = location;
    this.#log = log;
  }

  /**
   * Writes the log position to the marker. If that fails, it rejects and warns once, because
   * nothing else would report it.
   */
  async remember(highWaterMark: LogHighWaterMark | null): Promise<void> {
    try {
      const { requiredSize, urls } = this.#config;
      const peerUrl = urls.peerAdvertise;
      await writeMachineMarker(this.#location, {
        peerUrl,
        reach: highWaterMark && { requiredSize, ...highWaterMark },
      });
      this.#lastError = null;
    } catch (error) {
      const message =
        'cannot write the marker file, so e2d could not detect an outdated copy of this disk ' +
        `(S2): ${textOf(error)}`;
      if (this.#lastError === null) this.#log.warn({ rule: 'S2' }, `${message}.`);
      this.#lastError = message;
      throw error;
    }
  }

  /** Warnings for `e2d status`. */
  warnings(): readonly string[] {
    return this.#lastError === null ? [] : [this.#lastError];
  }

  /** Records which member this machine runs, or that it runs none, unless the marker says so. */
  async rememberMember(owner: DataOwner | null): Promise<void> {
    const { reach: highWaterMark = null } =
      (await readMachineMarker(this.#location).catch(() => null)) ?? {};
    const isRecorded = owner === null ? highWaterMark === null : isSameMember(highWaterMark, owner);
    if (!isRecorded) await this.remember(owner && { ...owner, index: 0 }).catch(() => undefined);
  }

  /** Only a registered voter records a log position. An unreadable marker proves nothing. */
  async hasRegistered(member: DataOwner): Promise<boolean> {
    const { reach = null } = (await readMachineMarker(this.#location).catch(() => null)) ?? {};
    return reach !== null && reach.index > 0 && isSameMember(reach, member);
  }

  /**
   * Checks whether this machine's marker says that it last ran the member whose data is here. A
   * marker inside the data dir or state dir does not count, because it would be copied with them
   * (S22).
   */
  async hasRunOwnMember(): Promise<boolean> {
    const { dataDir } = this.#location;
    const path = await markerPathOf(this.#location);
    const copiedDirectories = await Promise.all([dataDir, this.#config.stateDir].map(realPathOf));
    if (path === null) return false;
    const realPath = await realPathOf(path);
    if (copiedDirectories.some((directory) => isAtOrAbove(directory, realPath))) return false;
    const owner = await readOwner(join(dataDir, 'member', 'wal')).catch(() => null);
    return isSameMember((await readMachineMarker(this.#location))?.reach ?? null, owner);
  }
}
