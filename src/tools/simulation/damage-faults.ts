import { changeLogWritersIn } from './change-faults.ts';
import type { RaftMember } from './etcd/member.ts';
import { type Inject, noop } from './injection.ts';
import {
  type DamageKind,
  type DamageSite,
  damageLeader,
  type InjectDamage,
  silentDamage,
} from './silent-damage.ts';
import type { SimulatedMachine } from './simulated-machine.ts';
import type { World } from './world.ts';

const operatorAddress = '10.0.9.2';

/** Returns the member that runs on a machine's own disk. */
export function memberOn(machine: SimulatedMachine | undefined): RaftMember | undefined {
  const member = machine?.world.etcd.listenerAt(machine.config.urls.clientAdvertise)?.member;
  return member && member.disk === machine?.disk ? member : undefined;
}

function siteOf(world: World): DamageSite | null {
  const { machines, store, time, etcd } = world;
  const machineOf = (member: RaftMember) => machines.find(({ disk }) => disk === member.disk);
  const leader = () => machines.map(memberOn).find((member) => member?.isLeader);
  return (
    store && {
      store,
      time,
      leader,
      memberAt: (index) => memberOn(machines[index % machines.length]),
      source: () => memberOn(changeLogWritersIn(world)[0]),
      crash: (member) => machineOf(member)?.killEtcd(),
      compact: () => {
        const endpoint = etcd.endpoint(operatorAddress, leader()?.clientUrl ?? 'http://none:2379');
        void endpoint.compact(1).catch(noop).then(endpoint.close);
      },
      save: (member) => requestSnapshot(machineOf(member)),
      onDamage: () => observeDamage(world),
    }
  );
}

export function observeDamage({ damage, machines, time }: World): void {
  damage.observe(
    machines.flatMap(({ disk }) => disk.data ?? []),
    time.nowMs(),
  );
}

export function requestSnapshot(machine: SimulatedMachine | undefined): void {
  const e2dProcess = machine?.e2dProcess;
  if (!e2dProcess?.time.isRunning) return;
  const { driver, resources } = e2dProcess.node;
  const { lineage, requiredSize } = driver.snapshot.context.identity;
  if (lineage === null || !driver.snapshot.hasTag('serving')) return;
  const request = { lineage, requiredSize, endpoint: resources.own, trigger: 'request' } as const;
  void e2dProcess.host.snapshots?.take(request, new AbortController().signal).catch(noop);
}

function onSite(inject: InjectDamage): Inject {
  return (world, fault) => {
    const site = siteOf(world);
    return site && inject(site, fault);
  };
}

/** Returns the faults that damage a managed member silently. */
export function damageFaults(loseDisk: Inject): Readonly<Record<DamageKind, Inject>> {
  return {
    'value-damaged': onSite(silentDamage['value-damaged']),
    'writes-skipped': onSite(silentDamage['writes-skipped']),
    'members-damaged': onSite(silentDamage['members-damaged']),
    'damage-in-gap': onSite(silentDamage['damage-in-gap']),
    /** The leader is damaged. When the fault ends, a follower loses its disk, and joins again. */
    'damage-copied': (world, fault) => {
      const site = siteOf(world);
      const leader = site && damageLeader(site, fault);
      if (leader === null) return null;
      const next = world.machines.findIndex(({ disk }) => disk === leader.disk) + 1;
      return () => loseDisk(world, { ...fault, machines: [next] })?.();
    },
  };
}
