import type { X509Certificate } from 'node:crypto';
import { loadTls } from '../../base/http/network-modules.ts';

/** Returns the fields of a certificate's subject. A repeated field is an array. */
export function subjectFieldsOf(certificate: X509Certificate): Readonly<Record<string, unknown>> {
  // In Node.js, `toLegacyObject` breaks TLS for the whole process unless TLS is already loaded.
  loadTls();
  return { ...certificate.toLegacyObject().subject };
}
