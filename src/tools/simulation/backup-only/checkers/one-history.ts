import { dataKey } from '../../../../cluster/backup/listing/layout.ts';
import { unprovedSegments } from '../../checkers/unproved-segments.ts';
import type { StoreChange } from '../../store/simulated-store.ts';
import type { BackupMachine } from '../backup-machine.ts';
import type { BackupProcess } from '../backup-process.ts';
import type { TrueHistory } from '../history.ts';
import type { BackupWorld } from '../world.ts';
import type { BackupChecker, Report } from './backup-checker.ts';

/**
 * S26: everything in a lineage belongs to one history, and no two processes write it in turns.
 * S35: only changes that are marked as unverified may belong to another.
 * S22: it is never the history of a cluster behind a wrong endpoint.
 */
export class OneHistoryChecker implements BackupChecker {
  readonly #world: BackupWorld;
  readonly #report: Report;
  /** The processes that have uploaded to each lineage, in order. */
  readonly #writers = new Map<string, BackupProcess[]>();

  /** S38: damage can start another history within a lineage. This has those, by snapshot ID. */
  readonly #ordinals = new Map<string, number>();

  constructor(world: BackupWorld, report: Report) {
    this.#world = world;
    this.#report = report;
  }

  onStoreChange({ kind, key, lineage }: StoreChange, { running }: BackupMachine): void {
    const { store, damage } = this.#world;
    const body = store.objects.get(key);
    if (damage.exists && body?.kind === 'record' && body.record.ordinal > 0)
      this.#ordinals.set(body.record.id, body.record.ordinal);
    if (kind !== 'objectCreated' || running === null || lineage === '') return;
    const writers = this.#writers.get(lineage) ?? [];
    if (writers.at(-1) === running) return;
    if (writers.includes(running)) this.#report('S26', `two processes write lineage ${lineage}`);
    this.#writers.set(lineage, [...writers, running]);
  }

  check(): void {
    const { lineages, stranger } = this.#world;
    for (const [name, { clusters }] of lineages) {
      if (stranger !== null && clusters.has(stranger.cluster)) {
        this.#report('S22', `lineage ${name} backs up the cluster behind the wrong endpoint`);
      }
      for (const cluster of clusters) cluster.observe();
      const histories = [...clusters].flatMap((one) => this.#world.historiesOf(one));
      const isOneHistory = (ordinal: number) =>
        histories.some((history) => this.#hasAllOf(name, history, ordinal));
      if ([0, ...this.#ordinals.values()].every(isOneHistory)) continue;
      this.#report('S26', `lineage ${name} mixes two histories`);
    }
  }

  #hasAllOf(lineage: string, history: TrueHistory, ordinal: number): boolean {
    const { store } = this.#world;
    const ordinalOf = (key: string) =>
      [...this.#ordinals].find(([id]) => key.includes(id))?.[1] ?? 0;
    const hasSnapshots = store.snapshots.every(({ id, record }) => {
      const data = store.objects.get(dataKey(id));
      return (
        record.lineage !== lineage ||
        ordinalOf(id) !== ordinal ||
        data?.kind !== 'data' ||
        history.has(data.keyspace)
      );
    });
    const clusters = [...(this.#world.lineages.get(lineage)?.clusters ?? [])];
    // A member that has skipped writes has a second history within one cluster.
    const wasReplaced = clusters.flatMap((one) => this.#world.historiesOf(one)).length > 1;
    const unproved = wasReplaced ? unprovedSegments(store) : new Set();
    const hasChanges = store.segments
      .filter(([key]) => !unproved.has(key) && ordinalOf(key) === ordinal)
      .flatMap(([key, { changes }]) => (key.includes(`/${lineage}/`) ? changes : []))
      .every((change) => history.hasChange(change));
    return hasSnapshots && hasChanges;
  }
}
