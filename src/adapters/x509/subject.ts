import type { X509Certificate } from 'node:crypto';
// In Node.js 20, `toLegacyObject` breaks TLS for the whole process unless TLS is already loaded.
import 'node:tls';

/** Returns the fields of a certificate's subject. A repeated field is an array. */
export function subjectFieldsOf(certificate: X509Certificate): Readonly<Record<string, unknown>> {
  return { ...certificate.toLegacyObject().subject };
}
