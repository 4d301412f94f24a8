import { adoptMembers } from './adoption.ts';
import { caRotationFault } from './certificates/ca-rotation.ts';
import { tlsMigration } from './certificates/tls-migration.ts';
import { changeFaults, changeKinds } from './change-faults.ts';
import { damageFaults } from './damage-faults.ts';
import { diskFaults, diskKinds } from './disk-faults.ts';
import type { DrawnFault } from './drawn-fault.ts';
import { replaceImage } from './images/replace-image.ts';
import { combineCleanups, noop, targetMachine } from './injection.ts';
import type { Links } from './links.ts';
import { neighbourFaults, neighbourKinds } from './neighbour-faults.ts';
import { persistentFaultKinds, persistentFaults } from './persistent-faults.ts';
import { recoveryFaults, recoveryKinds } from './recovery-faults.ts';
import { requestFaultKinds, requestFaults } from './request-faults.ts';
import { damageKinds } from './silent-damage.ts';
import type { SimulatedMachine } from './simulated-machine.ts';
import type { World } from './world.ts';

/** Every kind of fault that a seed may draw. */
export const faultKinds = [
  'message-loss',
  'message-delay',
  'message-duplication',
  'message-reordering',
  'partition-halves',
  'partition-isolated',
  'partition-pair',
  'partition-one-way',
  'crash-e2d',
  'crash-etcd',
  'crash-both',
  'crash-at-effect',
  'power-cycle',
  'pause-e2d',
  'pause-etcd',
  'pause-both',
  'loop-stall',
  'disk-lost',
  'disk-corrupt',
  'disk-full',
  'disk-slow',
  'clock-jump',
  'clock-drift',
  'answers-lost',
  'answers-late',
  'result-twice',
  'operator-stop',
  'operator-hurry',
  'machine-away',
  'effects-fail',
  'etcd-refuses',
  'wrong-size',
  'disaster',
  ...recoveryKinds,
  ...diskKinds,
  ...neighbourKinds,
  ...persistentFaultKinds,
  'clock-far',
  'authority-change',
  'tls-migration',
  ...requestFaultKinds,
  ...changeKinds,
  'database-damaged',
  'members-adopted',
  'image-replaced',
  ...damageKinds,
] as const;

export type FaultKind = (typeof faultKinds)[number];

export interface Fault extends DrawnFault {
  readonly kind: FaultKind;
}

/** Starts a fault. Returns a function that ends it, or null if the fault is not possible now. */
type Inject = (world: World, fault: Fault) => (() => void) | null;

export function inject(world: World, fault: Fault): (() => void) | null {
  return injections[fault.kind](world, fault);
}

const launchFailures = ['bad-flags', 'newer-data', 'port-taken', 'data-dir-permissions'] as const;

const injections: Readonly<Record<FaultKind, Inject>> = {
  'message-loss': onLinks(({ strength }) => ({ lossRate: 0.05 + strength * 0.45 })),
  'message-delay': onLinks(({ strength }) => ({ latencyMs: 5 + strength * 400 })),
  'message-duplication': onLinks(({ strength }) => ({ duplicateRate: 0.1 + strength * 0.8 })),
  'message-reordering': onLinks(({ strength }) => ({ jitterMs: 20 + strength * 500 })),
  'partition-halves': (world, { machines }) => {
    const selected = addressesOf(world, machines);
    const rest = allAddresses(world).filter((address) => !selected.includes(address));
    return combineCleanups(world.links.cut(selected, rest), world.links.cut(rest, selected));
  },
  'partition-isolated': (world, fault) => {
    const one = [targetMachine(world, fault).address];
    const rest = allAddresses(world).filter((address) => !one.includes(address));
    return combineCleanups(world.links.cut(one, rest), world.links.cut(rest, one));
  },
  'partition-pair': (world, { machines }) => {
    const [one = '', other = ''] = addressesOf(world, machines);
    return combineCleanups(world.links.cut([one], [other]), world.links.cut([other], [one]));
  },
  'partition-one-way': (world, fault) => {
    const one = [targetMachine(world, fault).address];
    const rest = allAddresses(world).filter((address) => !one.includes(address));
    return fault.strength < 0.5 ? world.links.cut(one, rest) : world.links.cut(rest, one);
  },
  'crash-e2d': onMachine((machine) => {
    machine.killE2d();
    return noop;
  }),
  'crash-etcd': onMachine((machine) => {
    machine.killEtcd();
    return noop;
  }),
  'crash-both': onMachine((machine) => {
    machine.killE2d();
    machine.killEtcd();
    return noop;
  }),
  'crash-at-effect': onMachine((machine, { strength }) => {
    const when = strength < 0.5 ? 'before' : 'after';
    machine.crashPoint = { left: 1 + Math.floor(((strength * 2) % 1) * 4), when };
    return () => {
      machine.crashPoint = null;
    };
  }),
  'power-cycle': (world) => {
    const starts = world.machines.map((machine) => machine.powerOff());
    return combineCleanups(...starts);
  },
  'pause-e2d': onMachine((machine) => machine.pauseE2d()),
  'pause-etcd': onMachine((machine) => machine.pauseEtcd()),
  'pause-both': onMachine((machine) => combineCleanups(machine.pauseE2d(), machine.pauseEtcd())),
  'loop-stall': onMachine((machine, { strength }) => {
    const resume = machine.pauseE2d();
    machine.world.time.setTimeout(resume, 300 + strength * 4_000);
    return resume;
  }),
  'disk-lost': (world, fault) => loseDisk(world, fault, (disk) => disk.wipe()),
  'disk-corrupt': (world, fault) => loseDisk(world, fault, (disk) => disk.corrupt()),
  'disk-full': onMachine((machine) => {
    machine.disk.full = true;
    return () => {
      machine.disk.full = false;
    };
  }),
  'disk-slow': onMachine((machine, { strength }) => {
    machine.diskDelayMs = 50 + strength * 2_000;
    machine.disk.fsyncDelayMs = machine.diskDelayMs;
    return () => {
      machine.diskDelayMs = 0;
      machine.disk.fsyncDelayMs = 0;
    };
  }),
  'clock-jump': onMachine((machine, { strength }) => {
    shiftClock(machine, (strength - 0.5) * 7_200_000);
    return noop;
  }),
  'clock-far': onMachine((machine, { strength }) => {
    const skewMs = strength < 0.75 ? largeClockSkewMs : -largeClockSkewMs;
    shiftClock(machine, skewMs);
    machine.killE2d();
    return () => shiftClock(machine, -skewMs);
  }),
  'clock-drift': onMachine((machine, { strength }) => {
    machine.clockRate = 0.9 + strength * 0.2;
    machine.killE2d();
    return () => {
      machine.clockRate = 1;
    };
  }),
  'answers-lost': onMachine((machine, { strength }) => {
    machine.answersLost = 0.1 + strength * 0.6;
    return () => {
      machine.answersLost = 0;
    };
  }),
  'answers-late': onMachine((machine, { strength }) => {
    machine.answersLate = 0.1 + strength * 0.6;
    return () => {
      machine.answersLate = 0;
    };
  }),
  'result-twice': onMachine((machine) => {
    machine.resultsTwice = true;
    return () => {
      machine.resultsTwice = false;
    };
  }),
  'effects-fail': onMachine((machine, { strength }) => {
    machine.effectsFail = 0.2 + strength * 0.6;
    return () => {
      machine.effectsFail = 0;
    };
  }),
  'etcd-refuses': onMachine((machine, { strength }) => {
    machine.killE2d();
    machine.killEtcd();
    machine.launchEnds =
      launchFailures[Math.floor(strength * launchFailures.length)] ?? 'bad-flags';
    return () => {
      machine.launchEnds = null;
      machine.killE2d();
    };
  }),
  'wrong-size': (world, fault) => {
    const machine = targetMachine(world, fault);
    machine.wrongSize = world.machines.length === 3 ? 5 : 3;
    machine.killE2d();
    return () => {
      machine.wrongSize = null;
      machine.killE2d();
    };
  },
  disaster: (world, { machines }) => {
    const lost = world.machines.filter((_, index) => machines.includes(index));
    const starts = lost.map((machine) => {
      const start = machine.powerOff();
      world.recordDiskLoss(machine);
      machine.disk.wipe();
      return start;
    });
    return combineCleanups(...starts);
  },
  'operator-stop': onMachine((machine) => machine.stopService(false)),
  'operator-hurry': onMachine((machine) => machine.stopService(true)),
  'machine-away': onMachine((machine) => machine.powerOff()),
  ...recoveryFaults,
  ...diskFaults,
  ...neighbourFaults,
  ...persistentFaults,
  'authority-change': caRotationFault,
  'tls-migration': tlsMigration,
  ...requestFaults,
  ...changeFaults,
  'database-damaged': damageDatabases,
  'members-adopted': adoptMembers,
  'image-replaced': replaceImage,
  ...damageFaults((world, fault) => inject(world, { ...fault, kind: 'disk-lost' })),
};

/** 400 days, as with a clock without a battery or one that was set wrongly. */
const largeClockSkewMs = 400 * 86_400_000;

function shiftClock(machine: SimulatedMachine, byMs: number): void {
  machine.wallSkewMs += byMs;
  if (machine.e2dProcess !== null) machine.e2dProcess.time.wallSkewMs = machine.wallSkewMs;
}

function onLinks(effectOf: (fault: Fault) => Parameters<Links['add']>[0]): Inject {
  return ({ links }, fault) => links.add(effectOf(fault));
}

function onMachine(
  action: (machine: SimulatedMachine, fault: Fault) => (() => void) | null,
): Inject {
  return (world, fault) => action(targetMachine(world, fault), fault);
}

/** Stops a machine, which returns with its disk lost or damaged. It may keep its identity. */
function loseDisk(
  world: World,
  fault: Fault,
  lose: (disk: SimulatedMachine['disk']) => void,
): (() => void) | null {
  const machine = targetMachine(world, fault);
  if (!world.canLoseDiskOf(machine)) return null;
  const start = machine.powerOff();
  machine.dataLost = true;
  machine.isDamageHidden = fault.strength > 0.5;
  lose(machine.disk);
  // In a quarter of the cases, the state directory was on the same disk.
  if (fault.strength < 0.25 && machine.disk.isEmpty) machine.identity = null;
  return start;
}

/**
 * Damages the databases of some members, or of all, during a power cut. The files look intact, so
 * the damage shows only when etcd opens them.
 */
function damageDatabases(world: World, { machines, strength }: Fault): (() => void) | null {
  const affected = world.machines
    .filter((_, index) => strength >= 0.7 || machines.includes(index))
    .filter(({ disk }) => disk.isMounted && disk.state === 'readable');
  const starts = affected.map((machine) => {
    const start = machine.powerOff();
    world.recordDiskLoss(machine);
    machine.isDamageHidden = true;
    machine.disk.corrupt();
    return start;
  });
  return starts.length === 0 ? null : combineCleanups(...starts);
}

function addressesOf({ machines }: World, indexes: readonly number[]): readonly string[] {
  return machines.filter((_, index) => indexes.includes(index)).map(({ address }) => address);
}

function allAddresses({ machines }: World): readonly string[] {
  return machines.map(({ address }) => address);
}
