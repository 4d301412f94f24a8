import type { ErrorInfo } from '../facts.ts';

/** The next change to this node's files during a CA rotation. */
export type RotationWork = 'trust-both' | 'take-certificates' | 'drop-old' | 'drop-new';

/** The facts about this node's certificate files that decisions depend on. */
export interface CertificateReading {
  /** The roles (`server`, `peer`, `client`) whose certificates this node should renew now. */
  readonly due: readonly string[];
  /** Present during a CA rotation, which takes precedence over renewals. */
  readonly rotation: { readonly work: RotationWork | null } | null;
  /** A digest of the CAs in the files. */
  readonly inFiles: string;
  /**
   * A digest of the CAs that the running etcd started with. Null if they are unknown, or `unknown`
   * if a CA rotation is waiting to learn them.
   */
  readonly inEtcd: string | null;
  /**
   * Present if etcd would find no quorum with these files: either they do not match one another, or
   * they accept the certificates of too few members.
   */
  readonly refusesOthers?: true;
  /** A certificate is about to expire or is unusable, and only an operator can fix that. */
  readonly needsCare?: true;
  /** New TLS connections to or from this node fail already. */
  readonly isUnusable?: true;
}

export interface CertificateFacts {
  readonly certificates: {
    readonly reading: CertificateReading | null;
    /** When this e2d first read the CAs that are in the files now. */
    readonly casReadAtMs?: number;
    /** The last failure, until a renewal or a rotation step succeeds. */
    readonly fault: CertificateError | null;
    /** A rolling restart waits while files are being changed, but not while that is blocked. */
    readonly activity: 'idle' | 'working' | 'blocked';
  };
}

interface CertificateError extends ErrorInfo {
  /** Set if the failure was in a CA rotation step rather than in a renewal. */
  readonly work?: 'rotation';
}
