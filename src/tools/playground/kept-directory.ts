import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { acquireStateLock, type StateLock } from '../../adapters/etcd/data-dir/state-lock.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { nullIfMissing } from '../../base/files/missing.ts';
import { type Listeners, loopbackListeners } from './loopback.ts';
import { killAllIn } from './processes.ts';
import { assertShortPath } from './sandbox.ts';

const port = z.int().min(1).max(65_535);
const listenersFile = 'listeners.json';
const listenersSchema = z.array(
  z.object({ host: z.string(), clientPort: port, peerPort: port, gossipPort: port }),
);

/** The directory of a cluster that persists between playgrounds, including its addresses. */
export class KeptDirectory {
  readonly directory: string;
  readonly listeners: readonly Listeners[];
  readonly #lock: StateLock;
  readonly #killAll = (): void => void killAllIn(this.directory);

  private constructor(directory: string, listeners: readonly Listeners[], lock: StateLock) {
    this.directory = directory;
    this.listeners = listeners;
    this.#lock = lock;
    process.on('exit', this.#killAll);
  }

  /**
   * Opens the directory, and kills any processes that an earlier playground left there. Throws
   * `E2D_ALREADY_RUNNING` if another playground is using it, and `E2D_BAD_CONFIG` if its contents
   * do not match the request.
   */
  static async open(directory: string, size: number): Promise<KeptDirectory> {
    assertShortPath(directory);
    await mkdir(directory, { recursive: true, mode: 0o700 });
    await assertPlaygroundDirectory(directory);
    const lock = await acquireStateLock(directory).catch((cause: unknown) => {
      if (!(cause instanceof E2dError) || cause.code !== 'E2D_ALREADY_RUNNING') throw cause;
      throw new E2dError(`A playground is already running in ${directory}.`, {
        code: 'E2D_ALREADY_RUNNING',
        remedy: 'Quit it, or use another directory.',
        cause,
      });
    });
    try {
      killAllIn(directory);
      return new KeptDirectory(directory, await loadOrCreateListeners(directory, size), lock);
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  /** Kills the cluster's processes, like a power loss, and releases the lock. The files stay. */
  async remove(): Promise<void> {
    process.off('exit', this.#killAll);
    this.#killAll();
    await this.#lock.release();
  }
}

/** Every process that uses this directory is killed, so it must belong to a playground only. */
async function assertPlaygroundDirectory(directory: string): Promise<void> {
  const names = await readdir(directory);
  if (names.length === 0 || names.includes(listenersFile)) return;
  throw new E2dError(`${directory} contains unrelated files: ${names.slice(0, 3).join(', ')}.`, {
    code: 'E2D_BAD_CONFIG',
    remedy: 'Use a new or empty directory, or one that an earlier playground used with --keep.',
  });
}

async function loadOrCreateListeners(
  directory: string,
  size: number,
): Promise<readonly Listeners[]> {
  const file = join(directory, listenersFile);
  const text = await readFile(file, 'utf8').catch(nullIfMissing);
  if (text === null) {
    const listeners = await loopbackListeners(size);
    await writeFile(file, JSON.stringify(listeners));
    return listeners;
  }
  const listeners = listenersSchema.parse(JSON.parse(text));
  if (listeners.length === size) return listeners;
  throw new E2dError(
    `${directory} contains a ${listeners.length}-node cluster, not a ${size}-node cluster.`,
    {
      code: 'E2D_BAD_CONFIG',
      remedy: `Pass --nodes ${listeners.length}, or use another directory.`,
    },
  );
}
