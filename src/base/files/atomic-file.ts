import { randomBytes } from 'node:crypto';
import { type FileHandle, link, open, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { syncDirectory } from './sync-directory.ts';

interface PublishOptions {
  /** If false, the content is undefined after a power failure. The default is true. */
  readonly isDurable?: boolean;
  /** Called if the final name may be taken. It throws to leave the existing file alone. */
  readonly beforeReplacing?: () => Promise<void>;
}

/** A file that only its owner can read. It has a temporary name until it is published. */
export class PendingFile {
  readonly handle: FileHandle;
  readonly #temporary: string;
  readonly #path: string;

  private constructor(handle: FileHandle, temporary: string, path: string) {
    this.handle = handle;
    this.#temporary = temporary;
    this.#path = path;
  }

  /** Creates the file in the directory of `path`. The caller must publish or discard it. */
  static async create(path: string, { isHidden = false } = {}): Promise<PendingFile> {
    const temporary = isHidden
      ? join(dirname(path), `.${basename(path)}.${randomBytes(4).toString('hex')}.part`)
      : `${path}.${randomBytes(6).toString('hex')}.tmp`;
    return new PendingFile(await open(temporary, 'wx+', 0o600), temporary, path);
  }

  /** Closes the file, and gives it its final name. */
  async publish({ isDurable = true, beforeReplacing }: PublishOptions = {}): Promise<void> {
    if (isDurable) await this.handle.sync();
    await this.handle.close();
    if (beforeReplacing === undefined) await rename(this.#temporary, this.#path);
    else {
      // Unlike a rename, a link cannot replace a file that appeared in the meantime. Some file
      // systems have no links, and there the check comes right before the rename.
      await link(this.#temporary, this.#path).catch(async () => {
        await beforeReplacing();
        await rename(this.#temporary, this.#path);
      });
      await rm(this.#temporary, { force: true }).catch(() => undefined);
    }
    if (isDurable) await syncDirectory(dirname(this.#path));
  }

  /** Removes the file, unless it has been published. */
  async discard(): Promise<void> {
    await this.handle.close();
    await rm(this.#temporary, { force: true });
  }
}

/**
 * Replaces a file atomically, so a crash leaves either the old or the new content. Only the owner
 * can read the file. `content` is the text, or a function that writes it.
 */
export async function writeFileAtomically(
  path: string,
  content: string | ((handle: FileHandle) => Promise<void>),
  options: PublishOptions = {},
): Promise<void> {
  const file = await PendingFile.create(path);
  try {
    await (typeof content === 'string' ? file.handle.writeFile(content) : content(file.handle));
    await file.publish(options);
  } catch (error) {
    // If the directory is unusable, the first error already says so.
    await file.discard().catch(() => undefined);
    throw error;
  }
}
