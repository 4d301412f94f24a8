import type { Issuer, Trust } from '../../../../machines/certificates/progress.ts';

/**
 * The state of a machine's certificate files during a CA rotation, and what its etcd loaded from
 * them at startup.
 */
export interface CertificateFiles {
  /** The CAs in the CA file. */
  trusted: Trust;
  /** The CA that signed this machine's certificates. */
  issuer: Issuer;
  /** The CAs that etcd loaded at its last start. */
  inEtcd: Trust;
}

export function oldCaFiles(): CertificateFiles {
  return { trusted: 'old', issuer: 'old', inEtcd: 'old' };
}

/** Checks whether the etcd processes of two machines accept each other's certificates. */
export function trustEachOther(one: CertificateFiles, other: CertificateFiles): boolean {
  return accepts(one.inEtcd, other.issuer) && accepts(other.inEtcd, one.issuer);
}

export function accepts(trusted: Trust, issuer: Issuer): boolean {
  return trusted === 'both' || trusted === issuer;
}
