import { generatedNodeName } from '../../../machines/lifecycle/admission.ts';
import { type Inject, noop, targetMachine } from './injection.ts';
import { occupyPort, startNeighbourNode } from './neighbour.ts';

/** Faults with unrelated clusters nearby, or with cloned or mismatched machines. */
export const neighbourKinds = [
  'stranger-at-port',
  'other-cluster',
  'machines-cloned',
  'etcd-older',
] as const;

export type NeighbourKind = (typeof neighbourKinds)[number];

export const neighbourFaults: Readonly<Record<NeighbourKind, Inject>> = {
  /** The machine restarts, and the distribution's own etcd service takes the port first. */
  'stranger-at-port': (world, fault) => {
    const machine = targetMachine(world, fault);
    const start = machine.powerOff();
    const freePort = occupyPort(world, machine);
    start();
    return freePort;
  },
  'other-cluster': (world, { strength }) => {
    const sizes = [1, 3, 5].filter((size) => size !== world.machines.length);
    const requiredSize = sizes[Math.floor(strength * 10 * sizes.length) % sizes.length] ?? 5;
    return startNeighbourNode(world, { requiredSize, stays: strength < 0.5 });
  },
  /** All machines are clones of one on which e2d had already run, including its state directory. */
  'machines-cloned': (world, fault) => {
    const { random } = targetMachine(world, fault);
    if (world.machines.some(({ disk, identity }) => !disk.isEmpty || identity?.plan)) return null;
    const nodeId = random.hexadecimal(12);
    for (const machine of world.machines) {
      const { config } = machine;
      const { requiredSize } = config;
      const noMembership = { memberId: null, clusterId: null, lineage: null, plan: null };
      machine.killE2d();
      machine.isNameless = true;
      machine.identity = {
        nodeId,
        name: generatedNodeName(nodeId),
        peerUrl: config.urls.peerAdvertise,
        requiredSize,
        ...noMembership,
      };
    }
    return noop;
  },
  /** A lost machine is replaced by one whose image has an older etcd. */
  'etcd-older': (world, fault) => {
    const machine = targetMachine(world, fault);
    if (!world.canLoseDiskOf(machine)) return null;
    const start = machine.powerOff();
    world.recordDiskLoss(machine);
    machine.disk.wipe();
    machine.etcdVersion = '3.5.30';
    start();
    return () => {
      machine.etcdVersion = null;
      machine.killE2d();
    };
  },
};
