import { type KeyObject, X509Certificate } from 'node:crypto';
import { Certificate, type Extension, type RelativeDistinguishedNames } from 'pkijs';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { signedCertificate, type Validity, validityFrom } from './certificate.ts';
import { subjectIn } from './distinguished-names.ts';
import { expiredCaRemedy, pkiError } from './failure.ts';
import { keyProblem, readPrivateKey } from './keys.ts';
import { maxCertificatesPerFile, pemBlocks } from './pem.ts';

/** A CA key and its certificate. */
export interface Signer extends Validity {
  readonly key: KeyObject;
  readonly x509: X509Certificate;
  readonly certificate: Certificate;
  readonly commonName: string;
}

/**
 * The requested content of a certificate. The signer adds the serial number and the issuer, and
 * caps the expiry at its own.
 */
export interface LeafContent {
  readonly subject: RelativeDistinguishedNames;
  readonly publicKey: KeyObject;
  readonly extensions: Extension[];
  readonly lifetimeMs: number;
  readonly now: Date;
}

export interface SignedCertificate {
  readonly certificate: string;
  readonly notAfter: Date;
  /** True if the lifetime was shortened because the CA expires earlier. */
  readonly isCutShort: boolean;
}

/** Loads a CA's key and certificate. Throws `E2D_PKI_AUTHORITY`, like `openCa`. */
export function openSigner(certificates: string, keyPem: string): Signer {
  const key = readPrivateKey(keyPem, 'E2D_PKI_AUTHORITY');
  const problem = keyProblem(key);
  if (problem !== null) throw caError(`The CA has ${problem}.`);
  const x509 = certificateMatchingKey(certificates, key);
  const certificate = Certificate.fromBER(x509.raw);
  const { commonName } = subjectIn(certificate.subject);
  if (!x509.ca) {
    throw caError(`The certificate ${JSON.stringify(commonName)} is not a CA certificate.`);
  }
  const { notBefore, notAfter } = certificate;
  return {
    key,
    x509,
    certificate,
    commonName,
    notBefore: notBefore.value,
    notAfter: notAfter.value,
  };
}

/** Signs a certificate. Throws `E2D_PKI_AUTHORITY` if the CA is not currently valid. */
export function signLeaf(signer: Signer, content: LeafContent): SignedCertificate {
  const { now, lifetimeMs, subject, publicKey, extensions } = content;
  refuseInvalidCa(signer, now);
  const requested = validityFrom(now, lifetimeMs);
  const isCutShort = requested.notAfter > signer.notAfter;
  const notAfter = isCutShort ? signer.notAfter : requested.notAfter;
  const certificate = signedCertificate({
    subject,
    issuer: signer.certificate.subject,
    validity: { notBefore: requested.notBefore, notAfter },
    publicKey,
    extensions,
    signingKey: signer.key,
  });
  return { certificate, notAfter, isCutShort };
}

/** Tells whether the signer signed a certificate (PEM), which may have expired since. */
export function hasSigned({ x509: ca }: Signer, pem: string): boolean {
  try {
    const certificate = new X509Certificate(pem);
    return certificate.checkIssued(ca) && certificate.verify(ca.publicKey);
  } catch {
    return false;
  }
}

function refuseInvalidCa({ commonName, notBefore, notAfter }: Signer, now: Date): void {
  const ca = `The CA ${JSON.stringify(commonName)}`;
  if (now >= notAfter) {
    throw new E2dError(`${ca} expired at ${notAfter.toISOString()}.`, {
      code: 'E2D_PKI_AUTHORITY',
      remedy: `${expiredCaRemedy}.`,
    });
  }
  if (now >= notBefore) return;
  throw caError(
    `${ca} is not valid before ${notBefore.toISOString()}, and this machine's clock ` +
      `shows ${now.toISOString()}.`,
  );
}

function certificateMatchingKey(text: string, key: KeyObject): X509Certificate {
  const blocks = pemBlocks(text).filter(({ label }) => label === 'CERTIFICATE');
  if (blocks.length === 0) {
    throw caError('The CA file contains no PEM certificate.');
  }
  if (blocks.length > maxCertificatesPerFile) {
    throw caError(
      `The CA file contains ${blocks.length} certificates, and the limit is ` +
        `${maxCertificatesPerFile}.`,
    );
  }
  for (const { der } of blocks) {
    const certificate = parse(der);
    if (certificate.checkPrivateKey(key)) return certificate;
  }
  throw caError('The CA key does not match the CA certificate.');
}

function parse(der: Buffer): X509Certificate {
  try {
    return new X509Certificate(der);
  } catch (cause) {
    throw caError('Cannot parse the CA certificate.', cause);
  }
}

export function caError(message: string, cause?: unknown): E2dError {
  return pkiError('E2D_PKI_AUTHORITY', message, cause);
}
