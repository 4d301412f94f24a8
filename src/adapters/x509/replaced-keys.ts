import { createPrivateKey } from 'node:crypto';
import { constants, copyFile, link, lstat, readFile, realpath } from 'node:fs/promises';
import { dirname } from 'node:path';
import { textOf } from '../../base/errors/e2d-error.ts';
import { nullIfMissing } from '../../base/files/missing.ts';
import { decodePem } from '../../base/files/pem-file.ts';
import { syncDirectory, syncFile } from '../../base/files/sync-directory.ts';
import { type NewFile, writeFiles } from './certificate-files.ts';
import { pkiError } from './failure.ts';
import { type Certificate, readCertificates } from './read-certificates.ts';

/** A file that was replaced, and the dated name under which its old content is kept. */
export interface KeptFile {
  readonly path: string;
  readonly keptAs: string;
  readonly kind: NewFile['kind'];
  /** True for a key that seems to serve only a leaf certificate. It decides the advice only. */
  readonly isLeafKey: boolean;
}

/**
 * Like `writeFiles`, but first keeps every replaced key under a dated name (S31), with the CA
 * certificates that are replaced along with it. Leaf keys are kept too, because no certificate
 * proves that its key is not also a CA, backup or gossip key.
 */
export async function replaceKeepingKeys(
  files: readonly NewFile[],
  now: Date,
): Promise<readonly KeptFile[]> {
  const kept: KeptFile[] = [];
  try {
    for (const file of await filesToKeep(files)) {
      kept.push({ ...file, keptAs: await keep(await realpath(file.path), now) });
    }
  } catch (cause) {
    const message = `Nothing was replaced, because the old key cannot be kept (S31): ${textOf(cause)}.`;
    throw pkiError('E2D_PKI_FILE', message, cause);
  }
  await writeFiles(files);
  return kept;
}

async function filesToKeep(
  files: readonly NewFile[],
): Promise<readonly Omit<KeptFile, 'keptAs'>[]> {
  const old: { path: string; bytes: Buffer; certificates: readonly Certificate[] }[] = [];
  for (const { path, content } of files) {
    const bytes = await readFile(path).catch(nullIfNoFile);
    if (bytes === null || bytes.length === 0 || bytes.toString() === content) continue;
    old.push({ path, bytes, certificates: certificatesIn(bytes) });
  }
  const keys = old.filter(
    ({ bytes, certificates }) =>
      certificates.length === 0 || decodePem(bytes).includes('PRIVATE KEY-----'),
  );
  if (keys.length === 0) return [];
  const leaves = old.flatMap(({ certificates }) => certificates).filter(isLeaf);
  const cas = old.filter(
    (one) => !keys.includes(one) && !one.certificates.slice(0, 1).some(isLeaf),
  );
  const keptKeys = keys.map(async ({ path, bytes }) => {
    const isLeafKey = isKeyOfAny(leaves, bytes) && !(await lstat(path)).isSymbolicLink();
    return { path, kind: 'key', isLeafKey } as const;
  });
  return [
    ...(await Promise.all(keptKeys)),
    ...cas.map(({ path }) => ({ path, kind: 'certificate', isLeafKey: false }) as const),
  ];
}

/** An X.509 v1 root has no extensions, so only its issuer shows that it is a CA. */
function isLeaf({ usages, x509 }: Certificate): boolean {
  return !usages.ca && x509.issuer !== x509.subject;
}

/** `writeFiles` reports a path that cannot be a file. */
function nullIfNoFile(error: NodeJS.ErrnoException): null {
  return error.code === 'ENOTDIR' || error.code === 'EISDIR' ? null : nullIfMissing(error);
}

function certificatesIn(bytes: Buffer): readonly Certificate[] {
  try {
    return readCertificates(decodePem(bytes));
  } catch {
    return [];
  }
}

function isKeyOfAny(certificates: readonly Certificate[], bytes: Buffer): boolean {
  try {
    const key = createPrivateKey(decodePem(bytes));
    return certificates.some(({ x509 }) => x509.checkPrivateKey(key));
  } catch {
    return false;
  }
}

/** Gives a file a second, dated name that is not in use yet, and makes that name durable. */
async function keep(path: string, now: Date): Promise<string> {
  const dated = `${path}.${now.toISOString().replaceAll(/[-:]|\.\d+/g, '')}`;
  for (let count = 1; ; count += 1) {
    const keptAs = count === 1 ? dated : `${dated}-${count}`;
    try {
      // A link keeps the owner, so e2d can still read the key. Some file systems have no links.
      await link(path, keptAs).catch(() => copyFile(path, keptAs, constants.COPYFILE_EXCL));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EEXIST') continue;
      throw error;
    }
    await syncFile(keptAs);
    await syncDirectory(dirname(path));
    return keptAs;
  }
}
