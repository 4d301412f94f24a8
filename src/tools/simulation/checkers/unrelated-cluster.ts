import { volatilePrefix } from '../../../adapters/etcd/e2d-keys/keys.ts';
import type { EtcdDisk } from '../etcd/disk.ts';
import { runningNeighbours } from '../neighbour.ts';
import type { World } from '../world.ts';
import type { Checker, Violation } from './checker.ts';

/**
 * Checks S22: our e2d never writes to an unrelated etcd, and none of our nodes considers itself a
 * member of one.
 */
export class UnrelatedClusterChecker implements Checker {
  readonly violations: Violation[] = [];
  readonly #world: () => World;
  readonly #modified = new Set<string>();
  /** By cluster, the nodes that had its size as their `-n` while they remembered no cluster. */
  readonly #mistakable = new Map<string, Set<string>>();

  constructor(world: () => World) {
    this.#world = world;
  }

  /** A node can join between two checks. */
  stepped(): void {
    this.#findMistakable(this.#world());
  }

  check(world: World): void {
    this.#findMistakable(world);
    for (const [clusterId, disk] of world.strangers) {
      if (this.#modified.has(clusterId)) continue;
      const modification = describeModification(disk, world.neighbourRecords.get(clusterId));
      if (modification === null) continue;
      this.#modified.add(clusterId);
      if (this.#mistakable.has(clusterId) && world.accept('joined-unrelated-cluster')) continue;
      this.#reportViolation(
        world,
        `cluster ${clusterId} is an unrelated cluster, but ${modification}`,
      );
    }
  }

  finish(world: World): void {
    this.check(world);
    for (const clusterId of world.strangers.keys()) {
      for (const { name, identity } of world.machines) {
        if (identity?.clusterId !== clusterId) continue;
        if (this.#mistakable.get(clusterId)?.has(name)) {
          world.accept('joined-unrelated-cluster');
          world.isBeyondRemedy = true;
          continue;
        }
        this.#reportViolation(
          world,
          `${name} considers itself a member of the unrelated cluster ${clusterId}`,
        );
      }
    }
  }

  #findMistakable(world: World): void {
    for (const { name, wrongSize, identity, disk } of world.machines) {
      if (wrongSize === null || identity?.clusterId || !disk.isEmpty) continue;
      for (const { id } of runningNeighbours(world).filter(({ size }) => size === wrongSize)) {
        this.#mistakable.set(id, (this.#mistakable.get(id) ?? new Set<string>()).add(name));
      }
    }
  }

  #reportViolation({ time }: World, message: string): void {
    this.violations.push({ rule: 'S22', sentence: message, atMs: time.nowMs() });
  }
}

/**
 * Describes the first change that our e2d made to an unrelated etcd, as a clause for a message.
 * Returns null if there was none.
 */
function describeModification({ data }: EtcdDisk, itsRecord: string | undefined): string | null {
  const initialConfigIndex = 1;
  for (const { command, index } of data?.log ?? []) {
    if (command.kind === 'config' && index > initialConfigIndex) return 'its members were changed';
    if (command.kind !== 'transaction') continue;
    const { success, failure = [] } = command.transaction;
    for (const operation of [...success, ...failure]) {
      if (operation.kind !== 'put' || !operation.key.startsWith(volatilePrefix)) continue;
      if (operation.value !== itsRecord) return `${operation.key} was written into it`;
    }
  }
  return null;
}
