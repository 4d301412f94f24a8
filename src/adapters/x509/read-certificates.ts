import { X509Certificate } from 'node:crypto';
import { isIPv6 } from 'node:net';
import { memoizeText } from '../../../machines/plain-data.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { maxCertificatesPerFile } from './pem.ts';
import { usageOids } from './profiles.ts';
import { subjectFieldsOf } from './subject.ts';

/** The parsed, unverified content of a certificate. */
export interface Certificate {
  /** Null if the subject has none. */
  readonly commonName: string | null;
  readonly organizations: readonly string[];
  /** The whole name, e.g. `C=US, O=Acme, CN=etcd server`. */
  readonly subject: string;
  readonly issuer: string;
  /** Hexadecimal, upper case. */
  readonly serial: string;
  readonly names: SubjectNames;
  readonly usages: Usages;
  readonly notBefore: Date;
  readonly notAfter: Date;
  readonly key: KeyFacts;
  /** The SHA-256 of the DER, in upper-case hexadecimal with colons between bytes. */
  readonly fingerprint: string;
  readonly x509: X509Certificate;
}

/** The names that TLS verifies: the subject alternative names, never the CN. */
export interface SubjectNames {
  readonly dns: readonly string[];
  /** IPv6 in its short form, lower case. */
  readonly ips: readonly string[];
}

/**
 * A certificate's permitted uses. Without an extended key usage, it can be both server and client.
 */
export interface Usages {
  readonly ca: boolean;
  readonly server: boolean;
  readonly client: boolean;
}

/**
 * `algorithm` is Node's name: `rsa`, `ec` or `ed25519`. `curve` is for `ec`, and `bits` for `rsa`.
 */
export interface KeyFacts {
  readonly algorithm: string;
  readonly bits: number | null;
  readonly curve: string | null;
}

const anyUsageOid = '2.5.29.37.0';

const certificateBlock = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/**
 * Returns the certificates in a PEM file in order, so a chain starts with its leaf. Other content
 * is ignored, and the list may be empty.
 * @throws E2dError `E2D_BAD_CERTIFICATE` if one is unreadable, or there are too many.
 */
export function readCertificates(
  pem: string | Buffer,
  limit = maxCertificatesPerFile,
): readonly Certificate[] {
  const blocks = pem.toString().match(certificateBlock) ?? [];
  if (blocks.length <= limit) return blocks.map(readOne);
  throw badCertificateError(
    `The file contains ${blocks.length} certificates, and the limit is ${limit}.`,
  );
}

const parse = (pem: string) => describeCertificate(new X509Certificate(pem));
/** OpenSSL parses slowly, and a node checks the same few certificates again and again. */
const parseCached = memoizeText(parse);
const maxCachedLength = 8 * 1024;

function readOne(pem: string, index: number): Certificate {
  try {
    if (pem.length > maxCachedLength) return parse(pem);
    // The text is copied, because a substring would keep its whole file in memory.
    const certificate = parseCached(Buffer.from(pem).toString());
    // A file can repeat a certificate, and each occurrence gets its own object.
    return { ...certificate };
  } catch (cause) {
    throw badCertificateError(`Cannot parse certificate ${index + 1} in the file.`, cause);
  }
}

function badCertificateError(message: string, cause?: unknown): E2dError {
  return new E2dError(message, {
    code: 'E2D_BAD_CERTIFICATE',
    remedy: 'Use a PEM file that contains only the X.509 certificates you need.',
    cause,
  });
}

function describeCertificate(x509: X509Certificate): Certificate {
  const subject = subjectFieldsOf(x509);
  const extended = x509.keyUsage as readonly string[] | undefined;
  const allowsUsage = (id: string) =>
    extended === undefined || extended.includes(id) || extended.includes(anyUsageOid);
  const details = x509.publicKey.asymmetricKeyDetails;
  return {
    commonName: stringsOf(subject['CN'])[0] ?? null,
    organizations: stringsOf(subject['O']),
    subject: oneLine(x509.subject),
    issuer: oneLine(x509.issuer),
    serial: x509.serialNumber,
    names: readNames(x509.subjectAltName ?? ''),
    usages: {
      ca: x509.ca || isVersion1Root(x509),
      server: allowsUsage(usageOids.serverAuth),
      client: allowsUsage(usageOids.clientAuth),
    },
    notBefore: dateOf(x509.validFrom),
    notAfter: dateOf(x509.validTo),
    key: {
      algorithm: x509.publicKey.asymmetricKeyType ?? 'unknown',
      bits: details?.modulusLength ?? null,
      curve: details?.namedCurve ?? null,
    },
    fingerprint: x509.fingerprint256,
    x509,
  };
}

/** A version 1 certificate has no extensions, so Go and OpenSSL let a self-signed one be a CA. */
function isVersion1Root({ raw, subject, issuer }: X509Certificate): boolean {
  // The serial number comes first, in place of the version, inside two sequences.
  const hasNoVersion = /^(30(81..|82....|[0-7].)){2}02/.test(raw.toString('hex', 0, 9));
  return hasNoVersion && subject === issuer;
}

function dateOf(text: string): Date {
  const date = new Date(text);
  if (Number.isNaN(date.getTime())) throw new RangeError(`"${text}" is not a valid date`);
  return date;
}

/** Node returns a single value as a string, and repeated values as a list. */
function stringsOf(value: unknown): readonly string[] {
  const all: readonly unknown[] = Array.isArray(value) ? value : [value];
  return all.filter((one) => typeof one === 'string');
}

/** Node puts each part of a name on its own line, and returns undefined for an empty name. */
function oneLine(name: string | undefined): string {
  return (name ?? '').split('\n').join(', ');
}

/** A value that contains a comma or a quote is written as a JSON string. */
const alternativeName = /(DNS|IP Address):("(?:[^"\\]|\\.)*"|[^",]*)/y;
const otherName = /(?:"(?:[^"\\]|\\.)*"|[^",])*/y;

function readNames(text: string): SubjectNames {
  const dns: string[] = [];
  const ips: string[] = [];
  for (let at = 0; at < text.length;) {
    alternativeName.lastIndex = at;
    const found = alternativeName.exec(text);
    const [all = '', kind = '', rawValue = ''] = found ?? [];
    if (kind === 'DNS') dns.push(unquoted(rawValue));
    if (kind === 'IP Address') ips.push(shortAddress(unquoted(rawValue)));
    otherName.lastIndex = at + all.length;
    at = otherName.lastIndex + (otherName.exec(text)?.[0].length ?? 0) + ', '.length;
  }
  return { dns, ips };
}

function unquoted(value: string): string {
  return value.startsWith('"') ? String(JSON.parse(value)) : value;
}

function shortAddress(address: string): string {
  return isIPv6(address) ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address;
}
