import { X509Certificate } from 'node:crypto';
import { z } from 'zod';
import { rotationPhases } from '../../../machines/certificates/progress.ts';
import { namePattern } from '../../errors/shown.ts';
import { isWarranted } from './warrant.ts';

/** An authority. Nodes add it to those that they trust, and find it there by its fingerprint. */
const authoritySchema = z
  .object({
    /** Its certificate, in PEM, and nothing else. */
    certificate: z.string().max(64 * 1024),
    /** SHA-256 over its DER: upper case, hexadecimal, a colon between bytes; as are all below. */
    fingerprint: z.string(),
  })
  .refine(isAuthority);

/** A field of a later e2d stays when this one writes the next phase. */
export const rotationSchema = z
  .looseObject({
    id: z.string().min(1).regex(namePattern),
    phase: z.enum(rotationPhases),
    old: authoritySchema,
    new: authoritySchema,
    /** As `warrantFor` gives it. */
    warrant: z.string().max(4_096),
    /** RFC 3339, as all moments below. */
    beganAt: z.string(),
    phaseBeganAt: z.string(),
  })
  .refine(isWarranted);
/** A change of authorities, as all nodes know it. No private key is in it. */
export type Rotation = Readonly<z.infer<typeof rotationSchema>>;

const fingerprints = z.array(z.string()).readonly();
/**
 * The most files of a kind in a report: far more than a node has. Each takes time to be looked at.
 */
const mostFiles = 8;

export const rotationReportSchema = z.object({
  /** The member's name. */
  node: z.string(),
  /**
   * The rotation that the node knew of when it looked, and its phase: the report counts for these
   * only.
   */
  rotation: z.object({ id: z.string(), phase: z.enum(rotationPhases) }).nullable(),
  /** The node's files of authorities, each with those that are in it. */
  trusted: z
    .array(z.object({ path: z.string(), authorities: fingerprints }).readonly())
    .max(mostFiles)
    .readonly(),
  /** The authorities that its running etcd was started with. Null when it runs none. */
  etcd: z.object({ clients: fingerprints, peers: fingerprints }).readonly().nullable(),
  /**
   * The files of the certificates that the node shows, as a whole, so that intermediate authorities
   * are there too.
   */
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
    .max(mostFiles)
    .readonly(),
  /** The reasons why the node cannot go on by itself: sentences, each with what to do by hand. */
  problems: z.array(z.string()).readonly(),
  /**
   * The ID of the latest rotation for which the node's files were rid of the authority that went.
   * Once that rotation has ended, the node changes them no more for it.
   */
  finished: z.string().exactOptional(),
  reportedAt: z.string(),
});
/** The report of one node on its progress in a rotation. */
export type RotationReport = Readonly<z.infer<typeof rotationReportSchema>>;

function isAuthority({ certificate, fingerprint }: Record<'certificate' | 'fingerprint', string>) {
  try {
    const read = new X509Certificate(certificate);
    return read.ca && read.toString() === certificate && read.fingerprint256 === fingerprint;
  } catch {
    return false;
  }
}
