import type { RotationWork } from '../../../../machines/certificates/facts.ts';
import { readCertificates } from '../../../adapters/x509/read-certificates.ts';
import { trustOf } from './read-progress.ts';
import type { Rotation } from './rotation.ts';

type BundleWork = Exclude<RotationWork, 'take-certificates'>;

/**
 * Returns the CA bundle (PEM) after applying `work`. It is unchanged if the work is already done,
 * or if the rotation concerns other CAs. Other content of the file is kept.
 * @throws E2dError `E2D_BAD_CERTIFICATE`
 */
export function bundleAfter(work: BundleWork, pem: string, rotation: Rotation): string {
  const fingerprints = readCertificates(pem).map(({ fingerprint }) => fingerprint);
  if (trustOf(fingerprints, rotation) === 'neither') return pem;
  // A replayed old rotation request must not bring back a CA that was removed.
  const hasOldCa = fingerprints.includes(rotation.old.fingerprint);
  if (!hasOldCa && work !== 'drop-old') return pem;
  const kept = {
    'trust-both': [rotation.old, rotation.new],
    'drop-old': [rotation.new],
    'drop-new': [rotation.old],
  }[work];
  const toRemove = [rotation.old, rotation.new].filter((ca) => !kept.includes(ca));
  const missing = kept.filter(({ fingerprint }) => !fingerprints.includes(fingerprint));
  const trimmed = toRemove.reduce((text, { fingerprint }) => removeFrom(text, fingerprint), pem);
  return missing.reduce((text, { certificate }) => addTo(text, certificate), trimmed);
}

const certificateBlock = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----\r?\n?/g;

function removeFrom(pem: string, fingerprint: string): string {
  return pem.replaceAll(certificateBlock, (one) =>
    readCertificates(one)[0]?.fingerprint === fingerprint ? '' : one,
  );
}

function addTo(pem: string, certificate: string): string {
  const before = pem === '' || pem.endsWith('\n') ? pem : `${pem}\n`;
  return `${before}${certificate.trimEnd()}\n`;
}
