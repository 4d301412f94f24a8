import { randomBytes } from 'node:crypto';
import { chown, mkdir, open, readdir, realpath, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { isTaken } from '../../base/files/exists.ts';
import { readPemText } from '../../base/files/pem-file.ts';
import { syncDirectory } from '../../base/files/sync-directory.ts';
import type { KeyPair } from './authority.ts';
import { pkiError } from './failure.ts';

/** A file to write. Certificates are world-readable, and keys are private to their owner. */
export interface NewFile {
  readonly path: string;
  readonly content: string;
  readonly kind: 'certificate' | 'key';
}

export interface PairFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/**
 * Returns a pair's files with the key first, so that the new certificate never appears without it.
 */
export function filesOf(pair: KeyPair, { certFile, keyFile }: PairFiles): readonly NewFile[] {
  return [
    { path: keyFile, content: pair.key, kind: 'key' },
    { path: certFile, content: pair.certificate, kind: 'certificate' },
  ];
}

/**
 * Checks the paths before anything is written. Unless `force` is set, rejects with `E2D_PKI_EXISTS`
 * and lists all existing files. `forced` is the full command that sets it. Rejects with
 * `E2D_PKI_FILE` if two paths are the same.
 */
export async function checkOutputPaths(
  paths: readonly string[],
  { force, forced }: { readonly force: boolean; readonly forced: string },
): Promise<void> {
  const duplicate = paths.find((path, at) => paths.indexOf(path) !== at);
  if (duplicate !== undefined) {
    throw pkiError('E2D_PKI_FILE', `Two outputs have the same path, ${duplicate}.`);
  }
  if (force) return;
  const found = await Promise.all(paths.map((path) => isTaken(path).catch(() => false)));
  const existing = paths.filter((_, at) => found[at] === true);
  if (existing.length === 0) return;
  const verb = existing.length === 1 ? 'exists' : 'exist';
  const message = `Nothing was written, because ${existing.join(', ')} already ${verb}.`;
  throw new E2dError(message, {
    code: 'E2D_PKI_EXISTS',
    remedy: `Choose another location, or overwrite: ${forced}`,
  });
}

/**
 * Replaces the first certificate in a PEM file with a leaf from the same issuer. Everything else is
 * kept, including the chain and any key in the same file.
 */
export function replaceLeaf(pem: string, leaf: string): string {
  return pem.replace(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/, leaf.trim());
}

/**
 * Writes all files or none, as far as the file system allows. Each is written to a temporary file
 * and synced, and then all are renamed into place in order. A replaced file keeps its owner, a
 * certificate keeps its mode, a key keeps its group access, and symbolic links are preserved.
 * Missing directories are created (0755), and leftovers of a killed call are removed. Rejects with
 * `E2D_PKI_FILE`, including if a certificate would overwrite a key.
 */
export async function writeFiles(files: readonly NewFile[]): Promise<void> {
  const prepared: PreparedFile[] = [];
  try {
    for (const file of files) prepared.push(await prepare(file));
    for (const { temporary, target } of prepared) await rename(temporary, target);
    const directories = new Set(prepared.map(({ target }) => dirname(target)));
    await removeLeftovers(prepared.map(({ target }) => target));
    for (const directory of directories) await syncDirectory(directory);
  } catch (cause) {
    await Promise.all(prepared.map(({ temporary }) => rm(temporary, { force: true })));
    throw pkiError(
      'E2D_PKI_FILE',
      `Cannot write the certificates and keys: ${textOf(cause)}.`,
      cause,
    );
  }
}

/** Removes leftover temporary files of these targets. */
async function removeLeftovers(targets: readonly string[]): Promise<void> {
  for (const target of targets) {
    const [directory, prefix] = [dirname(target), `.${basename(target)}.`];
    const names = await readdir(directory);
    const leftovers = names.filter(
      (name) => name.startsWith(prefix) && /^[0-9a-f]{12}$/.test(name.slice(prefix.length)),
    );
    for (const name of leftovers) await rm(join(directory, name), { force: true });
  }
}

interface PreparedFile {
  readonly temporary: string;
  readonly target: string;
}

async function prepare({ path, content, kind }: NewFile): Promise<PreparedFile> {
  await mkdir(dirname(path), { recursive: true, mode: 0o755 });
  const target = await realpath(path).catch(() => path);
  const previous = await stat(target).catch(() => null);
  if (previous !== null && kind === 'certificate' && !containsKey(content)) {
    if (containsKey(await readPemText(target)))
      throw new Error(`${path} also contains a private key, which would be overwritten`);
  }
  const directory = dirname(target);
  const temporary = join(directory, `.${basename(target)}.${randomBytes(6).toString('hex')}`);
  const keyMode = 0o600 | ((previous?.mode ?? 0) & 0o040);
  const mode = kind === 'key' ? keyMode : (previous?.mode ?? 0o644) & 0o777;
  const handle = await open(temporary, 'wx', 0o600);
  try {
    await handle.writeFile(content);
    await handle.chmod(mode);
    await handle.sync();
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  } finally {
    await handle.close();
  }
  if (previous !== null) await keepOwner(temporary, previous);
  return { temporary, target };
}

function containsKey(pem: string): boolean {
  return pem.includes('PRIVATE KEY-----');
}

/** If root renews a key, e2d's user must still be able to read it. */
async function keepOwner(path: string, previous: { uid: number; gid: number }): Promise<void> {
  const current = await stat(path);
  if (current.uid === previous.uid && current.gid === previous.gid) return;
  await chown(path, previous.uid, previous.gid).catch(async (error) => {
    await rm(path, { force: true });
    throw error;
  });
}
