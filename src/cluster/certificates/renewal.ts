import { createPrivateKey, X509Certificate } from 'node:crypto';
import { option } from '../../../machines/advice/wording.ts';
import type { Authority } from '../../adapters/x509/authority.ts';
import { replaceLeaf, writeFiles } from '../../adapters/x509/certificate-files.ts';
import { pkiError } from '../../adapters/x509/failure.ts';
import { type Certificate, readCertificates } from '../../adapters/x509/read-certificates.ts';
import type { KeyPairFiles, TlsFiles } from '../../base/config/node-config.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import { readPemText } from '../../base/files/pem-file.ts';
import { standardKey } from '../../e2db/tls-options.ts';

export interface RenewalInputs {
  readonly tls: TlsFiles;
  /** Null if the CA key is not available, which disables renewal. */
  readonly caKeyFile: string | null;
  readonly now: Date;
}

interface Leaf {
  readonly role: string;
  readonly path: string;
  /** May be the same file as `path`. */
  readonly keyFile: string;
  readonly caFile: string;
}

/** The fraction of its lifetime after which a certificate is renewed. */
const renewAfterFraction = 2 / 3;

/** Returns a node's certificates. A file that serves two roles is listed once. */
function nodeCertificates({
  server,
  peer,
  client,
  caCertFile,
  peerCaCertFile,
}: TlsFiles): readonly Leaf[] {
  const leaf = (role: string, { certFile, keyFile }: KeyPairFiles, caFile: string) => ({
    role,
    path: certFile,
    keyFile,
    caFile,
  });
  const leaves = [
    leaf('server', server, caCertFile),
    leaf('peer', peer, peerCaCertFile),
    leaf('client', client, caCertFile),
  ];
  return leaves.filter(({ path }, at) => leaves.findIndex((one) => one.path === path) === at);
}

/**
 * Returns the roles whose certificate is past two thirds of its lifetime and can be extended here.
 * Also includes certificates that are not valid yet, because the clock was ahead at their renewal.
 */
export async function dueForRenewal(inputs: RenewalInputs): Promise<readonly string[]> {
  return (await certificatesDue(inputs)).map(({ role }) => role);
}

/**
 * Renews certificates that expired while e2d was down, or that are not valid yet, so that they do
 * not lock the node out. Returns their roles. Other problems are left to the TLS checks.
 */
export async function renewExpired(inputs: RenewalInputs): Promise<readonly string[]> {
  const due = await certificatesDue(inputs).catch((): readonly (Leaf & ValidityPeriod)[] => []);
  const invalidRoles = due.filter((one) => !isValid(one, inputs.now)).map(({ role }) => role);
  await renewCertificates(invalidRoles, inputs);
  return invalidRoles;
}

/**
 * Returns when this node starts renewing each certificate, by path. Omits those that it cannot
 * renew, because the CA key is not available or the CA expires no later than they do.
 */
export async function renewalTimes(
  inputs: Omit<RenewalInputs, 'now'>,
): Promise<ReadonlyMap<string, Date>> {
  const leaves = await certificatesDue({ ...inputs, now: maxDate });
  return new Map(leaves.map((leaf) => [leaf.path, renewalTimeOf(leaf)]));
}

/**
 * Returns a warning if the CA key belongs to none of the trusted CAs, or else null. During a CA
 * rotation the files hold both CAs, so either key matches. Other checks report unreadable files.
 */
export async function caKeyWarning({
  tls,
  caKeyFile,
}: Omit<RenewalInputs, 'now'>): Promise<string | null> {
  if (caKeyFile === null) return null;
  const caFiles = [...new Set([tls.caCertFile, tls.peerCaCertFile])];
  try {
    const key = createPrivateKey(await readPemText(caKeyFile));
    const pems = await Promise.all(caFiles.map((path) => readPemText(path)));
    const cas = pems.flatMap((pem) => readCertificates(pem));
    if (cas.length === 0 || cas.some(({ x509 }) => x509.checkPrivateKey(key))) return null;
  } catch {
    return null;
  }
  return (
    `Automatic certificate renewal is off, because the CA key ${caKeyFile} matches no CA in ` +
    `${caFiles.join(' or ')}. Do not overwrite the key: backups and gossip may need it. To ` +
    'replace it, see "If the nodes have --ca-key" in docs/security/ca-rotation.md.'
  );
}

/** The largest valid date. Every certificate is due by then. */
const maxDate = new Date(8.64e15);

type ValidityPeriod = Pick<Certificate, 'notBefore' | 'notAfter'>;

/**
 * Returns the certificates that are due. Skips those whose CA expires no later than they do,
 * because renewal would not extend them.
 */
async function certificatesDue(inputs: RenewalInputs): Promise<readonly (Leaf & ValidityPeriod)[]> {
  if (inputs.caKeyFile === null) return [];
  const due: (Leaf & ValidityPeriod)[] = [];
  for (const leaf of nodeCertificates(inputs.tls)) {
    const pem = await readPemText(leaf.path);
    const [certificate] = readCertificates(pem);
    if (certificate === undefined) continue;
    const { notBefore, notAfter } = certificate;
    const isNotYetValid = notBefore > inputs.now;
    if (!isNotYetValid && inputs.now < renewalTimeOf(certificate)) continue;
    const ca = await openCaFor(leaf, inputs);
    if (!ca?.hasSigned(pem)) continue;
    if (isNotYetValid || ca.notAfter > notAfter) due.push({ ...leaf, notBefore, notAfter });
  }
  return due;
}

/**
 * Renews the certificates of these roles. The keys and any other content of the files are kept, so
 * certificate and key always match. Rejects with `E2D_PKI_AUTHORITY` if this node's CA key does not
 * belong to their CA, and with `E2D_PKI_FILE` if they cannot be written or would not match their
 * keys.
 */
export async function renewCertificates(
  roles: readonly string[],
  inputs: RenewalInputs,
): Promise<void> {
  for (const leaf of nodeCertificates(inputs.tls).filter(({ role }) => roles.includes(role))) {
    const ca = await openCaFor(leaf, inputs);
    if (ca === null) {
      throw new E2dError(`This node does not have the private key of ${leaf.caFile}.`, {
        code: 'E2D_PKI_AUTHORITY',
        remedy: say`Pass it with ${option('ca-key')}, or run "e2d pki renew" to renew the certificates.`,
      });
    }
    const old = await readPemText(leaf.path);
    // During a CA rotation, the file may already hold a certificate from the new CA.
    if (!ca.hasSigned(old)) continue;
    const trusted = await readPemText(leaf.caFile);
    const { certificate } = ca.reissue(old, { trusted, now: inputs.now });
    await refuseKeyMismatch(certificate, leaf);
    const content = replaceLeaf(old, certificate);
    await writeFiles([{ path: leaf.path, content, kind: 'certificate' }]);
  }
}

/** An operator may have replaced the key, and be about to replace the certificate. */
async function refuseKeyMismatch(certificate: string, { path, keyFile }: Leaf): Promise<void> {
  const key = createPrivateKey(standardKey(await readPemText(keyFile)));
  if (new X509Certificate(certificate).checkPrivateKey(key)) return;
  throw pkiError('E2D_PKI_FILE', `Cannot renew ${path}: it does not match the key ${keyFile}.`);
}

function isValid({ notBefore, notAfter }: ValidityPeriod, now: Date): boolean {
  return notBefore <= now && now < notAfter;
}

function renewalTimeOf({ notBefore, notAfter }: ValidityPeriod): Date {
  const [from, to] = [notBefore.getTime(), notAfter.getTime()];
  return new Date(from + (to - from) * renewAfterFraction);
}

/**
 * Opens a certificate's CA. Returns null if this node's CA key matches no CA in the file. The
 * signing code is loaded on demand, because nodes need it only months after starting, or never.
 */
async function openCaFor(
  { caFile }: Leaf,
  { caKeyFile }: RenewalInputs,
): Promise<Authority | null> {
  if (caKeyFile === null) return null;
  const [certificate, key] = await Promise.all([readPemText(caFile), readPemText(caKeyFile)]);
  const { openCa } = await import('../../adapters/x509/authority.ts');
  try {
    return openCa({ certificate, key });
  } catch (error) {
    if (error instanceof E2dError && error.code === 'E2D_PKI_AUTHORITY') return null;
    throw error;
  }
}
