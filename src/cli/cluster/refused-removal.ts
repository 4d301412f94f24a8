import { z } from 'zod';
import { blocker, type Finding } from '../../../machines/preflight/finding.ts';
import type { CallOptions, EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { clusterRecordKey, refusalKey } from '../../adapters/etcd/e2d-keys/keys.ts';
import { jsonOrNull } from '../../base/errors/json-or-null.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import type { Progress } from './wait.ts';

const refusalSchema = z.object({ cause: z.string().max(2_000), remedy: z.string().max(2_000) });

/** Adds why the node that removes members refuses to, which no other node's status shows. */
export async function withRefusedRemoval(
  progress: Progress,
  members: readonly EtcdEndpoint[],
  bounds: CallOptions,
): Promise<Progress> {
  const reads = members.map((etcd) => readRefusal(etcd, bounds));
  const refusal = await Promise.any(reads).catch(() => null);
  if (refusal === null) return progress;
  const message = `${refusal.cause} ${refusal.remedy}`;
  return { ...progress, message, missing: progress.missing ?? refusal };
}

async function readRefusal(etcd: EtcdEndpoint, bounds: CallOptions): Promise<Finding | null> {
  const stored = await etcd.get(refusalKey, bounds);
  if (stored === null) return null;
  const request = await etcd.get(clusterRecordKey, bounds);
  const isOfEarlierRequest = BigInt(stored.modRevision) < BigInt(request?.modRevision ?? 0);
  const refusal = refusalSchema.safeParse(jsonOrNull(stored.value)).data;
  if (isOfEarlierRequest || refusal === undefined) return null;
  return blocker(sanitize(refusal.cause), sanitize(refusal.remedy));
}
