import { oldCaFiles } from '../certificates/trust.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import type { World } from '../world.ts';
import type { Node } from './step.ts';

/** The time after which a service manager kills a service that it is stopping. */
const stopTimeoutMs = 30_000;

export function raiseRemovalLimit(machine: SimulatedMachine, limit: number): void {
  machine.maxRemovalsPerHour = limit;
  machine.stopService(false)();
}

/** Simulated gossip is not encrypted, so a new key is modelled by cutting off the other cluster. */
export function changeGossipKey(
  { machines, links }: World,
  unrelatedHosts: readonly string[],
): void {
  const ownHosts = machines.map(({ address }) => address);
  links.cut(ownHosts, unrelatedHosts);
  links.cut(unrelatedHosts, ownHosts);
  for (const machine of machines) machine.stopService(false)();
}

/** Stops e2d and etcd on these nodes, does some work, and starts e2d again. */
export async function whileStopped(
  world: World,
  nodes: readonly Node[],
  work: () => void,
): Promise<void> {
  const machines = nodes.map(({ machine }) => machine);
  const starts = machines.map((machine) => machine.stopService(false));
  const deadlineMs = world.time.nowMs() + stopTimeoutMs;
  while (
    machines.some(({ e2dProcess }) => e2dProcess !== null) &&
    world.time.nowMs() < deadlineMs
  ) {
    await world.passed(500);
  }
  starts.push(...machines.map((machine) => machine.powerOff()));
  try {
    work();
  } finally {
    for (const start of starts) start();
  }
}

export function restartWithSize(
  world: World,
  nodes: readonly Node[],
  size: SimulatedMachine['scaledSize'],
): Promise<void> {
  return whileStopped(world, nodes, () => {
    for (const { machine } of nodes) machine.scaledSize = size;
  });
}

export function moveDataAside(world: World, nodes: readonly Node[]): Promise<void> {
  return whileStopped(world, nodes, () => {
    for (const node of nodes) discardData(world, node, 'by the operator');
  });
}

/** Moves a node's data aside, and records for the checkers that the operator discarded it. */
export function discardData(world: World, { machine, report }: Node, reason: string): void {
  world.recordDiskLoss(machine, 'confirmed-loss');
  if (report.cluster.lineage !== null) world.givenUp.add(report.cluster.lineage);
  machine.disk.moveAside(reason);
}

/** Removes the identity and the markers that e2d keeps outside of etcd's data. */
export function clearClusterState(machine: SimulatedMachine): void {
  machine.identity = null;
  machine.reach = null;
  machine.knownStore = null;
  machine.tlsListing = null;
  machine.ungossipedEtcds = new Map();
  machine.etcdSettings = undefined;
}

/** Sets up an empty machine with the name and the address of a lost one. */
export function replaceMachine(world: World, machine: SimulatedMachine): void {
  world.recordDiskLoss(machine);
  machine.disk.wipe();
  clearClusterState(machine);
  const peer = world.machines.find(({ isGone }) => !isGone);
  machine.certificates = peer?.certificates ?? oldCaFiles();
  machine.isGone = false;
  machine.repairService();
}
