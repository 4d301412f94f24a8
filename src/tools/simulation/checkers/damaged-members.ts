import { isOwnData } from '../../../../machines/backup/snapshot-id.ts';
import type { MemberId } from '../../../../machines/facts.ts';
import { hasDamage } from '../etcd/damage.ts';
import type { RaftMember } from '../etcd/member.ts';
import type { WorldEvent } from '../events.ts';
import { expectedClusterId, isClusterHealthy, servingMachines } from '../health.ts';
import type { KnownRisk } from '../known-risks.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import type { StoreChange } from '../store/simulated-store.ts';
import type { World } from '../world.ts';
import { intactSnapshots } from './change-log.ts';
import type { Checker, Violation } from './checker.ts';
import { addsData, riskOfHiddenDamage, storesDamage } from './hidden-damage.ts';

/** Returns the member that a new object reports as damaged, if it does. */
export function accusedMember({ kind, key }: StoreChange): MemberId | undefined {
  if (kind !== 'objectCreated') return undefined;
  return /^e2d\.verdicts\/[^/]+\/([^/]+)\/.*-damaged$/.exec(key)?.[1];
}

/** S38: a member is damaged and reported, so restarts wait until an operator has replaced it. */
export function restartsWaitForDamage({ machines, store }: World): boolean {
  return machines.some(({ disk: { data } }) => {
    if (!data?.damage || store === null) return false;
    const prefix = `e2d.verdicts/${data.clusterId}/${data.memberId}/`;
    return [...store.objects.keys()].some((key) => key.startsWith(prefix));
  });
}

/**
 * S38: one member's damaged value is never restored without an operator, and does not stay in the
 * newest snapshot while a majority has the true value. No other member is reported as damaged.
 */
export class DamagedMembersChecker implements Checker {
  readonly violations: Violation[] = [];
  readonly #world: () => World;
  #damaged: RaftMember | undefined;
  /** The e2d and etcd processes that ran when the backup last grew before the damage. */
  #lastProcesses: readonly unknown[] = [];
  #risk: KnownRisk | null = null;
  /** Once an operator has chosen the damaged value, it is the cluster's own. */
  #wasChosen = false;

  constructor(world: () => World) {
    this.#world = world;
  }

  check(world: World): void {
    if (!world.machines.some(({ disk }) => disk.data?.damage)) return;
    this.#damaged = runningMembers(world).find(({ data }) => data.damage) ?? this.#damaged;
  }

  happened(event: WorldEvent): void {
    if (event.kind === 'objectCreated') this.#checkObject(event, this.#world());
    if (event.kind !== 'chosen' || !hasDamage(event.keyspace)) return;
    this.#wasChosen ||= isOwnData(event.snapshotId) || Boolean(event.order?.snapshotId);
    if (!this.#wasChosen && !this.#world().accept(this.#risk))
      this.#report(`${event.machine} chose ${event.snapshotId}, which has a damaged value`);
  }

  finish(world: World): void {
    if (world.store === null || this.#wasChosen || !isClusterHealthy(world)) return;
    if (servingMachines(world).length < 3) return;
    const newest = intactSnapshots(world.store).find(
      ({ keyspace }) => keyspace.clusterId === expectedClusterId(world),
    );
    if (newest && hasDamage(newest.keyspace) && !world.accept(this.#risk))
      this.#report(`the newest snapshot, ${newest.id}, has a damaged value`);
  }

  #checkObject(change: StoreChange, world: World): void {
    this.check(world);
    const [accused, damaged] = [accusedMember(change), this.#damaged];
    if (accused !== undefined && accused !== damaged?.id)
      this.#report(`member ${accused} is reported as damaged, but it is intact`);
    const { store, links, machines } = world;
    if (store === null || !addsData(change, store)) return;
    if (damaged === undefined) this.#lastProcesses = machines.flatMap(processesOn);
    if (damaged === undefined || !storesDamage(change, store)) return;
    const canAskAnother = runningMembers(world)
      .filter(
        ({ id, process }) => id !== damaged.id && damaged.config.isVoter(id) && !process.isPaused,
      )
      .some(({ host }) => links.reaches(host, damaged.host) && links.reaches(damaged.host, host));
    const hasRestarted = machines
      .filter(({ disk }) => disk === damaged.disk)
      .flatMap(processesOn)
      .some((one) => !this.#lastProcesses.includes(one));
    this.#risk ??= riskOfHiddenDamage(damaged, store, { hasRestarted, canAskAnother });
  }

  #report(sentence: string): void {
    this.violations.push({ rule: 'S38', sentence, atMs: this.#world().time.nowMs() });
  }
}

function processesOn({ e2dProcess, etcd }: SimulatedMachine): readonly unknown[] {
  return [e2dProcess, etcd];
}

function runningMembers({ machines, etcd }: World): readonly RaftMember[] {
  return machines.flatMap(
    ({ config }) => etcd.listenerAt(config.urls.clientAdvertise)?.member ?? [],
  );
}
