import { X509Certificate } from 'node:crypto';
import { isSigned, signText } from '../../../adapters/etcd/e2d-keys/signed-text.ts';

/** The parts of a CA rotation that the old CA signs. Nothing else needs its approval. */
interface SignedFields {
  readonly id: string;
  readonly old: { readonly certificate: string; readonly fingerprint: string };
  readonly new: { readonly fingerprint: string };
}

/**
 * Returns the old CA's signature for the new CA, in Base64. No node trusts a new CA without it, so
 * write access to etcd or a certificate from the old CA is not enough. `key` is the old CA's
 * private key in PEM.
 */
export function signRotation(rotation: SignedFields, key: string): string {
  return signText(textToSign(rotation), key);
}

export function isSignedByOldCa(rotation: SignedFields & { readonly warrant: string }): boolean {
  try {
    const { publicKey } = new X509Certificate(rotation.old.certificate);
    return isSigned(textToSign(rotation), rotation.warrant, publicKey);
  } catch {
    return false;
  }
}

function textToSign({ id, old, new: next }: SignedFields): string {
  return `e2d pki rotate\n${id}\n${old.fingerprint}\n${next.fingerprint}\n`;
}
