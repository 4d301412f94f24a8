import type { Observable } from 'rxjs';
import type { CertificateReading, RotationWork } from '../../../machines/certificates/facts.ts';
import type { NodeEffects } from '../../../machines/effects.ts';
import type { Member } from '../../../machines/facts.ts';
import type { TrustReport } from '../../../machines/membership/refuse-restart.ts';

/** The etcd member that runs on this node. */
export type OwnMember = NodeEffects['publishCertificates']['input']['member'];

/** This node's certificates, and the CAs that its etcd trusts. */
export interface CertificateManager {
  /** Emits a reading of the certificates whenever it changes. */
  readings$(): Observable<CertificateReading>;
  /** See the effect `publishCertificates`. Never resolves; rejects when it is aborted. */
  publish(member: OwnMember, signal: AbortSignal): Promise<never>;
  /** Renews the certificates of these roles. */
  renew(roles: readonly string[]): Promise<void>;
  /** Does this node's part of a CA rotation, unless it is already done. */
  follow(work: RotationWork): Promise<void>;
  /** Checks whether an etcd that starts now could talk to these members. */
  examineTrust(members: readonly Member[], signal: AbortSignal): Promise<TrustReport>;
}

/** The node's certificates. */
export interface CertificateHost {
  /** Null without TLS. */
  readonly certificates: CertificateManager | null;
}

/** The part that an observing e2d has too. */
export interface ReadOnlyCertificateHost {
  readonly certificates: Pick<CertificateManager, 'readings$'> | null;
}
