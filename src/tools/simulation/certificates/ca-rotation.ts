import {
  isUnderWay,
  phaseAfter,
  type RotationPhase,
  stepOf,
} from '../../../../machines/certificates/progress.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import { rotationKey } from '../../../adapters/etcd/e2d-keys/keys.ts';
import type { Inject } from '../injection.ts';
import type { World } from '../world.ts';
import { readPhase, readReport } from './rotation-register.ts';

const operatorAddress = '10.0.9.3';
const pollIntervalMs = 1_500;
const callOptions = { timeoutMs: 2_000 };

/**
 * An operator rotates the cluster's CA, like `e2d pki rotate`. Each phase starts once all members
 * have finished the previous one, and the rotation continues through any faults.
 */
export const caRotationFault: Inject = (world, { strength }) => {
  if (world.rotationPhase !== null) return null;
  world.rotationPhase = 'trust-both';
  const mayAbort = strength < 0.2;
  const poll = async () => {
    const { clientAdvertise } = world.random.pick(world.machines).config.urls;
    const endpoint = world.etcd.endpoint(operatorAddress, clientAdvertise);
    await advancePhase(world, endpoint, mayAbort).catch(() => undefined);
    endpoint.close();
    if (isUnderWay(phaseOf(world))) world.time.setTimeout(() => void poll(), pollIntervalMs);
  };
  void poll();
  return () => undefined;
};

async function advancePhase(
  world: World,
  endpoint: EtcdEndpoint,
  mayAbort: boolean,
): Promise<void> {
  const phase = phaseOf(world);
  const { clusterId, members } = await endpoint.memberList(callOptions);
  // An unrelated etcd may answer at this address.
  if (world.strangers.has(clusterId)) return;
  // A restore or a client may have deleted the key.
  if ((await readPhase(endpoint, callOptions)) !== phase) {
    await endpoint.put(rotationKey, phase, callOptions);
    return;
  }
  for (const { id } of members) {
    const report = await readReport(endpoint, id, callOptions);
    if (report?.phase !== phase || stepOf(report.progress, phase) !== 'done') return;
  }
  const next = mayAbort && phase === 'trust-both' ? 'abort' : phaseAfter(phase);
  if (next === null) return;
  await endpoint.put(rotationKey, next, callOptions);
  world.rotationPhase = next;
  for (const machine of world.machines) {
    const isMember = members.some(({ id }) => id === machine.disk.everything[0]?.memberId);
    if (!isMember) world.absentFromRotation.add(machine);
  }
}

function phaseOf({ rotationPhase }: World): RotationPhase {
  return rotationPhase ?? 'trust-both';
}
