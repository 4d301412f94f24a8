import { textOf } from '../../base/errors/e2d-error.ts';
import { unusableTlsFile } from '../../base/errors/tls-file.ts';
import { decodePem } from '../../base/files/pem-file.ts';
import { readBytes } from '../../base/files/text.ts';

/** Reads a PEM file for e2d's own use. Rejects with `E2D_TLS_FILE` if it cannot be read. */
export async function readTlsFile(path: string): Promise<Buffer> {
  return decodePem(await readRawTlsFile(path));
}

/** Like `readTlsFile`, but returns the bytes that etcd would get. */
export function readRawTlsFile(path: string): Promise<Buffer> {
  return readBytes(path).catch((cause) => {
    throw unusableTlsFile(path, textOf(cause), cause);
  });
}
