import { isE2dEntry, takenAtMs } from '../../../../../machines/backup/snapshot-order.ts';
import type { BackupWorld } from '../world.ts';
import type { BackupChecker, Report } from './backup-checker.ts';

/** Retention spares the current and the previous lineage, and may not have run since the last. */
const sparedLineages = 3;
/** An earlier fault may call for one snapshot, and a crash may spoil another. */
const spareSnapshots = 2;
/** The time for a start and a restore test. */
const graceMs = 20_000;

/**
 * A crash loop uses bounded storage, and still gets restore tests. It is judged only since the
 * last other fault, which may start lineages of its own or prevent pruning.
 */
export class CrashLoopChecker implements BackupChecker {
  readonly #world: BackupWorld;
  readonly #report: Report;

  constructor(world: BackupWorld, report: Report) {
    this.#world = world;
    this.#report = report;
  }

  check(): void {
    const { activeFaults, faultsChangedMs, time, store, lineages, machines } = this.#world;
    const [kind, ...others] = activeFaults;
    const isAlone = machines.filter(({ running }) => running !== null).length <= 1;
    if ((kind !== 'crash-loop' && kind !== 'reboot-loop') || others.length > 0 || !isAlone) return;
    const { delayMs, snapshotEveryMs, keepCount, keepMs, verifyIntervalMs } = this.#world.settings;
    const forMs = time.nowMs() - faultsChangedMs;
    const sinceMs = this.#world.epochMs + faultsChangedMs;
    const entries = store.entries.filter(isE2dEntry);
    const tested = entries.filter(({ proof }) => proof && Date.parse(proof.provenAt) >= sinceMs);
    if (forMs > 2 * verifyIntervalMs + graceMs && tested.length === 0) {
      this.#report('liveness', `no restore test ran during a ${kind}`);
    }
    const taken = entries.filter((entry) => takenAtMs(entry) > sinceMs);
    const resumes = kind === 'crash-loop' && delayMs !== null;
    // S40: until a loss is resolved, each start needs a snapshot to see whether etcd was restored.
    const starts = new Set(taken.flatMap(({ record }) => (record.dataLoss ? record.lineage : [])));
    if (resumes && taken.length - starts.size > forMs / snapshotEveryMs + spareSnapshots) {
      this.#report('liveness', 'a crash loop has stored more snapshots than were due');
    }
    // Otherwise each start takes a snapshot, and only a count limits their number.
    const begun = (among: typeof taken) =>
      [...new Set(among.map(({ record }) => record.lineage))].filter(
        (name) => (lineages.get(name)?.sinceMs ?? 0) > faultsChangedMs,
      ).length;
    const untested = taken.filter(({ proof }) => proof === null);
    // S6: verified snapshots expire only by age, which spares the first of the hour.
    const expiredMs = sinceMs + forMs - keepMs - graceMs;
    const expired = taken.filter((entry) => takenAtMs(entry) < expiredMs);
    const counted = Math.max(begun(untested), begun(expired) - 1);
    if (keepCount !== null && counted > keepCount + sparedLineages) {
      this.#report('liveness', `a ${kind} has stored more lineages than the count allows`);
    }
  }
}
