import { isE2dEntry } from '../../../../../machines/backup/snapshot-order.ts';
import type { StoreChange } from '../../store/simulated-store.ts';
import { directoryOf } from '../../store/stored-snapshot.ts';
import type { BackupMachine } from '../backup-machine.ts';
import type { BackupWorld, TrueLineage } from '../world.ts';
import type { BackupChecker, Report } from './backup-checker.ts';

/** Times in the backup store are whole seconds, and an upload may take a few more. */
const otherIdOverlapMs = 15_000;
/** e2d notices a clone once the revisions have differed for about a minute. */
const cloneOverlapMs = 90_000;

/**
 * S6: a clone or another cluster never removes the newest snapshot of a lineage that it can tell
 * from its own past. A cluster at the same endpoints that stopped before it began cannot be told.
 */
export class OtherClustersChecker implements BackupChecker {
  readonly #world: BackupWorld;
  readonly #report: Report;
  /** When each lineage first and last stored a snapshot or a segment. */
  readonly #activity = new Map<string, { readonly fromMs: number; readonly toMs: number }>();

  constructor(world: BackupWorld, report: Report) {
    this.#world = world;
    this.#report = report;
  }

  onStoreChange({ kind, key, lineage, isUndo }: StoreChange, { name }: BackupMachine): void {
    const { store, time } = this.#world;
    if (kind === 'objectCreated') {
      const stored = store.objects.get(key)?.kind;
      if (stored !== 'record' && stored !== 'segment') return;
      const { fromMs = time.nowMs() } = this.#activity.get(lineage) ?? {};
      this.#activity.set(lineage, { fromMs, toMs: time.nowMs() });
      return;
    }
    const entries = store.entries.filter(isE2dEntry);
    const removed = entries.find(({ id }) => id === directoryOf(key));
    if (isUndo || removed === undefined) return;
    const victim = removed.record.lineage;
    const isNewest = entries.find(({ record }) => record.lineage === victim) === removed;
    if (!this.#mustKeep(victim, lineage, isNewest)) return;
    this.#report('S6', `${name} removed ${removed.id}, which is of another cluster`);
  }

  /** Tells whether the original stored nothing more soon after a clone's lineage had begun. */
  hasOutlivedOriginal(clone: string): boolean {
    const { lineages, original } = this.#world;
    const { fromMs = 0, toMs = 0 } = this.#activity.get(clone) ?? {};
    return [...this.#activity]
      .filter(([name]) => lineages.get(name)?.site === original)
      .every(([, own]) => own.toMs <= Math.min(toMs, fromMs + cloneOverlapMs));
  }

  #mustKeep(victimName: string, ownName: string, isNewest: boolean): boolean {
    const { lineages } = this.#world;
    const [victim, own] = [lineages.get(victimName), lineages.get(ownName)];
    if (victim === undefined || own === undefined || victim.site === own.site) return false;
    const [theirs, ours] = [dataOf(victim), dataOf(own)];
    if (theirs?.hosts[0] !== ours?.hosts[0]) return true;
    const overlapMs = this.#overlapMs(victimName, ownName);
    if (theirs?.clusterId !== ours?.clusterId) return overlapMs > otherIdOverlapMs;
    if (!isNewest) return false;
    if (overlapMs > cloneOverlapMs && this.#world.hiddenClone === null) return true;
    this.#world.knownRisks.add('unnoticed-clone');
    return false;
  }

  #overlapMs(one: string, other: string): number {
    const [a, b] = [this.#activity.get(one), this.#activity.get(other)];
    return a && b ? Math.min(a.toMs, b.toMs) - Math.max(a.fromMs, b.fromMs) : 0;
  }
}

function dataOf({ clusters: [first] }: TrueLineage) {
  return first?.data;
}
