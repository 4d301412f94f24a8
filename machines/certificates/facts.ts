import type { Fault } from '../facts.ts';

/** The next change to this node's files while the cluster's authority is changed. */
export type RotationWork = 'trust-both' | 'take-certificates' | 'drop-old' | 'drop-new';

/** The state of this node's certificate files, as far as the node acts on it. */
export interface CertificateReading {
  /** Roles (`server`, `peer`, `client`) whose certificates are to be renewed here and now. */
  readonly due: readonly string[];
  /** Present while the cluster's authority is changed: what is to be done for that goes first. */
  readonly rotation: { readonly work: RotationWork | null } | null;
  /** A digest of the authorities that the files name. */
  readonly inFiles: string;
  /**
   * A digest of the authorities that the running etcd started with. Null while they are not known;
   * `unknown` when a change of authorities waits for that.
   */
  readonly inEtcd: string | null;
  /**
   * Present when an etcd that starts with these files would find no quorum: they do not fit
   * together, or too few members are seen to have certificates that they accept.
   */
  readonly refusesOthers?: true;
  /** A certificate runs out, or is unfit, and only a person can do something about it. */
  readonly needsCare?: true;
}

export interface CertificateFacts {
  readonly certificates: {
    readonly reading: CertificateReading | null;
    /** The last failure, until a renewal or a rotation step succeeds. */
    readonly fault: CertificateFault | null;
    /** A rolling restart waits while files are being changed, but not while that is blocked. */
    readonly activity: 'idle' | 'working' | 'blocked';
  };
}

export interface CertificateFault extends Fault {
  /** Set if a step of a CA rotation failed, and not a renewal. */
  readonly work?: 'rotation';
}
