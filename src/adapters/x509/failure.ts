import { E2dError } from '../../base/errors/e2d-error.ts';
import type { pkiCodes } from '../../base/errors/pki-codes.ts';

export type PkiCode = keyof typeof pkiCodes;

/**
 * Creates a PKI error. It has no remedy of its own, because the error code's description has one.
 */
export function pkiError(code: PkiCode, message: string, cause?: unknown): E2dError {
  return new E2dError(message, { code, cause });
}

/** S31: the key of a new CA could not read the backups that the old key encrypted. */
export const expiredCaRemedy =
  'Renew the CA with "e2d pki renew --ca", which keeps its key. Then run "e2d pki renew" for ' +
  'the certificates. See docs/runbooks/expired-ca.md';
