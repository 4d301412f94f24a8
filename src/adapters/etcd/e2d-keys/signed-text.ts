import { createPrivateKey, type KeyObject, sign, verify } from 'node:crypto';

/** Signs a text with a private key in PEM, and returns the signature in Base64. */
export function signText(text: string, key: Buffer | string): string {
  const privateKey = createPrivateKey(key);
  return sign(digestFor(privateKey), Buffer.from(text), privateKey).toString('base64');
}

export function isSigned(text: string, signature: string, publicKey: KeyObject): boolean {
  try {
    const bytes = Buffer.from(signature, 'base64');
    return verify(digestFor(publicKey), Buffer.from(text), publicKey, bytes);
  } catch {
    return false;
  }
}

/** Returns the digest to sign with. Ed25519 and Ed448 have a built-in one. */
function digestFor({ asymmetricKeyType }: KeyObject): 'sha256' | null {
  return asymmetricKeyType?.startsWith('ed') ? null : 'sha256';
}
