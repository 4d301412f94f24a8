import { X509Certificate } from 'node:crypto';
import { isSigned, signed } from './signed-text.ts';

/** The parts of a CA rotation that the old CA signs. Nothing else needs its approval. */
interface Warranted {
  readonly id: string;
  readonly old: { readonly certificate: string; readonly fingerprint: string };
  readonly new: { readonly fingerprint: string };
}

/**
 * Returns the old CA's signature for the new CA, in Base64. No node trusts a new CA without it, so
 * write access to etcd or a certificate from the old CA is not enough. `key` is the old CA's
 * private key in PEM.
 */
export function signRotation(change: Warranted, key: string): string {
  return signed(textOf(change), key);
}

export function isSignedByOldCa(change: Warranted & { readonly warrant: string }): boolean {
  try {
    const { publicKey } = new X509Certificate(change.old.certificate);
    return isSigned(textOf(change), change.warrant, publicKey);
  } catch {
    return false;
  }
}

function textOf({ id, old, new: next }: Warranted): string {
  return `e2d pki rotate\n${id}\n${old.fingerprint}\n${next.fingerprint}\n`;
}
