import { z } from 'zod';
import type { BootstrapPlan } from '../../../../machines/facts.ts';
import { jsonOrNull } from '../../../base/errors/json-or-null.ts';
import type { CallOptions, EtcdEndpoint } from '../client/endpoint.ts';
import { EtcdError, plainErrorOf } from '../client/etcd-error.ts';
import { readClusterRecord } from './cluster-record.ts';
import { restoreRequestKey } from './keys.ts';

const requestSchema = z.object({ planId: z.string(), lineage: z.string(), snapshotId: z.string() });

/**
 * Writes the restore request into the cluster itself. No node acts on gossip alone, so only a
 * client with write access to the cluster can roll it back.
 */
export async function writeRestoreRequest(
  endpoint: EtcdEndpoint,
  plan: BootstrapPlan,
  options?: CallOptions,
): Promise<void> {
  const { lineage, snapshotId } = requestOf(plan);
  const record = await readClusterRecord(endpoint, options);
  if (record?.lineage !== lineage) {
    const message = `The cluster has lineage ${record?.lineage ?? 'unknown'}, not ${lineage}.`;
    throw new EtcdError('unexpected-answer', message);
  }
  const request = { planId: plan.id, lineage, snapshotId };
  try {
    await endpoint.put(restoreRequestKey, JSON.stringify(request), options);
  } catch (error) {
    const rejectsKeyWrites = ['no-space', 'corrupt'].some(
      (code) => plainErrorOf(error).code === code,
    );
    if (!rejectsKeyWrites) throw error;
    await writeRequestAsRole(endpoint, plan, options);
  }
}

/**
 * Writes the request as a role without permissions, named after the plan. A full database accepts
 * no keys, although a restore is a way to fix it, and neither does a cluster whose clients are
 * locked out. Both still accept roles from anyone who may write keys. The role is discarded with
 * the old data. The role of an abandoned plan is deleted by the next request.
 */
async function writeRequestAsRole(
  endpoint: EtcdEndpoint,
  plan: BootstrapPlan,
  options?: CallOptions,
): Promise<void> {
  const requestRoles = (await endpoint.roles(options)).filter((role) =>
    role.startsWith(requestRolePrefix),
  );
  for (const role of requestRoles) await endpoint.deleteRole(role, options);
  await endpoint.addRole(requestRoleOf(plan), options);
}

const requestRolePrefix = 'e2d-restore-';

/** Returns the role name for a plan. The plan id covers its snapshot and its members. */
function requestRoleOf({ id }: BootstrapPlan): string {
  return `${requestRolePrefix}${id}`;
}

/**
 * Rejects with an `EtcdError` unless the cluster holds the restore request for exactly this plan.
 */
export async function checkRestoreRequest(
  endpoint: EtcdEndpoint,
  plan: BootstrapPlan,
  options?: CallOptions,
): Promise<void> {
  const { lineage, snapshotId } = requestOf(plan);
  const pair = await endpoint.get(restoreRequestKey, options);
  const request = pair === null ? null : requestSchema.safeParse(jsonOrNull(pair.value)).data;
  const matches =
    request?.planId === plan.id && request.lineage === lineage && request.snapshotId === snapshotId;
  if (matches || (await endpoint.roles(options)).includes(requestRoleOf(plan))) return;
  throw new EtcdError(
    'unexpected-answer',
    `Gossip announces the rollback plan ${plan.id}, but the cluster has no matching restore ` +
      'request.',
  );
}

function requestOf({ id, snapshot }: BootstrapPlan) {
  return { planId: id, lineage: snapshot?.replaces ?? '', snapshotId: snapshot?.id ?? '' };
}
