import { type NewFile, writeFiles } from '../../../adapters/x509/certificate-files.ts';
import { readCertificates } from '../../../adapters/x509/read-certificates.ts';
import type { KeyPairFiles, NodeConfig } from '../../../base/config/node-config.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { readPemText } from '../../../base/files/pem-file.ts';
import type { NodeFacts } from './read-progress.ts';

/** A node's certificate files, by role. */
export interface NodeFiles {
  /** The CA files, without duplicates. */
  readonly trusted: readonly string[];
  readonly pairs: readonly (KeyPairFiles & { readonly role: 'server' | 'peer' | 'client' })[];
}

/** Returns the certificate files of a node; null for a node without TLS. */
export function nodeFilesOf({
  tls,
  remoteControl,
}: Pick<NodeConfig, 'tls' | 'remoteControl'>): NodeFiles | null {
  if (tls === null) return null;
  const trusted = [tls.caCertFile, tls.peerCaCertFile, remoteControl?.caCertFile];
  const roles = ['server', 'peer', 'client'] as const;
  return {
    trusted: [...new Set(trusted.filter((path) => path !== undefined))],
    pairs: roles.map((role) => ({ role, ...tls[role] })),
  };
}

/** File access, which tests can replace. */
export interface FileAccess {
  readonly read: (path: string) => Promise<string>;
  /** Replaces each file atomically, so that a crash leaves either the old or the new one. */
  readonly replace: (files: readonly NewFile[]) => Promise<void>;
}

export const disk: FileAccess = {
  read: readPemText,
  replace: writeFiles,
};

/**
 * Reads the CAs and certificates in the files. `problems` has a message for each unreadable file.
 */
export async function readCertificateFacts(
  files: NodeFiles,
  { read }: Pick<FileAccess, 'read'>,
): Promise<Pick<NodeFacts, 'trusted' | 'certificates'> & { readonly problems: readonly string[] }> {
  const problems: string[] = [];
  const certificatesIn = async (path: string) => {
    try {
      return readCertificates(await read(path));
    } catch (error) {
      problems.push(`Cannot read ${path} (${textOf(error)}). Fix the file.`);
      return [];
    }
  };
  const trusted = await Promise.all(
    files.trusted.map(async (path) => {
      const caCertificates = await certificatesIn(path);
      return { path, authorities: caCertificates.map(({ fingerprint }) => fingerprint) };
    }),
  );
  const certificates = await Promise.all(
    files.pairs.map(async ({ role, certFile }) => {
      const chain = await certificatesIn(certFile);
      // Report only the certificates. A private key in the same file must not leave the node.
      const certificate = chain.map(({ x509 }) => x509.toString()).join('');
      return { role, path: certFile, certificate };
    }),
  );
  return { trusted, certificates, problems: [...new Set(problems)] };
}
