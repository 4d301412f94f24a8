import type {
  Issuer,
  RotationProgress,
  Trust,
} from '../../../../machines/certificates/progress.ts';
import { chainsTo } from '../../../adapters/x509/examine.ts';
import type { Rotation, RotationReport } from './rotation.ts';

/** The part of a node's report that shows its progress. */
export type NodeFacts = Pick<RotationReport, 'trusted' | 'etcd' | 'certificates'>;
type RotationCas = Pick<Rotation, 'old' | 'new'>;

/**
 * Compares the CAs that a node trusts, and its certificates, with the old and the new CA.
 * @throws E2dError `E2D_BAD_CERTIFICATE`
 */
export function readProgress(facts: NodeFacts, rotation: RotationCas): RotationProgress {
  const { trusted, etcd, certificates } = facts;
  const trustIn = (fingerprints: readonly string[]) => trustOf(fingerprints, rotation);
  return {
    files: trusted.map(({ authorities }) =>
      authorities.length === 0 ? 'unread' : trustIn(authorities),
    ),
    etcd: etcd && [trustIn(etcd.clients), trustIn(etcd.peers)],
    certificates: certificates.map(({ certificate }) => issuerOf(certificate, rotation)),
  };
}

export function trustOf(fingerprints: readonly string[], rotation: RotationCas): Trust {
  const isOld = fingerprints.includes(rotation.old.fingerprint);
  const isNew = fingerprints.includes(rotation.new.fingerprint);
  if (isOld) return isNew ? 'both' : 'old';
  return isNew ? 'new' : 'neither';
}

/**
 * Determines which CA issued a certificate. A new CA that reuses the old key also validates the old
 * CA's certificates.
 */
export function issuerOf(certificate: string, rotation: RotationCas): Issuer {
  if (certificate === '') return 'unread';
  if (chainsTo(certificate, rotation.new.certificate)) return 'new';
  return chainsTo(certificate, rotation.old.certificate) ? 'old' : 'other';
}
