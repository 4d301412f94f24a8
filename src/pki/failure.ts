import { E2dError } from '../errors/e2d-error.ts';
import type { pkiCodes } from '../errors/pki-codes.ts';

export type PkiCode = keyof typeof pkiCodes;

/**
 * Creates a PKI error. It has no remedy of its own, because the error code's description has one.
 */
export function pkiError(code: PkiCode, message: string, cause?: unknown): E2dError {
  return new E2dError(message, { code, cause });
}
