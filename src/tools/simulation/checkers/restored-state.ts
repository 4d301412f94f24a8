import { isDeepStrictEqual } from 'node:util';
import { isOwnData } from '../../../../machines/backup/snapshot-id.ts';
import { withoutDamage } from '../etcd/damage.ts';
import type { DataDir } from '../etcd/disk.ts';
import type { Keyspace } from '../etcd/keyspace.ts';
import { StateMachine } from '../etcd/state-machine.ts';
import type { WorldEvent } from '../events.ts';
import type { World } from '../world.ts';
import type { Checker, Violation } from './checker.ts';

/** Checks that the data chosen for a restore is what its cluster really had at that revision. */
export class RestoredStateChecker implements Checker {
  readonly violations: Violation[] = [];
  readonly #world: () => World;
  /** All data that was ever on a disk. Its log still shows the history after the disk is lost. */
  readonly #seen = new Set<DataDir>();

  constructor(world: () => World) {
    this.#world = world;
  }

  check({ machines, machinesOfOtherDeployment }: World): void {
    // The other deployment's machines can become members, once they have lost their disks.
    for (const { disk } of [...machines, ...machinesOfOtherDeployment]) {
      if (disk.data !== null) this.#seen.add(disk.data);
    }
  }

  happened(event: WorldEvent): void {
    if (event.kind !== 'chosen' || isOwnData(event.snapshotId)) return;
    const { machine, keyspace } = event;
    const logs = [...this.#seen].filter(({ clusterId }) => clusterId === keyspace.clusterId);
    // There are no logs for foreign clusters whose snapshots were planted in the backup store.
    if (logs.length === 0 || logs.some((data) => logReachesKeyspace(data, keyspace))) return;
    // `DamagedMembersChecker` judges the whole history of a member that has skipped writes.
    if (this.#world().damage.lacksWrites(keyspace)) return;
    const message = `${machine} chose keys that the cluster never had at revision ${keyspace.revision}`;
    this.violations.push({ rule: 'S4', sentence: message, atMs: this.#world().time.nowMs() });
  }
}

export function logReachesKeyspace(
  { log, commit }: DataDir,
  { revision, keys }: Keyspace,
): boolean {
  const state = new StateMachine();
  for (const { command } of log.slice(0, commit)) {
    if (state.revision >= revision) break;
    state.apply(command);
  }
  const [had, chosen] = [[...state.keys], keys].map((all) => new Map(withoutDamage(all)));
  return state.revision === revision && isDeepStrictEqual(had, chosen);
}
