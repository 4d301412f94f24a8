import { readFile } from 'node:fs/promises';
import { E2dError, textOf } from './e2d-error.ts';

/** Returns the error for a PEM file that is missing, unreadable or has the wrong content. */
export function unusableTlsFile(path: string, why: string, cause: unknown): E2dError {
  return new E2dError(`The TLS file ${path} cannot be used: ${why}.`, {
    code: 'E2D_TLS_FILE',
    remedy: 'Use a PEM file that this user can read.',
    cause,
  });
}

/** Rejects with `E2D_TLS_FILE` if the file cannot be read. */
export function readTlsFile(path: string): Promise<Buffer> {
  return readFile(path).catch((cause) => {
    throw unusableTlsFile(path, textOf(cause), cause);
  });
}
