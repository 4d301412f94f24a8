import { z } from 'zod';
import { type RotationPhase, rotationPhases } from '../../../../machines/certificates/progress.ts';
import type { CallOptions, EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import { pkiNodesPrefix, rotationKey } from '../../../adapters/etcd/e2d-keys/keys.ts';

/**
 * Reads the CA rotation phase, or null if there is no rotation. The simulation uses the real keys
 * with simpler values.
 */
export async function readPhase(
  endpoint: EtcdEndpoint,
  bounds: CallOptions,
): Promise<RotationPhase | null> {
  const pair = await endpoint.get(rotationKey, bounds);
  return pair && z.enum(rotationPhases).parse(pair.value);
}

const trustSchema = z.enum(['old', 'new', 'both', 'neither', 'unread']);

const reportSchema = z.object({
  phase: z.enum(rotationPhases).nullable(),
  progress: z.object({
    files: z.array(trustSchema).readonly(),
    etcd: z.array(trustSchema).readonly().nullable(),
    certificates: z.array(z.enum(['old', 'new', 'other', 'unread'])).readonly(),
  }),
});

export type RotationReport = z.infer<typeof reportSchema>;

export async function writeReport(
  endpoint: EtcdEndpoint,
  memberId: string,
  { report, bounds }: { readonly report: RotationReport; readonly bounds: CallOptions },
): Promise<void> {
  await endpoint.put(`${pkiNodesPrefix}${memberId}`, JSON.stringify(report), bounds);
}

/** Reads a member's report, or null if it has written none. */
export async function readReport(
  endpoint: EtcdEndpoint,
  memberId: string,
  bounds: CallOptions,
): Promise<RotationReport | null> {
  const pair = await endpoint.get(`${pkiNodesPrefix}${memberId}`, bounds);
  return pair && reportSchema.parse(JSON.parse(pair.value));
}
