import { z } from 'zod';
import type { BootstrapPlan } from '../../../machines/facts.ts';
import { jsonOrNull } from '../../errors/json-or-null.ts';
import type { CallOptions, EtcdEndpoint } from '../client/endpoint.ts';
import { EtcdFault, faultOf } from '../client/etcd-fault.ts';
import { readClusterRecord } from './cluster-record.ts';
import { restoreOrderKey } from './keys.ts';

const orderSchema = z.object({ planId: z.string(), lineage: z.string(), snapshotId: z.string() });

/**
 * Writes the restore request into the cluster itself. No node acts on gossip alone, so only a
 * client with write access to the cluster can roll it back.
 */
export async function writeOrder(
  endpoint: EtcdEndpoint,
  plan: BootstrapPlan,
  options?: CallOptions,
): Promise<void> {
  const { lineage, snapshotId } = orderOf(plan);
  const record = await readClusterRecord(endpoint, options);
  if (record?.lineage !== lineage) {
    const sentence = `The cluster has lineage ${record?.lineage ?? 'unknown'}, not ${lineage}.`;
    throw new EtcdFault('unexpected-answer', sentence);
  }
  const order = { planId: plan.id, lineage, snapshotId };
  try {
    await endpoint.put(restoreOrderKey, JSON.stringify(order), options);
  } catch (problem) {
    const isForKeys = ['no-space', 'corrupt'].some((code) => faultOf(problem).code === code);
    if (!isForKeys) throw problem;
    await writeOrderAsRole(endpoint, plan, options);
  }
}

/**
 * Writes the request as a role without permissions, named after the plan. A full database accepts
 * no keys, although a restore is a way to fix it, and neither does a cluster whose clients are
 * locked out. Both still accept roles from anyone who may write keys. The role is discarded with
 * the old data. The role of an abandoned plan is deleted by the next request.
 */
async function writeOrderAsRole(
  endpoint: EtcdEndpoint,
  plan: BootstrapPlan,
  options?: CallOptions,
): Promise<void> {
  const orders = (await endpoint.roles(options)).filter((role) => role.startsWith(orderRolePrefix));
  for (const role of orders) await endpoint.deleteRole(role, options);
  await endpoint.addRole(orderRoleOf(plan), options);
}

const orderRolePrefix = 'e2d-restore-';

/** Returns the role name for a plan. The plan id covers its snapshot and its members. */
function orderRoleOf({ id }: BootstrapPlan): string {
  return `${orderRolePrefix}${id}`;
}

/**
 * Rejects with an `EtcdFault` unless the cluster holds the restore request for exactly this plan.
 */
export async function checkOrder(
  endpoint: EtcdEndpoint,
  plan: BootstrapPlan,
  options?: CallOptions,
): Promise<void> {
  const { lineage, snapshotId } = orderOf(plan);
  const pair = await endpoint.get(restoreOrderKey, options);
  const order = pair === null ? null : orderSchema.safeParse(jsonOrNull(pair.value)).data;
  const stands =
    order?.planId === plan.id && order.lineage === lineage && order.snapshotId === snapshotId;
  if (stands || (await endpoint.roles(options)).includes(orderRoleOf(plan))) return;
  throw new EtcdFault(
    'unexpected-answer',
    `Gossip announces the rollback plan ${plan.id}, but the cluster has no matching restore ` +
      'request.',
  );
}

function orderOf({ id, snapshot }: BootstrapPlan) {
  return { planId: id, lineage: snapshot?.replaces ?? '', snapshotId: snapshot?.id ?? '' };
}
