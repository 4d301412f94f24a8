import { volatilePrefix } from '../../adapters/etcd/e2d-keys/keys.ts';
import { changeLogWritersIn } from './change-faults.ts';
import { intactSnapshots, writesFrom } from './checkers/change-log.ts';
import type { DrawnFault } from './drawn-fault.ts';
import type { RaftMember } from './etcd/member.ts';
import { writeName } from './etcd/writes.ts';
import { type Inject, noop, targetMachine } from './injection.ts';
import { hasRepeatedValues } from './repeated-writes.ts';
import { SeededRandom } from './seeded-random.ts';
import type { SimulatedMachine } from './simulated-machine.ts';
import type { SimulatedStore } from './store/simulated-store.ts';
import type { VirtualTime } from './virtual-time.ts';

/** Gives these draws their own random numbers, so that they change no other choice of a seed. */
const streamMask = 0x5d38_0b00;
const share = 0.25;

const saveAfterMs = 4_000;

type DamageFault = DrawnFault & { readonly kind: 'value-damaged' };

/** Adds one damaged value to the faults of some seeds. */
export function withSilentDamage<Fault extends DrawnFault>(
  faults: readonly Fault[],
  { seed, size }: { readonly seed: number; readonly size: number },
): readonly (Fault | DamageFault)[] {
  const random = new SeededRandom(seed ^ streamMask).fork();
  if (!random.chance(share)) return faults;
  const damage: DamageFault = {
    kind: 'value-damaged',
    atMs: random.integer(20_000, 100_000),
    forMs: saveAfterMs,
    machines: [random.integer(0, size - 1)],
    strength: random.next(),
  };
  return [...faults, damage].sort((a, b) => a.atMs - b.atMs);
}

/** Damages the client's newest value that the backup has. Returns its key, or null without one. */
export function damageBackedUpValue(member: RaftMember, store: SimulatedStore): string | null {
  const backedUp = new Set(
    intactSnapshots(store)
      .filter(({ keyspace }) => keyspace.clusterId === member.clusterId)
      .flatMap((snapshot) => writesFrom(snapshot, store)),
  );
  const [newest] = [...member.machine.keys]
    .filter(([key]) => !key.startsWith(volatilePrefix) && !hasRepeatedValues(key))
    .filter(([key, { value }]) => backedUp.has(writeName(key, value)))
    .sort(([, a], [, b]) => b.modRevision - a.modRevision);
  if (newest === undefined || member.data.damage || !member.process.isRunning) return null;
  const [key] = newest;
  member.data.damage = { key, index: member.applied };
  member.machine.damage(member.data.damage);
  return key;
}

/** Damage shows only when e2d reads the database, so two faults of three request a snapshot. */
export function saveAfterDamage({ atMs }: DrawnFault, time: VirtualTime, save: () => void): void {
  if (atMs % 3 !== 0) time.setTimeout(save, saveAfterMs);
}

/** A value changes in a running member's database. Below strength 0.7, it is the writer's. */
export const damageValue: Inject = (world, fault) => {
  const [writer] = fault.strength < 0.7 ? changeLogWritersIn(world) : [];
  const machine = writer ?? targetMachine(world, fault);
  const member = world.etcd.listenerAt(machine.config.urls.clientAdvertise)?.member;
  if (member?.disk !== machine.disk || world.store === null) return null;
  if (damageBackedUpValue(member, world.store) === null) return null;
  saveAfterDamage(fault, world.time, () => requestSnapshot(machine));
  return noop;
};

/** Other faults can make this fail, which only the operator would see. */
function requestSnapshot({ e2dProcess }: SimulatedMachine): void {
  if (!e2dProcess?.time.isRunning) return;
  const { driver, resources } = e2dProcess.node;
  const { lineage, requiredSize } = driver.snapshot.context.identity;
  if (lineage === null || !driver.snapshot.hasTag('serving')) return;
  const request = { lineage, requiredSize, endpoint: resources.own, trigger: 'request' } as const;
  void e2dProcess.host.snapshots?.take(request, new AbortController().signal).catch(noop);
}
