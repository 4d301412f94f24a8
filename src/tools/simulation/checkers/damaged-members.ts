import { isOwnData } from '../../../../machines/backup/snapshot-id.ts';
import type { MemberId } from '../../../../machines/facts.ts';
import { memberOn, observeDamage } from '../damage-faults.ts';
import { differs } from '../damage-ledger.ts';
import type { ConfigChangeEvent } from '../etcd/events.ts';
import type { WorldEvent } from '../events.ts';
import {
  areConnected,
  expectedMachines,
  isClusterHealthy,
  isHealthyAndReported,
  servingMachines,
} from '../health.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import { backupHealthOf } from '../status-of.ts';
import type { SimulatedStore } from '../store/simulated-store.ts';
import type { World } from '../world.ts';
import type { Checker, Violation } from './checker.ts';
import { addsData, DamageRules, type DamageScene } from './damage-rules.ts';
import { hasOpenDispute } from './hidden-damage.ts';

/** S38: a member is damaged and reported, so restarts wait until an operator has replaced it. */
export function restartsWaitForDamage({ machines, store, damage }: World): boolean {
  if (store === null || !damage.exists) return false;
  // A verdict that was cleared counts too, because it may have held the restarts until just now.
  return machines.some(({ disk: { data } }) => {
    if (!data?.damage) return false;
    const prefix = `e2d.verdicts/${data.clusterId}/${data.memberId}/`;
    return hasOpenDispute(store) || [...store.objects.keys()].some((key) => key.startsWith(prefix));
  });
}

/** S38 for managed nodes: `DamageRules`, and no copy of a damaged member becomes a voter. */
export class DamagedMembersChecker implements Checker {
  readonly violations: Violation[] = [];
  readonly #world: () => World;
  #rules: DamageRules | undefined;
  /** The e2d and etcd processes that ran when the backup last grew before the damage. */
  #lastProcesses: readonly unknown[] = [];
  /** It is remembered, because an upload can arrive after the damaged disk is lost. */
  #hasRestarted = false;
  /** The learners that e2d could not compare with the backup at some time. */
  readonly #uncompared = new Set<MemberId>();

  constructor(world: () => World) {
    this.#world = world;
  }

  check(world: World): void {
    const rules = this.#rulesOf(world);
    if (rules === undefined || !world.damage.exists) return;
    rules.check();
    for (const copy of learningCopies(world))
      if (!rules.canExpose(copy)) this.#uncompared.add(copy.id);
  }

  configChanged({ kind, memberId }: ConfigChangeEvent): void {
    if (kind !== 'promote') return;
    const world = this.#world();
    this.check(world);
    if (learningCopies(world).some(({ id }) => id === memberId) && !this.#uncompared.has(memberId))
      this.#report('S38', `member ${memberId} is promoted, but it is a copy of a damaged member`);
  }

  happened(event: WorldEvent): void {
    const world = this.#world();
    const { damage, store, machines } = world;
    if (event.kind === 'objectCreated') {
      this.#rulesOf(world)?.onStoreChange(event);
      if (store !== null && !damage.exists && addsData(event, store))
        this.#lastProcesses = machines.flatMap(processesOn);
    }
    if (event.kind !== 'chosen') return;
    const rules = this.#rulesOf(world);
    if (!damage.isIn(event.keyspace)) return;
    damage.wasChosen ||= isOwnData(event.snapshotId) || Boolean(event.order?.snapshotId);
    rules?.onRestored(`${event.machine} chose ${event.snapshotId}, which is damaged`);
  }

  finish(world: World): void {
    if (isClusterHealthy(world)) this.#rulesOf(world)?.finish();
  }

  /** Brings the world's ledger up to date. Without a backup store, nothing is damaged. */
  #rulesOf(world: World): DamageRules | undefined {
    if (world.store === null) return undefined;
    observeDamage(world);
    const damaged = world.machines.filter(({ disk }) => disk.data?.damage).flatMap(processesOn);
    if (damaged.length > 0)
      this.#hasRestarted = damaged.some((one) => !this.#lastProcesses.includes(one));
    this.#rules ??= new DamageRules(this.#sceneOf(world, world.store));
    return this.#rules;
  }

  #sceneOf(world: World, store: SimulatedStore): DamageScene {
    const { machines, damage } = world;
    return {
      store,
      damage,
      nowMs: () => world.time.nowMs(),
      runningMembers: () => machines.flatMap((one) => memberOn(one) ?? []),
      reachableVoters: () =>
        servingMachines(world)
          .filter((one) => machines.every((other) => areConnected(world, one, other)))
          .flatMap((one) => memberOn(one) ?? []),
      isCalm: () => !store.isFaulty && isHealthyAndReported(world),
      isNamed: ({ name }) =>
        expectedMachines(world)
          .map(backupHealthOf)
          .every((health) => health?.isDisputed || health?.damagedMembers?.includes(name)),
      hasRestarted: () => this.#hasRestarted,
      wasReverted: () => world.rollBackCount > 0,
      accept: (risk) => void world.accept(risk),
      report: (rule, sentence) => this.#report(rule, sentence),
    };
  }

  #report(rule: Violation['rule'], sentence: string): void {
    if (this.violations.some((one) => one.sentence === sentence)) return;
    this.violations.push({ rule, sentence, atMs: this.#world().time.nowMs() });
  }
}

function processesOn({ e2dProcess, etcd }: SimulatedMachine): readonly unknown[] {
  return [e2dProcess, etcd];
}

function learningCopies({ machines }: World) {
  return machines
    .flatMap((one) => memberOn(one) ?? [])
    .filter((member) => member.data.damage?.isCopy && !member.isVoter && differs(member));
}
