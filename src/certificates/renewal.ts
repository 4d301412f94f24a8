import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { KeyPairFiles, TlsFiles } from '../config/node-config.ts';
import { E2dError } from '../errors/e2d-error.ts';
import type { Authority } from '../pki/authority.ts';
import { withLeaf, writeFiles } from '../pki/certificate-files.ts';
import { pkiFailure } from '../pki/failure.ts';
import { type Certificate, readCertificates } from '../pki/read-certificates.ts';

export interface RenewalParts {
  readonly tls: TlsFiles;
  /** Null where the authority's key is not at hand: nothing is renewed then. */
  readonly caKeyFile: string | null;
  readonly now: Date;
}

interface Leaf {
  readonly role: string;
  readonly path: string;
  /** May be the same file. */
  readonly keyFile: string;
  readonly caFile: string;
}

/** The share of its life after which a certificate is renewed. */
const ripeAfter = 2 / 3;

/** Returns the certificates of a node; a file that serves two roles counts once. */
function leafsOf({ server, peer, client, caCertFile, peerCaCertFile }: TlsFiles): readonly Leaf[] {
  const leaf = (role: string, { certFile, keyFile }: KeyPairFiles, caFile: string) => ({
    role,
    path: certFile,
    keyFile,
    caFile,
  });
  const leafs = [
    leaf('server', server, caCertFile),
    leaf('peer', peer, peerCaCertFile),
    leaf('client', client, caCertFile),
  ];
  return leafs.filter(({ path }, at) => leafs.findIndex((one) => one.path === path) === at);
}

/**
 * Returns the roles whose certificate has lived two thirds of its life, and would last longer if it
 * were renewed here, or is of a time to come: the clock was ahead when it was renewed.
 */
export async function dueForRenewal(parts: RenewalParts): Promise<readonly string[]> {
  return (await dueLeafs(parts)).map(({ role }) => role);
}

/**
 * Renews certificates that ran out while no e2d was there to renew them in time, or are not valid
 * yet: that must lock no node out. Returns their roles. All other flaws of the files are left to
 * the checks.
 */
export async function renewRunOut(parts: RenewalParts): Promise<readonly string[]> {
  const due = await dueLeafs(parts).catch((): readonly (Leaf & Life)[] => []);
  const late = due.filter((one) => !isValid(one, parts.now)).map(({ role }) => role);
  await renewCertificates(late, parts);
  return late;
}

/**
 * Returns the time from which on each certificate is renewed here, by its path. Those that are not
 * are left out: the key of their authority is not at hand, or it lasts no longer than they do.
 */
export async function renewalTimes(
  parts: Omit<RenewalParts, 'now'>,
): Promise<ReadonlyMap<string, Date>> {
  const leafs = await dueLeafs({ ...parts, now: endOfTime });
  return new Map(leafs.map((leaf) => [leaf.path, ripeFrom(leaf)]));
}

/** The last moment that a date can tell: by then every certificate is due. */
const endOfTime = new Date(8.64e15);

type Life = Pick<Certificate, 'notBefore' | 'notAfter'>;

/**
 * Returns the certificates that are due. One whose authority ends no later than itself is left out:
 * a new one would last no longer.
 */
async function dueLeafs(parts: RenewalParts): Promise<readonly (Leaf & Life)[]> {
  if (parts.caKeyFile === null) return [];
  const due: (Leaf & Life)[] = [];
  for (const leaf of leafsOf(parts.tls)) {
    const pem = await readFile(leaf.path, 'utf8');
    const [certificate] = readCertificates(pem);
    if (certificate === undefined) continue;
    const { notBefore, notAfter } = certificate;
    const isOfTheFuture = notBefore > parts.now;
    if (!isOfTheFuture && parts.now < ripeFrom(certificate)) continue;
    const authority = await authorityFor(leaf, parts);
    if (!authority?.hasSigned(pem)) continue;
    if (isOfTheFuture || authority.notAfter > notAfter) due.push({ ...leaf, notBefore, notAfter });
  }
  return due;
}

/**
 * Renews the certificates of these roles. Their keys stay, so that certificate and key fit together
 * at every moment, and so does whatever else is in the files. Rejects with `E2D_PKI_AUTHORITY` when
 * the key on this node is not that of their authority, and with `E2D_PKI_FILE` when they cannot be
 * written, or would not fit their keys.
 */
export async function renewCertificates(
  roles: readonly string[],
  parts: RenewalParts,
): Promise<void> {
  for (const leaf of leafsOf(parts.tls).filter(({ role }) => roles.includes(role))) {
    const authority = await authorityFor(leaf, parts);
    if (authority === null) {
      throw new E2dError(`The key that belongs to ${leaf.caFile} is not on this node.`, {
        code: 'E2D_PKI_AUTHORITY',
        remedy: 'Name it with --ca-key, or renew the certificates with "e2d pki renew".',
      });
    }
    const old = await readFile(leaf.path, 'utf8');
    // While the authority is changed, the file may have one of the new authority by now.
    if (!authority.hasSigned(old)) continue;
    const trusted = await readFile(leaf.caFile, 'utf8');
    const { certificate } = authority.reissue(old, { trusted, now: parts.now });
    await refuseMisfit(certificate, leaf);
    const content = withLeaf(old, certificate);
    await writeFiles([{ path: leaf.path, content, kind: 'certificate' }]);
  }
}

/** Somebody may have replaced the key, and be about to replace its certificate. */
async function refuseMisfit(certificate: string, { path, keyFile }: Leaf): Promise<void> {
  const key = createPrivateKey(await readFile(keyFile));
  if (new X509Certificate(certificate).checkPrivateKey(key)) return;
  throw pkiFailure('E2D_PKI_FILE', `${path} is not renewed: it is not for the key ${keyFile}.`);
}

function isValid({ notBefore, notAfter }: Life, now: Date): boolean {
  return notBefore <= now && now < notAfter;
}

function ripeFrom({ notBefore, notAfter }: Life): Date {
  const [from, to] = [notBefore.getTime(), notAfter.getTime()];
  return new Date(from + (to - from) * ripeAfter);
}

/**
 * Opens the authority of a certificate; null when the key on this node belongs to none of the
 * authorities in the file. The code that signs is loaded late: nodes without TLS never need it, and
 * others months after their start.
 */
async function authorityFor(
  { caFile }: Leaf,
  { caKeyFile }: RenewalParts,
): Promise<Authority | null> {
  if (caKeyFile === null) return null;
  const [certificate, key] = await Promise.all([
    readFile(caFile, 'utf8'),
    readFile(caKeyFile, 'utf8'),
  ]);
  const { openAuthority } = await import('../pki/authority.ts');
  try {
    return openAuthority({ certificate, key });
  } catch (problem) {
    if (problem instanceof E2dError && problem.code === 'E2D_PKI_AUTHORITY') return null;
    throw problem;
  }
}
