import { createPrivateKey, type KeyObject } from 'node:crypto';
import { isIP } from 'node:net';
import { textOf } from '../errors/e2d-error.ts';
import { type Certificate, readCertificates } from './read-certificates.ts';

/** A file's path as the user gave it, and its content. */
export interface PemFile {
  readonly path: string;
  readonly pem: string | Buffer;
}

/** The side of a connection that presents the certificate. */
export type Purpose = 'server' | 'client';

export interface Examination {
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

export type FlawCode =
  | 'no-certificate'
  | 'unreadable-certificate'
  | 'unreadable-key'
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
export interface Flaw {
  readonly code: FlawCode;
  readonly path: string;
  readonly sentence: string;
  readonly remedy: string;
}

/**
 * A certificate that becomes valid this soon is accepted, because clocks differ and etcd retries.
 */
export const clockSkewMs = 5 * 60_000;

const leastRsaBits = 2048;
const maxNamesShown = 20;

/** Returns all problems with a certificate and its key, in the order of the checks. */
export function examine(request: Examination): readonly Flaw[] {
  const { certificate } = request;
  const chain = read(certificate);
  if (!Array.isArray(chain)) return [chain];
  const [leaf] = chain;
  if (leaf === undefined) return [noCertificate(certificate)];
  return [
    ...keyFlaws(leaf, request),
    ...validityFlaws(leaf, request),
    ...chainFlaws(chain, request),
    ...usageFlaws(leaf, request),
    ...hostFlaws(leaf, request),
  ];
}

/** Returns all problems with a CA bundle. An expired CA is not reported. */
export function examineAuthorities(file: PemFile): readonly Flaw[] {
  const all = read(file);
  if (!Array.isArray(all)) return [all];
  if (all.length === 0) return [noCertificate(file)];
  const blocks = file.pem.toString().match(/-----BEGIN [^-]*-----/g) ?? [];
  const flaws = all
    .filter(({ usages }) => !usages.ca)
    .map((one) =>
      flaw('no-authority', file, {
        sentence: `The certificate "${one.subject}" in ${file.path} is not a CA certificate.`,
        remedy: 'Use a file that contains only CA certificates (CA:TRUE).',
      }),
    );
  if (blocks.length === all.length) return flaws;
  return [
    ...flaws,
    flaw('not-only-certificates', file, {
      sentence: `The CA file ${file.path} contains PEM blocks that are not certificates.`,
      remedy: 'Remove them. etcd cannot read such a file, and any key in it is exposed.',
    }),
  ];
}

/**
 * Checks whether the first certificate in a PEM file chains to a trusted CA (PEM), directly or
 * through the certificates after it. Validity periods are not checked.
 */
export function leadsTo(certificate: string, trusted: string): boolean {
  const [leaf, ...between] = readCertificates(certificate);
  return leaf !== undefined && anchorsOf(leaf, between, readCertificates(trusted)).length > 0;
}

function read(file: PemFile): Certificate[] | Flaw {
  try {
    return [...readCertificates(file.pem)];
  } catch (error) {
    return flaw('unreadable-certificate', file, {
      sentence: `Cannot use ${file.path}: ${textOf(error)}`,
      remedy: 'Use a file with PEM-encoded X.509 certificates.',
    });
  }
}

function noCertificate(file: PemFile): Flaw {
  return flaw('no-certificate', file, {
    sentence: `The file ${file.path} contains no certificate.`,
    remedy: 'Use a file with PEM-encoded X.509 certificates.',
  });
}

function keyFlaws({ x509, key: facts }: Certificate, request: Examination): readonly Flaw[] {
  const { certificate, key } = request;
  const flaws: Flaw[] = [];
  if (facts.algorithm === 'rsa' && facts.bits !== null && facts.bits < leastRsaBits) {
    flaws.push(
      flaw('weak-key', certificate, {
        sentence: `The RSA key of the certificate ${certificate.path} has only ${facts.bits} bits.`,
        remedy: `Reissue it with an RSA key of at least ${leastRsaBits} bits, or with ECDSA P-256.`,
      }),
    );
  }
  if (key === undefined) return flaws;
  const readable = readKey(key);
  if ('code' in readable) return [...flaws, readable];
  if (x509.checkPrivateKey(readable)) return flaws;
  return [
    ...flaws,
    flaw('key-mismatch', key, {
      sentence: `The private key ${key.path} does not match the certificate ${certificate.path}.`,
      remedy:
        'Use the matching key. If a renewal was interrupted, run "e2d pki renew" to reissue both.',
    }),
  ];
}

function readKey(file: PemFile): KeyObject | Flaw {
  const isEncrypted = /ENCRYPTED/.test(file.pem.toString());
  try {
    if (!isEncrypted) return createPrivateKey(file.pem);
  } catch {
    // OpenSSL's error message would not be helpful.
  }
  const sentence = isEncrypted
    ? `The private key ${file.path} is password-protected, which etcd does not support.`
    : `The file ${file.path} contains no readable private key.`;
  const remedy = 'Use a PEM-encoded private key without a password.';
  return flaw('unreadable-key', file, { sentence, remedy });
}

function validityFlaws(
  { notBefore, notAfter }: Certificate,
  { certificate, now }: Examination,
): readonly Flaw[] {
  const { path } = certificate;
  if (now > notAfter) {
    return [
      flaw('expired', certificate, {
        sentence: `The certificate ${path} expired on ${formatTime(notAfter)}.`,
        remedy: 'Run "e2d pki renew".',
      }),
    ];
  }
  if (now.getTime() + clockSkewMs >= notBefore.getTime()) return [];
  return [
    flaw('not-yet-valid', certificate, {
      sentence:
        `The certificate ${path} is not valid before ${formatTime(notBefore)}, and this ` +
        `machine's clock shows ${formatTime(now)}.`,
      remedy: 'Correct the clock, or run "e2d pki renew".',
    }),
  ];
}

function chainFlaws(chain: readonly Certificate[], request: Examination): readonly Flaw[] {
  const { certificate, authorities, now } = request;
  const trusted = authorities === undefined ? undefined : read(authorities);
  const [leaf, ...between] = chain;
  if (leaf === undefined || authorities === undefined || !Array.isArray(trusted)) return [];
  const ends = anchorsOf(leaf, between, trusted);
  if (ends.some((end) => isCurrent(end, now))) return [];
  const [expired] = ends;
  if (expired !== undefined) {
    return [
      flaw('expired-authority', certificate, {
        sentence:
          `The certificate ${certificate.path} was signed by the CA "${expired.subject}" in ` +
          `${authorities.path}, which is only valid ${lifetime(expired)}.`,
        remedy: 'Create a new CA and reissue all certificates.',
      }),
    ];
  }
  const namesake = trusted.some(({ subject }) => subject === leaf.issuer);
  const why = namesake
    ? `the CA named "${leaf.issuer}" in that file has a different key`
    : `its issuer is "${leaf.issuer}"`;
  return [
    flaw('unknown-authority', certificate, {
      sentence:
        `The certificate ${certificate.path} was not signed by any CA in ${authorities.path}: ` +
        `${why}.`,
      remedy: 'Use the CA that signed it, or reissue it with "e2d pki gencerts".',
    }),
  ];
}

/** Returns the trusted CAs that a certificate chains to, directly or through intermediates. */
function anchorsOf(
  leaf: Certificate,
  between: readonly Certificate[],
  trusted: readonly Certificate[],
): readonly Certificate[] {
  const links = new Set([leaf]);
  for (const link of links) {
    for (const step of between) if (signed(step, link)) links.add(step);
  }
  return trusted.filter((authority) => [...links].some((link) => signed(authority, link)));
}

function signed(authority: Certificate, { x509 }: Certificate): boolean {
  if (!authority.usages.ca || !x509.checkIssued(authority.x509)) return false;
  return x509.verify(authority.x509.publicKey);
}

function isCurrent({ notBefore, notAfter }: Certificate, now: Date): boolean {
  return now <= notAfter && now.getTime() + clockSkewMs >= notBefore.getTime();
}

function usageFlaws({ usages }: Certificate, request: Examination): readonly Flaw[] {
  const { certificate, purposes } = request;
  return purposes
    .filter((purpose) => !usages[purpose])
    .map((purpose) =>
      flaw('wrong-usage', certificate, {
        sentence:
          `The certificate ${certificate.path} cannot be used by a ${purpose}: it lacks the ` +
          `extended key usage ${purpose}Auth.`,
        remedy:
          'Reissue it with the extended key usage ' +
          `${purposes.map((one) => `${one}Auth`).join(' and ')}.`,
      }),
    );
}

function hostFlaws({ x509, names }: Certificate, request: Examination): readonly Flaw[] {
  const { certificate, hosts } = request;
  const missing = hosts.filter((host) => !isNamed(x509, host));
  if (missing.length === 0) return [];
  const known = [...names.dns, ...names.ips];
  const more = known.length > maxNamesShown ? ` and ${known.length - maxNamesShown} more` : '';
  const named = known.slice(0, maxNamesShown).join(', ');
  const has = known.length === 0 ? 'it lists no hosts' : `it lists only ${named}${more}`;
  return [
    flaw('wrong-host', certificate, {
      sentence:
        `The certificate ${certificate.path} is not valid for ${missing.join(', ')}: ` + `${has}.`,
      remedy:
        'Reissue it to include these hosts: run ' +
        `"e2d pki gencerts --hosts ${missing.join(',')}".`,
    }),
  ];
}

/** Checks whether a certificate covers a host. As in etcd, only subject alternative names count. */
function isNamed(x509: Certificate['x509'], host: string): boolean {
  const found =
    isIP(host) === 0
      ? x509.checkHost(host, { subject: 'never', partialWildcards: false })
      : x509.checkIP(host);
  return found !== undefined;
}

function lifetime({ notBefore, notAfter }: Certificate): string {
  return `from ${formatTime(notBefore)} to ${formatTime(notAfter)}`;
}

function formatTime(date: Date): string {
  return date.toISOString().replace('.000Z', 'Z');
}

function flaw(
  code: FlawCode,
  { path }: { readonly path: string },
  texts: Pick<Flaw, 'sentence' | 'remedy'>,
): Flaw {
  return { code, path, ...texts };
}
