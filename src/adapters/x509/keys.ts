import { createPrivateKey, createPublicKey, generateKeyPair, type KeyObject } from 'node:crypto';
import { promisify } from 'node:util';
import type { PublicKeyInfo } from 'pkijs';
import { textOf } from '../../base/errors/e2d-error.ts';
import { standardKey } from '../../e2db/tls-options.ts';
import { type PkiCode, pkiError } from './failure.ts';

/** The key types that an operator can choose. e2d also accepts and renews longer keys. */
export const keyAlgorithms = ['ecdsa-p256', 'rsa-2048'] as const;
export type KeyAlgorithm = (typeof keyAlgorithms)[number];

const generate = promisify(generateKeyPair);
const curves = ['prime256v1', 'secp384r1', 'secp521r1'];
const minRsaBits = 2048;
/** A longer key can take minutes to generate. */
const maxRsaBits = 4096;

export async function generateKey(algorithm: KeyAlgorithm): Promise<KeyObject> {
  const pair =
    algorithm === 'rsa-2048'
      ? await generate('rsa', { modulusLength: 2048 })
      : await generate('ec', { namedCurve: 'prime256v1' });
  return pair.privateKey;
}

/** Generates a key to replace this one. It is as strong, up to 4096 bits for RSA. */
export async function generateKeyLike(key: KeyObject): Promise<KeyObject> {
  const { modulusLength, namedCurve } = key.asymmetricKeyDetails ?? {};
  if (keyProblem(key) !== null) return generateKey(algorithmOf(key));
  const pair = namedCurve
    ? await generate('ec', { namedCurve })
    : await generate('rsa', { modulusLength: Math.min(modulusLength ?? minRsaBits, maxRsaBits) });
  return pair.privateKey;
}

/**
 * Exports a private key in the format that etcd, openssl and the original e2d read: PKCS#1 for RSA
 * keys, and SEC1 for others.
 */
export function privateKeyPem(key: KeyObject): string {
  const type = key.asymmetricKeyType === 'rsa' ? 'pkcs1' : 'sec1';
  return key.export({ type, format: 'pem' }).toString();
}

/** Reads a private key. Throws an error with `code` that reveals no part of the key. */
export function readPrivateKey(pem: string, code: PkiCode): KeyObject {
  try {
    return createPrivateKey(standardKey(pem));
  } catch (cause) {
    throw pkiError(code, `Cannot read the private key: ${textOf(cause)}.`, cause);
  }
}

/** Reads a public key. Throws an error with `code`. */
export function readPublicKey(info: PublicKeyInfo, code: PkiCode): KeyObject {
  try {
    const key = Buffer.from(info.toSchema().toBER());
    return createPublicKey({ key, format: 'der', type: 'spki' });
  } catch (cause) {
    throw pkiError(code, `Cannot read the public key: ${textOf(cause)}.`, cause);
  }
}

/** Returns a clause that says why a key is unusable (too weak, or the wrong type), or null. */
export function keyProblem(key: KeyObject): string | null {
  const { asymmetricKeyType: type, asymmetricKeyDetails: details } = key;
  if (type === 'rsa') {
    const bits = details?.modulusLength ?? 0;
    return bits < minRsaBits
      ? `an RSA key of ${bits} bits; at least ${minRsaBits} are required`
      : null;
  }
  if (type !== 'ec') return `a key of type ${type}; only RSA and ECDSA are supported`;
  const curve = details?.namedCurve ?? '';
  return curves.includes(curve)
    ? null
    : `an ECDSA key on the curve ${curve}, which TLS does not support`;
}

/** Returns the algorithm of the same family as this key. */
export function algorithmOf(key: KeyObject): KeyAlgorithm {
  return key.asymmetricKeyType === 'rsa' ? 'rsa-2048' : 'ecdsa-p256';
}
