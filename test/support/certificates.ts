import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
} from 'node:crypto';
import * as asn1js from 'asn1js';
import { AttributeTypeAndValue, RelativeDistinguishedNames } from 'pkijs';
import type { KeyPair } from '../../src/adapters/x509/authority.ts';
import { signedCertificate } from '../../src/adapters/x509/certificate.ts';
import type { Subject } from '../../src/adapters/x509/distinguished-names.ts';
import {
  caExtensions,
  extendedKeyUsage,
  subjectAltName,
} from '../../src/adapters/x509/extensions.ts';
import { privateKeyPem } from '../../src/adapters/x509/keys.ts';
import { usageOids } from '../../src/adapters/x509/profiles.ts';

export interface Lifetime {
  readonly from?: Date;
  readonly to?: Date;
}

export interface LeafOptions extends Lifetime {
  /** Default: both. Null omits the extension. */
  readonly usages?: readonly ('server' | 'client')[] | null;
  readonly dnsNames?: readonly string[];
  /** The organizations in its subject, in order. */
  readonly organizations?: readonly string[];
  /** Makes it an intermediate CA. */
  readonly isCa?: boolean;
  /** Uses an RSA key of this length. */
  readonly rsaBits?: number;
  /** The curve of its ECDSA key. Default: P-256. */
  readonly curve?: string;
}

export interface CaOptions extends Lifetime {
  /** The CA that signs its certificate. Default: self-signed. */
  readonly below?: CertificateAuthority;
  /** If false, the certificate lacks the CA extensions, but still signs others. */
  readonly isCa?: boolean;
  /** Its private key in PEM. Default: a new key. */
  readonly key?: string;
}

export type { KeyPair };

const dayMs = 86_400_000;

/** A CA for one test. It can also issue certificates that e2d never would. */
export class CertificateAuthority {
  readonly certificate: string;
  readonly key: string;
  readonly name: string;
  readonly #key: KeyObject;

  constructor(name = 'authority', options: CaOptions = {}) {
    this.name = name;
    this.#key = options.key === undefined ? newKey() : createPrivateKey(options.key);
    this.key = privateKeyPem(this.#key);
    const issuer = options.below ?? this;
    const extensions = (options.isCa ?? true) ? caExtensionsFor(this.#key) : [];
    this.certificate = issuer.#issue({ commonName: name }, this.#key, { ...options, extensions });
  }

  /** Issues a server and client certificate for these addresses. */
  issue(name: string | null, addresses: readonly string[], options: LeafOptions = {}): KeyPair {
    const { usages = ['server', 'client'], dnsNames = [], organizations = [] } = options;
    const key = newKey(options);
    const hosts = [...addresses, ...dnsNames];
    const ids = usages?.map((usage) => usageOids[`${usage}Auth`]) ?? [];
    const extensions = [
      ...(options.isCa ? caExtensionsFor(key) : []),
      ...(ids.length === 0 ? [] : [extendedKeyUsage(ids)]),
      ...(hosts.length === 0 ? [] : [subjectAltName(hosts)]),
    ];
    const subject = { commonName: name, organizations };
    const certificate = this.#issue(subject, key, { ...options, extensions });
    return { certificate, key: privateKeyPem(key) };
  }

  #issue(
    subject: Subject,
    key: KeyObject,
    { from, to, extensions }: Lifetime & { readonly extensions: Extensions },
  ): string {
    const now = Date.now();
    return signedCertificate({
      subject: uncheckedName(subject),
      issuer: uncheckedName({ commonName: this.name }),
      validity: { notBefore: from ?? new Date(now - dayMs), notAfter: to ?? new Date(now + dayMs) },
      publicKey: createPublicKey(key),
      extensions,
      signingKey: this.#key,
    });
  }
}

/** Also encodes names that e2d would refuse, such as empty or misleading ones. */
function uncheckedName({ commonName, organizations = [] }: Subject): RelativeDistinguishedNames {
  const parts = [
    ...organizations.map((value) => ({ type: '2.5.4.10', value })),
    ...(commonName === null ? [] : [{ type: '2.5.4.3', value: commonName }]),
  ];
  const attributes = parts.map(({ type, value }) =>
    new AttributeTypeAndValue({ type, value: new asn1js.Utf8String({ value }) }).toSchema(),
  );
  const value = attributes.map((attribute) => new asn1js.Set({ value: [attribute] }));
  return RelativeDistinguishedNames.fromBER(new asn1js.Sequence({ value }).toBER());
}

type Extensions = ReturnType<typeof caExtensions>;

/**
 * Uses RSA only if a test asks for a length, because generating an RSA key takes up to a second.
 */
function newKey({ rsaBits, curve = 'P-256' }: LeafOptions = {}): KeyObject {
  const pair =
    rsaBits === undefined
      ? generateKeyPairSync('ec', { namedCurve: curve })
      : generateKeyPairSync('rsa', { modulusLength: rsaBits });
  return pair.privateKey;
}

function caExtensionsFor(key: KeyObject): Extensions {
  return caExtensions(createPublicKey(key));
}
