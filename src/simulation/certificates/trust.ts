import type { Issuer, Trust } from '../../../machines/certificates/progress.ts';

/**
 * The parts of a machine's certificate files that a change of the cluster's authority affects, and
 * what its running etcd read of them when it started.
 */
export interface CertificateFiles {
  trusted: Trust;
  issuer: Issuer;
  inEtcd: Trust;
}

export function filesOfOld(): CertificateFiles {
  return { trusted: 'old', issuer: 'old', inEtcd: 'old' };
}

/** Tells whether the etcds of two machines accept each other's certificates. */
export function trustEachOther(one: CertificateFiles, other: CertificateFiles): boolean {
  return accepts(one.inEtcd, other.issuer) && accepts(other.inEtcd, one.issuer);
}

export function accepts(trusted: Trust, issuer: Issuer): boolean {
  return trusted === 'both' || trusted === issuer;
}
