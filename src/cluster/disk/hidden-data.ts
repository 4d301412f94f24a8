import { stat } from 'node:fs/promises';
import { textOf } from '../../base/errors/e2d-error.ts';
import { isAtOrAbove, readMounts, realPathOf } from '../../base/files/mounts.ts';
import type { Log } from '../../base/log/create-log.ts';
import { type MarkerLocation, readMachineMarker, writeMachineMarker } from './machine-marker.ts';
import { hiddenData, type MissingDisk } from './missing-disk.ts';

type MountReader = () => Promise<{ readonly disks: readonly string[] }>;

interface UsedDirectory {
  readonly realPath: string;
  readonly id: string;
  /** The mount points at or above it. One appears twice if two mounts are stacked there. */
  readonly mounts: readonly string[];
}

/**
 * S1: notices a mount over the data dir that etcd was started on. etcd keeps writing to its open
 * files, but its next start would find what looks like a lost disk.
 */
export class HiddenDataWatch {
  readonly #location: MarkerLocation;
  readonly #log: Pick<Log, 'warn' | 'error'>;
  readonly #read: MountReader;
  #used: UsedDirectory | null = null;
  #hiddenBy: string | null = null;
  #recording = Promise.resolve();

  constructor(
    location: MarkerLocation,
    log: Pick<Log, 'warn' | 'error'>,
    read: MountReader = readMounts,
  ) {
    this.#location = location;
    this.#log = log;
    this.#read = read;
  }

  /** Remembers the directory of a launched or adopted etcd. Never rejects. */
  async noteInUse(): Promise<void> {
    // An etcd that is adopted again still uses the hidden directory.
    if ((await this.check()) !== null) return;
    const realPath = await realPathOf(this.#location.dataDir);
    const [id, mounts] = [await idOf(realPath), await mountsOver(realPath, this.#read)];
    this.#used = id === null || mounts === null ? null : { realPath, id, mounts };
    await this.#record();
  }

  /** Returns null unless the directory is hidden now. Never rejects. */
  async check(): Promise<MissingDisk | null> {
    const hiddenBy = this.#used && (await findHidingMount(this.#used, this.#read));
    if (hiddenBy !== this.#hiddenBy) {
      this.#hiddenBy = hiddenBy;
      this.#recording = this.#record();
      await this.#recording;
      for (const warning of this.warnings())
        this.#log.error({ rule: 'S1' }, `An operator is needed: ${warning}.`);
    }
    // e2d may exit after this check, while an earlier one is still writing the marker.
    await this.#recording;
    return this.#finding();
  }

  /** Warnings for `e2d status`. */
  warnings(): readonly string[] {
    const found = this.#finding();
    return found === null ? [] : [`${found.problem}. To fix this, ${found.remedy}`];
  }

  #finding(): MissingDisk | null {
    return this.#hiddenBy === null ? null : hiddenData(this.#location.dataDir, this.#hiddenBy);
  }

  /** The marker tells the next e2d, and commands that find no control socket. */
  async #record(): Promise<void> {
    try {
      const recorded = (await readMachineMarker(this.#location))?.hiddenBy ?? null;
      if (recorded !== this.#hiddenBy)
        await writeMachineMarker(this.#location, { hiddenBy: this.#hiddenBy });
    } catch (error) {
      this.#log.warn({ rule: 'S1' }, `Cannot update the marker file: ${textOf(error)}.`);
    }
  }
}

/** A directory that was deleted, unmounted or replaced has no additional mount over it. */
async function findHidingMount(
  { realPath, id, mounts }: UsedDirectory,
  read: MountReader,
): Promise<string | null> {
  if ((await idOf(realPath)) === id) return null;
  const added = (await mountsOver(realPath, read)) ?? [];
  for (const point of mounts) {
    if (!added.includes(point)) return null;
    added.splice(added.indexOf(point), 1);
  }
  return added.at(-1) ?? null;
}

async function mountsOver(path: string, read: MountReader): Promise<string[] | null> {
  const mounts = await read().catch(() => null);
  return mounts?.disks.filter((point) => isAtOrAbove(point, path)) ?? null;
}

async function idOf(path: string): Promise<string | null> {
  const found = await stat(path, { bigint: true }).catch(() => null);
  return found && `${found.dev}:${found.ino}`;
}
