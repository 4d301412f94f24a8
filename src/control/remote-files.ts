import { X509Certificate } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { createSecureContext, type SecureContextOptions, type Server } from 'node:tls';
import { textOf } from '../errors/e2d-error.ts';
import { readTlsFile, unusableTlsFile } from '../errors/tls-file.ts';

/** PEM files, by their absolute paths. */
export interface RemoteControlFiles {
  /** The authority that clients' certificates are checked against. */
  readonly caCertFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

/** Reads the files and checks that they fit together. Throws `E2D_TLS_FILE`. */
export async function readRemoteFiles(files: RemoteControlFiles): Promise<SecureContextOptions> {
  const [ca, cert, key] = await Promise.all([
    readTlsFile(files.caCertFile),
    readTlsFile(files.certFile),
    readTlsFile(files.keyFile),
  ]);
  // An authority that holds no certificate would have Node trust every public one instead.
  expectCertificate(files.caCertFile, ca);
  expectCertificate(files.certFile, cert);
  try {
    createSecureContext({ ca, cert, key });
  } catch (cause) {
    throw unusableTlsFile(files.keyFile, `it is no private key of ${files.certFile}`, cause);
  }
  return { ca, cert, key };
}

/** Returns a text that changes whenever one of the files is replaced or changed. */
export async function fingerprintOf(files: RemoteControlFiles): Promise<string> {
  const paths = [files.caCertFile, files.certFile, files.keyFile];
  const told = paths.map(async (path) => {
    const found = await stat(path, { bigint: true }).catch(() => null);
    return found === null ? 'missing' : `${found.ino} ${found.size} ${found.mtimeNs}`;
  });
  return (await Promise.all(told)).join('\n');
}

export interface RenewalOptions {
  readonly files: RemoteControlFiles;
  /** Of every context, beside the files. */
  readonly context: SecureContextOptions;
  /** Called with what a server does about new files that cannot be used. */
  readonly onTrouble: (sentence: string) => void;
  /** The pause between two checks for changed files. */
  readonly lookEveryMs?: number;
}

const usualLookEveryMs = 5_000;

/**
 * Checks again and again whether the files were replaced, as a renewal does, and has the server use
 * the new ones. Returns the function that ends this.
 */
export async function takeUpRenewed(
  server: Pick<Server, 'setSecureContext'>,
  { files, context, onTrouble, lookEveryMs = usualLookEveryMs }: RenewalOptions,
): Promise<() => void> {
  let taken = await fingerprintOf(files);
  const look = async () => {
    const now = await fingerprintOf(files);
    if (now === taken) return;
    // Files that are half replaced are looked at again when they have changed again.
    taken = now;
    try {
      server.setSecureContext({ ...(await readRemoteFiles(files)), ...context });
    } catch (problem) {
      onTrouble(`keeps its former certificate: ${textOf(problem)}`);
    }
  };
  const timer = setInterval(() => void look(), lookEveryMs);
  timer.unref();
  return () => clearInterval(timer);
}

function expectCertificate(path: string, pem: Buffer): void {
  try {
    new X509Certificate(pem);
  } catch (cause) {
    throw unusableTlsFile(path, 'it holds no certificate', cause);
  }
}
