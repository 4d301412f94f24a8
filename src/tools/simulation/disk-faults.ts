import type { DrawnFault } from './drawn-fault.ts';
import { type DiskErrorCode, lastIndex } from './etcd/disk.ts';
import { combineCleanups, type Inject, noop, targetMachine } from './injection.ts';
import type { SimulatedMachine } from './simulated-machine.ts';
import type { World } from './world.ts';

/** Faults in which a disk is unavailable or altered, but not lost. */
export const diskKinds = [
  'disk-late',
  'disk-away',
  'data-removed',
  'disk-old',
  'disk-trouble',
  'cluster-rolled-back',
] as const;

export type DiskKind = (typeof diskKinds)[number];

const diskErrors: readonly DiskErrorCode[] = ['EACCES', 'EROFS', 'EIO'];
/** From this strength on, a fault affects all machines instead of only the drawn ones. */
const allMachinesStrength = 0.5;

export const diskFaults: Readonly<Record<DiskKind, Inject>> = {
  /** After a power cut, the machines start before their disks are mounted. */
  'disk-late': (world, fault) => {
    const mounts = affectedMachines(world, fault).map((machine) => {
      const start = machine.powerOff();
      const mount = unmountDisk(world, machine, fault);
      start();
      return mount;
    });
    return combineCleanups(...mounts);
  },
  /** The disk, a network share, is unavailable for a while. e2d keeps running. */
  'disk-away': (world, fault) =>
    combineCleanups(
      ...affectedMachines(world, fault).map((machine) => {
        const mount = unmountDisk(world, machine, fault);
        machine.killEtcd();
        return mount;
      }),
    ),
  /** The data of one node, or of all nodes, is deleted while e2d runs. */
  'data-removed': (world, fault) => {
    const affectsAll = fault.strength >= allMachinesStrength;
    const machines = affectsAll ? world.machines : [targetMachine(world, fault)];
    if (!affectsAll && !machines.every((machine) => world.canLoseDiskOf(machine))) return null;
    for (const machine of machines) {
      world.recordDiskLoss(machine);
      machine.disk.wipe();
    }
    for (const machine of machines) machine.killEtcd();
    return noop;
  },
  /** One disk is rolled back to its state at the start of the fault. */
  'disk-old': (world, fault) => {
    const machine = targetMachine(world, fault);
    const copy = machine.disk.copy();
    const { data: older } = copy;
    if (older === null) return null;
    return () => {
      // Skip a copy of a cluster that has since been lost and restored. No guarantee covers it.
      if (older.clusterId !== world.clusterIds.at(-1)) return;
      const { reach } = machine;
      // e2d cannot detect the loss of entries written since it last recorded the log position.
      const isDetectable = reach?.memberId === older.memberId && lastIndex(older) < reach.index;
      if (!(isDetectable ? world.canLoseDiskOf(machine) : world.canRollBackDisk(machine))) return;
      const start = machine.powerOff();
      const { data } = machine.disk;
      machine.dataLost = true;
      world.rolledBackMembers.add(older.memberId);
      machine.disk.rollBack(copy, data === null ? 0 : lastIndex(data));
      start();
    };
  },
  'disk-trouble': (world, fault) => {
    const { strength } = fault;
    const ioError =
      diskErrors[Math.floor(strength * 10 * diskErrors.length) % diskErrors.length] ?? 'EIO';
    const machines = affectedMachines(world, fault);
    for (const machine of machines) {
      machine.disk.ioError = ioError;
      machine.killEtcd();
      if ((strength * 100) % 1 < 0.5) machine.killE2d();
    }
    return () => {
      for (const { disk } of machines) disk.ioError = null;
    };
  },
  /** All machines are rolled back to the start of the fault. The backup store is not. */
  'cluster-rolled-back': (world) => {
    const copiedAtMs = world.time.nowMs();
    if (world.machines.every(({ disk }) => disk.copy().data === null)) return null;
    const rollBacks = world.machines.map((machine) => machine.copy());
    return () => {
      const starts = world.machines.map((machine) => machine.powerOff());
      for (const rollBack of rollBacks) rollBack();
      world.recordRollback(copiedAtMs);
      for (const start of starts) start();
    };
  },
};

/**
 * Unmounts a machine's disk, which holds e2d's own files in half of the cases. Returns a function
 * that mounts it again.
 */
function unmountDisk(world: World, machine: SimulatedMachine, fault: DrawnFault): () => void {
  const { disk } = machine;
  if (disk.isMounted) machine.isStateOnDisk = (fault.strength * 10) % 1 < 0.5;
  const mount = disk.unmount();
  return () => {
    // An e2d that has never seen the disk uses the mount point. The empty disk then hides its data.
    if (!machine.knowsDisk && disk.wouldHideData) {
      world.recordDiskLoss(machine, 'mount-hid-data');
      disk.wipe();
      machine.killEtcd();
    }
    mount();
  };
}

function affectedMachines(
  world: World,
  { machines, strength }: DrawnFault,
): readonly SimulatedMachine[] {
  if (strength >= allMachinesStrength) return world.machines;
  return world.machines.filter((_, index) => machines.includes(index));
}
