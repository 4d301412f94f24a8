import { volatilePrefix } from '../../adapters/etcd/e2d-keys/keys.ts';
import { intactSnapshots, writesFrom } from './checkers/change-log.ts';
import type { DrawnFault } from './drawn-fault.ts';
import { type Damage, isClientWrite } from './etcd/damage.ts';
import type { RaftMember } from './etcd/member.ts';
import { writeName } from './etcd/writes.ts';
import { hasRepeatedValues } from './repeated-writes.ts';
import { SeededRandom } from './seeded-random.ts';
import type { SimulatedStore } from './store/simulated-store.ts';
import type { VirtualTime } from './virtual-time.ts';

export const damageKinds = [
  'value-damaged',
  'writes-skipped',
  'members-damaged',
  'damage-in-gap',
  'damage-copied',
] as const;

export type DamageKind = (typeof damageKinds)[number];

/** Gives these draws their own random numbers, so that they change no other choice of a seed. */
const streamMask = 0x5d38_0b00;
const valueShare = 0.25;
/** The share of the other kinds, among the seeds without `value-damaged`. */
const otherShare = 0.3;

const saveAfterMs = 4_000;

interface DrawOptions<Kind> {
  readonly seed: number;
  readonly size: number;
  readonly kinds: readonly Kind[];
}

/** Adds one kind of silent damage to the faults of some seeds. */
export function withSilentDamage<Fault extends DrawnFault, Kind extends DamageKind>(
  faults: readonly Fault[],
  { seed, size, kinds }: DrawOptions<Kind>,
): readonly (Fault | (DrawnFault & { readonly kind: Kind }))[] {
  const random = new SeededRandom(seed ^ streamMask).fork();
  const isValue = random.chance(valueShare);
  if (!isValue && !random.chance(otherShare)) return faults;
  const drawn = {
    atMs: random.integer(20_000, 100_000),
    forMs: saveAfterMs,
    machines: [random.integer(0, size - 1)],
    strength: random.next(),
  };
  const needsPeers = (kind: Kind) => kind === 'members-damaged' || kind === 'damage-copied';
  const kind = random.pick(
    kinds.filter((one) => (one === 'value-damaged') === isValue && (size > 1 || !needsPeers(one))),
  );
  // A gap from the start delays the first snapshot.
  const gap = { forMs: random.integer(20_000, 40_000), ...(random.chance(0.4) && { atMs: 0 }) };
  const damage = { ...drawn, kind, ...(kind === 'damage-in-gap' && gap) };
  return [...faults, damage].sort((a, b) => a.atMs - b.atMs);
}

/** What the faults need of a managed cluster, or of one that `e2d backup` reads. */
export interface DamageSite {
  readonly store: SimulatedStore;
  readonly time: VirtualTime;
  /** The running member on a machine. */
  memberAt(index: number): RaftMember | undefined;
  /** The member that the backup reads, or will read first. */
  source(): RaftMember | undefined;
  leader(): RaftMember | undefined;
  crash(member: RaftMember): void;
  compact(): void;
  /** Requests a snapshot, from this member if that is possible. Other faults can make it fail. */
  save(member: RaftMember): void;
  /** Called for each new damage. */
  onDamage(damage: Damage, fault: DrawnFault): void;
}

/** Starts a fault. Returns a function that ends it, or null if the fault is not possible now. */
export type InjectDamage = (site: DamageSite, fault: DrawnFault) => (() => void) | null;

/**
 * - `value`: the client's newest value changes
 * - `skipped`: the member skips the next writes
 * - `lost`: it crashes, and restarts without its last writes, but with their index (etcd 13766)
 */
const forms = ['value', 'skipped', 'lost'] as const;

type Form = (typeof forms)[number];

/** Picks a variant by a later digit of the strength, whose first digit picks the member. */
function variantOf<T>(variants: readonly [T, ...T[]], { strength }: DrawnFault, digit: number): T {
  return variants[Math.floor(strength * 10 ** digit) % variants.length] ?? variants[0];
}

function newestValue({ machine, applied }: RaftMember, among?: ReadonlySet<string>): Damage | null {
  const [newest] = [...machine.keys]
    .filter(([key]) => !key.startsWith(volatilePrefix) && !hasRepeatedValues(key))
    .filter(([key, { value }]) => among?.has(writeName(key, value)) ?? true)
    .sort(([, a], [, b]) => b.modRevision - a.modRevision);
  return newest === undefined ? null : { kind: 'value', key: newest[0], index: applied };
}

function damageOf(member: RaftMember, form: Form, fault: DrawnFault): Damage | null {
  if (form === 'value') return newestValue(member);
  const count = variantOf([1, 2, 5], fault, 3);
  if (form === 'skipped') return { kind: 'skipped', count, index: member.applied };
  const writes = member.data.log
    .slice(0, member.applied)
    .filter((one) => isClientWrite(one.command));
  const first = writes.at(-count);
  return first === undefined ? null : { kind: 'skipped', count, index: first.index - 1 };
}

/** Returns false if the member cannot be damaged now. A database is damaged only once. */
function strike(site: DamageSite, member: RaftMember, damage: Damage | null, fault: DrawnFault) {
  if (damage === null || member.data.damage || !member.process.isRunning) return false;
  member.data.damage = damage;
  site.onDamage(damage, fault);
  if (damage.index < member.applied) site.crash(member);
  else member.machine.damage(damage);
  return true;
}

function damageVoter(
  site: DamageSite,
  member: RaftMember | undefined,
  form: Form,
  fault: DrawnFault,
) {
  return member?.isVoter === true && strike(site, member, damageOf(member, form, fault), fault);
}

/** Below strength 0.4, it is the member that the backup reads. Below 0.7, it is the leader. */
function targetOf(site: DamageSite, { strength, machines: [index = 0] }: DrawnFault) {
  const preferred = strength < 0.4 ? site.source() : strength < 0.7 ? site.leader() : undefined;
  return preferred ?? site.memberAt(index);
}

/** A changed value shows only when e2d reads the database, so two faults of three request that. */
function saveLater(site: DamageSite, member: RaftMember, { atMs }: DrawnFault): () => void {
  if (atMs % 3 !== 0) site.time.setTimeout(() => site.save(member), saveAfterMs);
  return () => undefined;
}

/** Damages the leader. Returns it, or null if that is not possible now. */
export function damageLeader(site: DamageSite, fault: DrawnFault): RaftMember | null {
  const leader = site.leader();
  const form = variantOf(['value', 'skipped'] as const, fault, 2);
  return leader !== undefined && damageVoter(site, leader, form, fault) ? leader : null;
}

export const silentDamage = {
  /** A value that the backup has changes. Below strength 0.7, it is on the member that is read. */
  'value-damaged': (site, fault) => {
    const source = fault.strength < 0.7 ? site.source() : undefined;
    const member = source ?? site.memberAt(fault.machines[0] ?? 0);
    if (member === undefined) return null;
    const backedUp = intactSnapshots(site.store)
      .filter(({ keyspace }) => keyspace.clusterId === member.clusterId)
      .flatMap((snapshot) => writesFrom(snapshot, site.store));
    const damage = newestValue(member, new Set(backedUp));
    return strike(site, member, damage, fault) ? saveLater(site, member, fault) : null;
  },
  'writes-skipped': (site, fault) => {
    const form = variantOf(['skipped', 'lost'] as const, fault, 2);
    return damageVoter(site, targetOf(site, fault), form, fault) ? () => undefined : null;
  },
  /** Two members are damaged at once, in the same way or in different ways. */
  'members-damaged': (site, fault) => {
    const first = targetOf(site, fault);
    const [index = 0] = fault.machines;
    const second = [site.memberAt(index + 1), site.memberAt(index + 2)].find(
      (one) => one !== first,
    );
    if (!first || !damageVoter(site, first, variantOf(forms, fault, 2), fault)) return null;
    damageVoter(site, second, variantOf(forms, fault, 4), fault);
    return saveLater(site, first, fault);
  },
  /** The backup store takes no writes, and a member is damaged meanwhile. etcd may then compact. */
  'damage-in-gap': (site, fault) => {
    const { store, time } = site;
    if (store.isFull) return null;
    store.isFull = true;
    const damage = () =>
      damageVoter(site, targetOf(site, fault), variantOf(forms, fault, 2), fault);
    time.setTimeout(damage, fault.forMs * 0.6);
    if (variantOf([true, false], fault, 4))
      time.setTimeout(() => site.compact(), fault.forMs * 0.9);
    return () => {
      store.isFull = false;
    };
  },
} satisfies Partial<Record<DamageKind, InjectDamage>>;
