import { mkdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import type { NodeConfig } from '../../config/node-config.ts';
import { diskOf, findDiskMissed, type MissingDisk } from '../../disk/missing-disk.ts';
import { jsonOrNull } from '../../errors/json-or-null.ts';
import { writeFileAtomically } from '../../etcd/data-dir/atomic-file.ts';
import { readSmallFile } from '../../etcd/data-dir/small-file.ts';

const noteSchema = z.object({
  dataDir: z.string(),
  mountPoint: z.string().nullable(),
  isApart: z.boolean(),
  /** False when an etcd served while its data was not in the data dir. */
  isHere: z.boolean(),
});

/**
 * What a shadow remembers of the place of the data, in its own state dir. Without that, data whose
 * disk is mounted late, or that another manager keeps elsewhere by now, would count as lost (S1).
 */
export class DataPlace {
  readonly #dataDir: string;
  readonly #path: string;

  constructor({ dataDir, stateDir }: Pick<NodeConfig, 'dataDir' | 'stateDir'>) {
    this.#dataDir = dataDir;
    this.#path = join(stateDir, 'shadow', 'data-place.json');
  }

  /**
   * Notes it while an etcd serves here, whose data is somewhere. Returns what is wrong with the
   * data dir, as a clause; null when nothing is.
   */
  async note(): Promise<string | null> {
    const dataDir = this.#dataDir;
    const isHere = await stat(join(dataDir, 'member')).then(
      () => true,
      // Somebody who may not look there knows nothing of it.
      ({ code }) => code !== 'ENOENT',
    );
    await mkdir(dirname(this.#path), { recursive: true });
    const note = { dataDir, ...(await diskOf(dataDir, dirname(this.#path))), isHere };
    await writeFileAtomically(this.#path, `${JSON.stringify(note)}\n`);
    return isHere ? null : `etcd runs, and its data is not in ${dataDir}`;
  }

  /** Returns why an empty data dir is no proof that its data is lost; null for no reason. */
  async findDoubt(): Promise<MissingDisk | null> {
    const text = await readSmallFile(this.#path).catch(() => '');
    const note = noteSchema.safeParse(jsonOrNull(text)).data;
    if (note === undefined || note.dataDir !== this.#dataDir) return null;
    if (note.isHere) return findDiskMissed(this.#dataDir, [{ mark: note, path: this.#path }]);
    const problem = `the etcd that ran here did not have its data in ${this.#dataDir}`;
    return { problem, remedy: nameFolder };
  }
}

/** What to do about data that is elsewhere. */
export const nameFolder = 'give --data-dir the folder that has "member" in it now';
