import { createPrivateKey, type KeyObject } from 'node:crypto';
import { isIP } from 'node:net';
import { outsideHelm } from '../../../machines/advice/wording.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { say } from '../../base/errors/say.ts';
import { binaryFormatOf } from '../../base/files/pem-file.ts';
import { standardKey } from '../../e2db/tls-options.ts';
import { chainOf } from './chain.ts';
import { expiredCaRemedy } from './failure.ts';
import { type Certificate, readCertificates } from './read-certificates.ts';

/** A file's path as the user gave it, and its content. */
export interface PemFile {
  readonly path: string;
  readonly pem: string | Buffer;
}

/** The side of a connection that presents the certificate. */
export type Purpose = 'server' | 'client';

export interface CertificateCheck {
  /** The leaf, optionally followed by intermediate CAs. */
  readonly certificate: PemFile;
  readonly key?: PemFile | undefined;
  /** The trusted CAs. Any one of them is enough. If absent, the chain is not checked. */
  readonly authorities?: PemFile | undefined;
  readonly purposes: readonly Purpose[];
  /** The IP addresses (without brackets) and DNS names for which it must be valid. */
  readonly hosts: readonly string[];
  readonly now: Date;
}

export type CertificateProblemCode =
  | 'no-certificate'
  | 'unreadable-certificate'
  | 'unreadable-key'
  | 'unreadable-by-etcd'
  | 'skipped-by-etcd'
  | 'wrong-order'
  | 'key-mismatch'
  | 'weak-key'
  | 'unknown-authority'
  | 'expired-authority'
  | 'no-authority'
  | 'not-only-certificates'
  | 'expired'
  | 'not-yet-valid'
  | 'wrong-usage'
  | 'wrong-host';

/**
 * A reason why a file cannot be used. Both texts are full sentences, and the first names the file.
 */
export interface CertificateProblem {
  readonly code: CertificateProblemCode;
  readonly path: string;
  /** The message for the operator. */
  readonly sentence: string;
  readonly remedy: string;
}

/**
 * A certificate that becomes valid this soon is accepted, because clocks differ and etcd retries.
 */
export const clockSkewMs = 5 * 60_000;

const minRsaBits = 2048;
/** Go refuses shorter keys. */
const minRsaBitsOfEtcd = 1024;
/** Building a chain may compare every two certificates. */
const maxChainLength = 64;
const maxNamesShown = 20;

/** Returns all problems with a certificate and its key, in the order of the checks. */
export function checkCertificate(request: CertificateCheck): readonly CertificateProblem[] {
  const { certificate } = request;
  const chain = read(certificate, maxChainLength);
  if (!Array.isArray(chain)) return [chain];
  const [leaf] = chain;
  if (leaf === undefined) return [noCertificate(certificate)];
  const position = leafPosition(chain, request.key);
  if (position > 0) return [wrongOrder(certificate, position)];
  const ofChain = chainProblems(chain, request);
  const isCaInvalid = ofChain.some(({ code }) => code === 'expired-authority');
  return [
    ...keyProblems(leaf, request),
    ...validityProblems(leaf, request, isCaInvalid),
    ...ofChain,
    ...usageProblems(leaf, request),
    ...hostProblems(leaf, request),
  ];
}

/** Returns all problems with a CA bundle. An expired CA is not reported. */
export function checkCaBundle(file: PemFile): readonly CertificateProblem[] {
  const all = read(file);
  if (!Array.isArray(all)) return [all];
  if (all.length === 0) return [noCertificate(file)];
  const blocks = file.pem.toString().match(/-----BEGIN [^-]*-----/g) ?? [];
  const problems = all
    .filter(({ usages }) => !usages.ca)
    .map((one) =>
      certificateProblem('no-authority', file, {
        sentence: `The certificate "${one.subject}" in ${file.path} is not a CA certificate.`,
        remedy: 'Use a file that contains only CA certificates (CA:TRUE).',
      }),
    );
  if (blocks.length === all.length) return problems;
  return [
    ...problems,
    certificateProblem('not-only-certificates', file, {
      sentence: `The CA file ${file.path} contains PEM blocks that are not certificates.`,
      remedy: 'Remove them. etcd cannot read such a file, and any key in it is exposed.',
    }),
  ];
}

/**
 * Checks whether the first certificate in a PEM file chains to a trusted CA (PEM), directly or
 * through the certificates after it. Validity periods are not checked.
 */
export function chainsTo(certificate: string, trusted: string): boolean {
  const [leaf, ...intermediates] = readCertificates(certificate);
  return leaf !== undefined && chainOf(leaf, intermediates, readCertificates(trusted)) !== null;
}

function read(file: PemFile, limit?: number): Certificate[] | CertificateProblem {
  try {
    return [...readCertificates(file.pem, limit)];
  } catch (error) {
    return certificateProblem('unreadable-certificate', file, {
      sentence: `Cannot use ${file.path}: ${textOf(error)}`,
      remedy: 'Use a file with PEM-encoded X.509 certificates.',
    });
  }
}

/** The key identifies the leaf. Without one, it is the first certificate that is not a CA. */
function leafPosition(chain: readonly Certificate[], keyFile: PemFile | undefined): number {
  if (chain.length === 1) return 0;
  const key = keyFile && readKey(keyFile);
  return chain.findIndex(({ x509, usages }) =>
    key === undefined || 'code' in key ? !usages.ca : x509.checkPrivateKey(key),
  );
}

function wrongOrder(file: PemFile, position: number): CertificateProblem {
  return certificateProblem('wrong-order', file, {
    sentence:
      `The certificates in ${file.path} are in the wrong order: the leaf is certificate ` +
      `${position + 1}, but it must come first.`,
    remedy: 'Move it to the top of the file, before the CAs that signed it.',
  });
}

function notPem(code: CertificateProblemCode, file: PemFile): CertificateProblem | null {
  const format = binaryFormatOf(file.pem);
  if (format === null) return null;
  const message = `The file ${file.path} is ${format.name}, not PEM.`;
  return certificateProblem(code, file, { sentence: message, remedy: format.remedy });
}

function noCertificate(file: PemFile): CertificateProblem {
  const binary = notPem('no-certificate', file);
  if (binary !== null) return binary;
  return certificateProblem('no-certificate', file, {
    sentence: `The file ${file.path} contains no certificate.`,
    remedy: 'Use a file with PEM-encoded X.509 certificates.',
  });
}

function keyProblems(
  { x509, key: info }: Certificate,
  request: CertificateCheck,
): readonly CertificateProblem[] {
  const { certificate, key } = request;
  const problems: CertificateProblem[] = [];
  if (info.algorithm === 'rsa' && info.bits !== null && info.bits < minRsaBits) {
    problems.push(
      certificateProblem(
        info.bits < minRsaBitsOfEtcd ? 'unreadable-key' : 'weak-key',
        certificate,
        {
          sentence: `The RSA key of the certificate ${certificate.path} has only ${info.bits} bits.`,
          remedy: `Reissue it with an RSA key of at least ${minRsaBits} bits, or with ECDSA P-256.`,
        },
      ),
    );
  }
  if (key === undefined) return problems;
  const privateKey = readKey(key);
  if ('code' in privateKey) return [...problems, privateKey];
  if (x509.checkPrivateKey(privateKey)) return problems;
  return [
    ...problems,
    certificateProblem('key-mismatch', key, {
      sentence: `The private key ${key.path} does not match the certificate ${certificate.path}.`,
      remedy: say`Use the matching key.${outsideHelm(' If a renewal was interrupted, run "e2d pki renew" to reissue both.')}`,
    }),
  ];
}

function readKey(file: PemFile): KeyObject | CertificateProblem {
  const isEncrypted = /ENCRYPTED/.test(file.pem.toString());
  try {
    if (!isEncrypted) return createPrivateKey(standardKey(file.pem));
  } catch {
    // OpenSSL's error message would not be helpful.
  }
  const message = isEncrypted
    ? `The private key ${file.path} is password-protected, which etcd does not support.`
    : `The file ${file.path} contains no readable private key.`;
  const remedy = 'Use a PEM-encoded private key without a password.';
  return (
    notPem('unreadable-key', file) ??
    certificateProblem('unreadable-key', file, { sentence: message, remedy })
  );
}

function validityProblems(
  { notBefore, notAfter, usages }: Certificate,
  { certificate, now }: CertificateCheck,
  isCaInvalid: boolean,
): readonly CertificateProblem[] {
  const { path } = certificate;
  if (now > notAfter) {
    const leafRemedy = isCaInvalid
      ? renewCa('Renew its CA first, with "e2d pki renew --ca"')
      : say`${{ action: 'renew-certificate' }}.`;
    return [
      certificateProblem('expired', certificate, {
        sentence: `The certificate ${path} expired on ${formatTime(notAfter)}.`,
        remedy: usages.ca ? renewCa(expiredCaRemedy) : leafRemedy,
      }),
    ];
  }
  if (now.getTime() + clockSkewMs >= notBefore.getTime()) return [];
  return [
    certificateProblem('not-yet-valid', certificate, {
      sentence:
        `The certificate ${path} is not valid before ${formatTime(notBefore)}, and this ` +
        `machine's clock shows ${formatTime(now)}.`,
      remedy: say`Correct the clock, or ${{ action: 'renew-certificate' }}.`,
    }),
  ];
}

function renewCa(text: string): string {
  return say`${{ action: 'renew-ca', text, hasExpired: true }}.`;
}

function chainProblems(
  chain: readonly Certificate[],
  request: CertificateCheck,
): readonly CertificateProblem[] {
  const { certificate, authorities, now } = request;
  const trusted = authorities === undefined ? undefined : read(authorities);
  const [leaf, ...intermediates] = chain;
  if (leaf === undefined || authorities === undefined || !Array.isArray(trusted)) return [];
  const chainWith = (isUsable: (ca: Certificate) => boolean) =>
    chainOf(leaf, intermediates.filter(isUsable), trusted.filter(isUsable));
  // The leaf's own usages are reported separately.
  const purposes = request.purposes.filter((purpose) => leaf.usages[purpose]);
  const allows = ({ usages }: Certificate) => purposes.every((purpose) => usages[purpose]);
  if (chainWith((ca) => isCurrent(ca, now) && allows(ca)) !== null) return [];
  const cas = chainWith((ca) => isCurrent(ca, now)) ?? chainWith(() => true);
  const signedBy = (ca: Certificate) =>
    `The certificate ${certificate.path} was signed by the CA "${ca.subject}" in ` +
    `${trusted.includes(ca) ? authorities.path : certificate.path}`;
  const expired = cas?.find((ca) => !isCurrent(ca, now));
  if (expired !== undefined) {
    const renewal = trusted.includes(expired) ? renewCa(expiredCaRemedy) : intermediateRemedy;
    return [
      certificateProblem('expired-authority', certificate, {
        sentence: `${signedBy(expired)}, which is only valid ${formatValidity(expired)}.`,
        remedy: now > expired.notAfter ? renewal : 'Correct the clock.',
      }),
    ];
  }
  const restricted = cas?.find((ca) => !allows(ca));
  if (restricted !== undefined) {
    const usages = purposes.filter((one) => !restricted.usages[one]).map((one) => `${one}Auth`);
    return [
      certificateProblem('wrong-usage', certificate, {
        sentence: `${signedBy(restricted)}, which lacks the extended key usage ${usages.join(' and ')}.`,
        remedy: 'Reissue it from a CA that allows this usage.',
      }),
    ];
  }
  if (cas !== null) return [];
  const hasSameName = trusted.some(({ subject }) => subject === leaf.issuer);
  const reason = hasSameName
    ? `the CA named "${leaf.issuer}" in that file has a different key`
    : `its issuer is "${leaf.issuer}"`;
  return [
    certificateProblem('unknown-authority', certificate, {
      sentence:
        `The certificate ${certificate.path} was not signed by any CA in ${authorities.path}: ` +
        `${reason}.`,
      remedy:
        'If an intermediate CA signed it, append that CA to the certificate file. Otherwise, ' +
        'use the CA that signed it, or reissue it with "e2d pki gencerts".',
    }),
  ];
}

const intermediateRemedy = 'Replace it in that file with the renewed intermediate CA.';

export function isCurrent({ notBefore, notAfter }: Certificate, now: Date): boolean {
  return now <= notAfter && now.getTime() + clockSkewMs >= notBefore.getTime();
}

function usageProblems(
  { usages }: Certificate,
  request: CertificateCheck,
): readonly CertificateProblem[] {
  const { certificate, purposes } = request;
  return purposes
    .filter((purpose) => !usages[purpose])
    .map((purpose) =>
      certificateProblem('wrong-usage', certificate, {
        sentence:
          `The certificate ${certificate.path} cannot be used by a ${purpose}: it lacks the ` +
          `extended key usage ${purpose}Auth.`,
        remedy:
          'Reissue it with the extended key usage ' +
          `${purposes.map((one) => `${one}Auth`).join(' and ')}.`,
      }),
    );
}

function hostProblems(
  { x509, names }: Certificate,
  request: CertificateCheck,
): readonly CertificateProblem[] {
  const { certificate, hosts } = request;
  const missing = hosts.filter((host) => !coversHost(x509, host));
  if (missing.length === 0) return [];
  const listed = [...names.dns, ...names.ips];
  const more = listed.length > maxNamesShown ? ` and ${listed.length - maxNamesShown} more` : '';
  const shown = listed.slice(0, maxNamesShown).join(', ');
  const hostsText = listed.length === 0 ? 'it lists no hosts' : `it lists only ${shown}${more}`;
  return [
    certificateProblem('wrong-host', certificate, {
      sentence:
        `The certificate ${certificate.path} is not valid for ${missing.join(', ')}: ` +
        `${hostsText}.`,
      remedy: say`${{ action: 'reissue-certificate', hosts: missing }}.`,
    }),
  ];
}

/** Checks whether a certificate covers a host. As in etcd, only subject alternative names count. */
function coversHost(x509: Certificate['x509'], host: string): boolean {
  const found =
    isIP(host) === 0
      ? x509.checkHost(host, { subject: 'never', partialWildcards: false })
      : x509.checkIP(host);
  return found !== undefined;
}

function formatValidity({ notBefore, notAfter }: Certificate): string {
  return `from ${formatTime(notBefore)} to ${formatTime(notAfter)}`;
}

function formatTime(date: Date): string {
  return date.toISOString().replace('.000Z', 'Z');
}

function certificateProblem(
  code: CertificateProblemCode,
  { path }: { readonly path: string },
  texts: Pick<CertificateProblem, 'sentence' | 'remedy'>,
): CertificateProblem {
  // The sentence may quote names from the certificate.
  return { code, path, ...texts, sentence: sanitize(texts.sentence) };
}
