import { mkdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { readSmallFile } from '../../adapters/etcd/data-dir/small-file.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { jsonOrNull } from '../../base/errors/json-or-null.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import {
  diskOf,
  findMissingDiskByMarkers,
  type MissingDisk,
} from '../../cluster/disk/missing-disk.ts';

const locationSchema = z.object({
  dataDir: z.string(),
  mountPoint: z.string().nullable(),
  /** True if the data dir was on a different file system than this file. */
  isApart: z.boolean(),
  /** False if etcd was serving while its data was not in the data dir. */
  isHere: z.boolean(),
});

/**
 * An observing e2d records the location of etcd's data in its own state dir. Otherwise data would
 * count as lost if its disk is mounted late, or if the other manager has moved it (S1).
 */
export class DataLocation {
  readonly #dataDir: string;
  readonly #path: string;

  constructor({ dataDir, stateDir }: Pick<NodeConfig, 'dataDir' | 'stateDir'>) {
    this.#dataDir = dataDir;
    this.#path = join(stateDir, 'shadow', 'data-place.json');
  }

  /**
   * Records the location while etcd serves here, when its data is known to exist. Returns what is
   * wrong with the data dir as a clause, or null.
   */
  async note(): Promise<string | null> {
    const dataDir = this.#dataDir;
    const isHere = await stat(join(dataDir, 'member')).then(
      () => true,
      // A permission error does not mean that the data is missing.
      ({ code }) => code !== 'ENOENT',
    );
    await mkdir(dirname(this.#path), { recursive: true });
    const location = { dataDir, ...(await diskOf(dataDir, dirname(this.#path))), isHere };
    await writeFileAtomically(this.#path, `${JSON.stringify(location)}\n`);
    return isHere ? null : `etcd is running, but its data is not in ${dataDir}`;
  }

  /** Returns why an empty data dir does not prove that the data is lost, or null. */
  async findMissingDisk(): Promise<MissingDisk | null> {
    const text = await readSmallFile(this.#path).catch(() => '');
    const location = locationSchema.safeParse(jsonOrNull(text)).data;
    if (location === undefined || location.dataDir !== this.#dataDir) return null;
    if (location.isHere)
      return findMissingDiskByMarkers(this.#dataDir, [{ mark: location, path: this.#path }]);
    const problem = `the data of the etcd that ran here was not in ${this.#dataDir}`;
    return { problem, remedy: dataDirRemedy };
  }
}

/** The remedy if the data is elsewhere. */
export const dataDirRemedy = 'set --data-dir to the directory that now contains "member"';
