import { createPublicKey, type KeyObject } from 'node:crypto';
import type { MemberId } from '../../../machines/facts.ts';
import { isSigned, signText } from '../pki/signed-text.ts';

/** The member and user that an e2d claims to be. It is stored where other clients can write too. */
export interface Claim {
  readonly memberId: MemberId;
  readonly user: string;
}

/**
 * Signs a claim with the private key (PEM) of the member's server certificate, which only its node
 * has. Returns the signature in Base64.
 */
export function signClaim(claim: Claim, serverKey: Buffer | string): string {
  return signText(textOf(claim), serverKey);
}

/** Checks `proof`, the result of `signClaim`, against the public key of the member's server. */
export function verifyClaim(
  claim: Claim,
  proof: string | undefined,
  serverKey: KeyObject,
): boolean {
  return proof !== undefined && isSigned(textOf(claim), proof, serverKey);
}

/** Returns true if the claim was signed with this private key (PEM). */
export function isClaimSignedBy(
  claim: Claim,
  proof: string | undefined,
  key: Buffer | string,
): boolean {
  return verifyClaim(claim, proof, createPublicKey(key));
}

function textOf({ memberId, user }: Claim): string {
  return `e2d asks etcd as\n${memberId}\n${user}\n`;
}
