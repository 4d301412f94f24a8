import { X509Certificate } from 'node:crypto';
import { z } from 'zod';
import { rotationPhases } from '../../../../machines/certificates/progress.ts';
import { namePattern } from '../../../base/errors/sanitize.ts';
import { isSignedByOldCa } from './rotation-signature.ts';

/** A CA. Nodes add it to their trusted CAs, and find it there by its fingerprint. */
const caSchema = z
  .object({
    /** Exactly one certificate, in PEM. */
    certificate: z.string().max(64 * 1024),
    /**
     * SHA-256 of the DER, in upper-case hex with colons between bytes, like all fingerprints below.
     */
    fingerprint: z.string(),
  })
  .refine(isValidCa);

/** A loose schema, so that writing the next phase keeps fields that a newer e2d wrote. */
export const rotationSchema = z
  .looseObject({
    id: z.string().min(1).regex(namePattern),
    phase: z.enum(rotationPhases),
    old: caSchema,
    new: caSchema,
    /** The signature from `signRotation`. */
    warrant: z.string().max(4_096),
    /** RFC 3339, like all timestamps below. */
    beganAt: z.string(),
    phaseBeganAt: z.string(),
  })
  .refine(isSignedByOldCa);
/** A CA rotation, as all nodes see it. It contains no private keys. */
export type Rotation = Readonly<z.infer<typeof rotationSchema>>;

const fingerprints = z.array(z.string()).readonly();
/** Limits the files of each kind in a report, as each takes time to check. A node has far fewer. */
const maxFiles = 8;

export const rotationReportSchema = z.object({
  /** The member's name. */
  node: z.string(),
  /** The rotation and phase that the node saw. The report is valid only for these. */
  rotation: z.object({ id: z.string(), phase: z.enum(rotationPhases) }).nullable(),
  /** The node's CA files, each with the CAs that it contains. */
  trusted: z
    .array(z.object({ path: z.string(), authorities: fingerprints }).readonly())
    .max(maxFiles)
    .readonly(),
  /** The CAs that the running etcd was started with. Null if etcd is not running. */
  etcd: z.object({ clients: fingerprints, peers: fingerprints }).readonly().nullable(),
  /** The node's certificate files in full, so that they include intermediate CAs. */
  certificates: z
    .array(
      z
        .object({
          role: z.enum(['server', 'peer', 'client']),
          path: z.string(),
          certificate: z.string(),
        })
        .readonly(),
    )
    .max(maxFiles)
    .readonly(),
  /** Why the node cannot continue automatically. Each message includes the manual fix. */
  problems: z.array(z.string()).readonly(),
  /**
   * The id of the latest rotation whose retired CA the node has removed from its files. After that
   * rotation ends, the node makes no more changes for it.
   */
  finished: z.string().exactOptional(),
  reportedAt: z.string(),
});
/** The report of one node on its progress in a rotation. */
export type RotationReport = Readonly<z.infer<typeof rotationReportSchema>>;

function isValidCa({ certificate, fingerprint }: Record<'certificate' | 'fingerprint', string>) {
  try {
    const parsed = new X509Certificate(certificate);
    return parsed.ca && parsed.toString() === certificate && parsed.fingerprint256 === fingerprint;
  } catch {
    return false;
  }
}
