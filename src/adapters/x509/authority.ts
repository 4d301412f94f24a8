import { createPublicKey, type KeyObject, X509Certificate } from 'node:crypto';
import { Certificate } from 'pkijs';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { toPem } from '../../base/files/pem-file.ts';
import { lifetimeOf, signedCertificate, type Validity, validityFrom } from './certificate.ts';
import { distinguishedName, type Subject, subjectIn } from './distinguished-names.ts';
import { chainsTo } from './examine.ts';
import {
  caExtensions,
  leafExtensions,
  type RenewedExtensions,
  renewedCaExtensions,
  renewedExtensions,
} from './extensions.ts';
import { pkiError } from './failure.ts';
import { distinctHosts } from './host-names.ts';
import {
  algorithmOf,
  generateKey,
  generateKeyLike,
  type KeyAlgorithm,
  keyProblem,
  privateKeyPem,
  readPrivateKey,
  readPublicKey,
} from './keys.ts';
import { pemBlocks } from './pem.ts';
import type { Profile } from './profiles.ts';
import {
  caError,
  hasSigned,
  type LeafContent,
  openSigner,
  type SignedCertificate,
  type Signer,
  signLeaf,
} from './signer.ts';

/** A certificate and its private key, in PEM: PKCS#1 for RSA keys, SEC1 for ECDSA ones. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

export interface NewCaOptions {
  readonly algorithm: KeyAlgorithm;
  readonly commonName: string;
  readonly lifetimeMs: number;
  readonly now: Date;
}

export interface IssueOptions extends Subject {
  readonly profile: Profile;
  /** IP addresses and DNS names. Server and peer certificates need at least one. */
  readonly hosts: readonly string[];
  /** The lifetime from `now`. It is shortened if the CA expires earlier. */
  readonly lifetimeMs: number;
  readonly now: Date;
  /** The new key's algorithm. Defaults to that of the CA key. */
  readonly algorithm?: KeyAlgorithm;
}

export interface RenewOptions {
  readonly now: Date;
  /** Defaults to the old certificate's lifetime. */
  readonly lifetimeMs?: number;
  /** The private key (PEM) to certify. By default a new key is generated. */
  readonly key?: string | undefined;
}

export interface ReissueOptions extends Omit<RenewOptions, 'key'> {
  /**
   * The trusted CAs, in PEM. The old certificate must chain to one, or its names are unverified.
   */
  readonly trusted: string;
}

export interface IssuedPair extends SignedCertificate, KeyPair {}

/** A CA that signs certificates. It never exposes its private key. */
export interface Authority extends Validity {
  readonly commonName: string;
  /** The CA's own certificate in PEM, without the others in its bundle. */
  readonly certificate: string;
  /** The algorithm of the CA key, and the default for issued keys. */
  readonly algorithm: KeyAlgorithm;
  /** Checks whether this CA signed the certificate (PEM), even if it has expired. */
  hasSigned(certificate: string): boolean;
  /** Generates a key and its certificate. Rejects with `E2D_PKI_NAME` or `E2D_PKI_AUTHORITY`. */
  issue(options: IssueOptions): Promise<IssuedPair>;
  /**
   * Issues a certificate with the same content as the old one (PEM, the first in its file), for the
   * given key or a new key of the same kind. Rejects with `E2D_PKI_AUTHORITY` if this CA did not
   * sign the old one, and with `E2D_PKI_FILE` if the given key is unreadable.
   */
  renew(certificate: string, options: RenewOptions): Promise<IssuedPair>;
  /**
   * Signs a new certificate with the key, subject, names and usages of the old one (PEM, the first
   * in its file). Any trusted CA may have signed the old one, so a CA rotation needs no new keys.
   * Throws `E2D_PKI_AUTHORITY` if none did, `E2D_PKI_FILE` if the old one is not a leaf, and
   * `E2D_BAD_CERTIFICATE`.
   */
  reissue(certificate: string, options: ReissueOptions): SignedCertificate;
}

/** Generates a new CA's key and certificate. Rejects with `E2D_PKI_NAME`. */
export async function createCa(options: NewCaOptions): Promise<KeyPair> {
  const { algorithm, commonName, lifetimeMs, now } = options;
  const subject = distinguishedName({ commonName });
  const key = await generateKey(algorithm);
  const publicKey = createPublicKey(key);
  const certificate = signedCertificate({
    subject,
    issuer: subject,
    validity: validityFrom(now, lifetimeMs),
    publicKey,
    extensions: caExtensions(publicKey),
    signingKey: key,
  });
  return { certificate, key: privateKeyPem(key) };
}

/**
 * Renews a self-signed CA, even an expired one, with its name, extensions and key. What it has
 * signed or encrypted therefore stays usable (S31). Returns the CA file with that certificate
 * replaced. Throws `E2D_PKI_AUTHORITY`.
 */
export function renewCa(
  { certificate: file, key }: KeyPair,
  { now, lifetimeMs }: Omit<RenewOptions, 'key'>,
): SignedCertificate {
  const signer = openSigner(file, key);
  const { certificate: old, x509, commonName } = signer;
  if (!x509.verify(x509.publicKey)) {
    throw new E2dError(
      `Cannot renew the CA ${JSON.stringify(commonName)}: it is an intermediate CA, which only its issuer can renew.`,
      {
        code: 'E2D_PKI_AUTHORITY',
        remedy:
          'Nothing was changed. Keep the CA key, because backups may need it. Have the issuer sign ' +
          'a new CA certificate with the same name and key, put it in place of the old one, and run ' +
          '"e2d pki renew" for each node. See docs/runbooks/expired-ca.md.',
      },
    );
  }
  const validity = validityFrom(now, lifetimeMs ?? lifetimeOf(signer));
  const renewed = signedCertificate({
    subject: old.subject,
    issuer: old.subject,
    validity,
    publicKey: x509.publicKey,
    extensions: renewedCaExtensions(old),
    signingKey: signer.key,
  });
  const certificate = file.replaceAll(
    /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g,
    (block) => (pemBlocks(block)[0]?.der.equals(x509.raw) ? renewed.trim() : block),
  );
  return { certificate, notAfter: validity.notAfter, isCutShort: false };
}

/**
 * Opens a CA. `certificate` may be a bundle, as during a CA rotation, and the one that matches the
 * key is used. Throws `E2D_PKI_AUTHORITY` if none matches, or if it cannot be used for signing.
 */
export function openCa({ certificate, key }: KeyPair): Authority {
  const signer = openSigner(certificate, key);
  const algorithm = algorithmOf(signer.key);
  const { commonName, notBefore, notAfter } = signer;

  function withKey(leafKey: KeyObject, content: (publicKey: KeyObject) => LeafContent): IssuedPair {
    const signed = signLeaf(signer, content(createPublicKey(leafKey)));
    return { ...signed, key: privateKeyPem(leafKey) };
  }

  return {
    commonName,
    certificate: toPem('CERTIFICATE', signer.x509.raw),
    algorithm,
    notBefore,
    notAfter,
    hasSigned: (other) => hasSigned(signer, other),
    issue: async (options) =>
      withKey(await generateKey(options.algorithm ?? algorithm), (publicKey) =>
        newContent(signer, { ...options, publicKey }),
      ),
    async renew(old, { key: existingKey, ...options }) {
      const previous = readLeaf(old);
      if (!hasSigned(signer, old)) {
        throw caError(
          `The certificate to renew was not signed by the CA ${JSON.stringify(commonName)}.`,
        );
      }
      const content = (publicKey: KeyObject) =>
        renewedContent(signer, previous, { ...options, publicKey, isSameIssuer: true });
      if (existingKey === undefined)
        return withKey(await generateKeyLike(keyIn(previous)), content);
      const publicKey = createPublicKey(readPrivateKey(existingKey, 'E2D_PKI_FILE'));
      requireUsableKey(publicKey);
      return { ...signLeaf(signer, content(publicKey)), key: existingKey };
    },
    reissue(old, { trusted, ...options }) {
      const previous = readLeaf(old);
      if (!chainsTo(old, trusted)) {
        throw caError('The certificate to reissue was not signed by a trusted CA.');
      }
      const publicKey = keyIn(previous);
      requireUsableKey(publicKey);
      const isSameIssuer = hasSigned(signer, old);
      return signLeaf(
        signer,
        renewedContent(signer, previous, { ...options, publicKey, isSameIssuer }),
      );
    },
  };
}

function requireUsableKey(publicKey: KeyObject): void {
  const problem = keyProblem(publicKey);
  if (problem !== null) throw caError(`The certificate to reissue has ${problem}.`);
}

function newContent(
  { certificate: issuer }: Signer,
  options: IssueOptions & { readonly publicKey: KeyObject },
): LeafContent {
  const { profile, publicKey, lifetimeMs, now } = options;
  return {
    subject: distinguishedName(options),
    publicKey,
    extensions: leafExtensions({ profile, hosts: hostsFor(options), publicKey, issuer }),
    lifetimeMs,
    now,
  };
}

/** Returns the old certificate's content, for this CA to sign with the given public key. */
function renewedContent(
  { certificate: issuer }: Signer,
  old: Certificate,
  options: Omit<RenewOptions, 'key'> & Pick<RenewedExtensions, 'publicKey' | 'isSameIssuer'>,
): LeafContent {
  const { publicKey, isSameIssuer, lifetimeMs, now } = options;
  return {
    subject: old.subject,
    publicKey,
    extensions: renewedExtensions(old, { publicKey, issuer, isSameIssuer }),
    lifetimeMs: lifetimeMs ?? lifetimeOf(validityIn(old)),
    now,
  };
}

function hostsFor({ profile, hosts }: IssueOptions): readonly string[] {
  if (profile === 'client' || hosts.length > 0) return distinctHosts(hosts);
  throw pkiError(
    'E2D_PKI_NAME',
    `A ${profile} certificate requires at least one host name or IP address for clients to verify.`,
  );
}

/**
 * Reads the certificate to renew. Throws `E2D_PKI_FILE` for a CA certificate, because a new key
 * would invalidate the certificates that it signed.
 */
function readLeaf(pem: string): Certificate {
  const block = pemBlocks(pem).find(({ label }) => label === 'CERTIFICATE');
  if (block === undefined) {
    throw pkiError('E2D_PKI_FILE', 'The file to renew contains no PEM certificate.');
  }
  const { leaf, isCa } = decode(block.der);
  if (!isCa) return leaf;
  const { commonName } = subjectIn(leaf.subject);
  throw pkiError(
    'E2D_PKI_FILE',
    `${JSON.stringify(commonName)} is a CA certificate. A CA must be rotated, or renewed with --ca.`,
  );
}

function decode(der: Buffer): { readonly leaf: Certificate; readonly isCa: boolean } {
  try {
    return { leaf: Certificate.fromBER(der), isCa: new X509Certificate(der).ca };
  } catch (cause) {
    throw pkiError('E2D_PKI_FILE', 'Cannot parse the certificate to renew.', cause);
  }
}

function keyIn({ subjectPublicKeyInfo }: Certificate): KeyObject {
  return readPublicKey(subjectPublicKeyInfo, 'E2D_PKI_FILE');
}

function validityIn({ notBefore, notAfter }: Certificate): Validity {
  return { notBefore: notBefore.value, notAfter: notAfter.value };
}
