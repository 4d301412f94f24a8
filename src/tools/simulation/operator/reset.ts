import {
  decideReset,
  type KnownMember,
  type MemberProbe,
  membershipOf,
} from '../../../../machines/lifecycle/reset.ts';
import { isSameAddress } from '../../../../machines/quorum.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import type { DataDir } from '../etcd/disk.ts';
import { replayLog } from '../etcd/durability.ts';
import { isEtcdRunning } from '../health.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import type { World } from '../world.ts';
import { clearClusterState, discardData, whileStopped } from './actions.ts';
import type { Node } from './step.ts';

/** Stops the nodes, runs `e2d reset` on each of them, and starts them again. */
export function resetNodes(
  world: World,
  nodes: readonly Node[],
  beforeStart?: () => void,
): Promise<void> {
  return whileStopped(world, nodes, () => {
    for (const node of nodes) {
      assertResetAllowed(world, node.machine);
      discardData(world, node, 'reset');
      clearClusterState(node.machine);
    }
    beforeStart?.();
  });
}

function assertResetAllowed(
  world: World,
  { identity, disk: { data }, reach }: SimulatedMachine,
): void {
  const membership = membershipOf({
    identity,
    data:
      data === null
        ? { kind: 'none' }
        : { kind: 'readable', member: data, members: committedMembers(data) },
    marked: reach === null ? [] : [reach],
  });
  const probed = membership.members.map((member) => ({ ...member, probe: probe(world, member) }));
  const decision = decideReset({ running: null, membership, probed });
  if (decision.kind === 'allowed') return;
  throw new E2dError(`Cannot reset this node (${decision.blocker}).`, {
    code: 'E2D_RESET_REFUSED',
  });
}

/** A running etcd lists its members at its peer URL, with or without quorum. */
function probe({ machines }: World, { peerUrl }: KnownMember): MemberProbe {
  const machine = machines.find(({ config }) => isSameAddress(config.urls.peerAdvertise, peerUrl));
  const data = machine !== undefined && isEtcdRunning(machine) ? machine.disk.data : null;
  if (data === null) return { kind: 'unreachable' };
  return { kind: 'answered', clusterId: data.clusterId, members: committedMembers(data) };
}

function committedMembers(data: DataDir) {
  return replayLog(data, 'committed').config.members;
}
