import { E2dError } from './e2d-error.ts';

/** Returns the error for a PEM file that is missing, unreadable or has the wrong content. */
export function unusableTlsFile(path: string, why: string, cause: unknown): E2dError {
  return new E2dError(`The TLS file ${path} cannot be used: ${why}.`, {
    code: 'E2D_TLS_FILE',
    remedy: 'Use a PEM file that this user can read.',
    cause,
  });
}
