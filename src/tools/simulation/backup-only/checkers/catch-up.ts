import { isE2dEntry } from '../../../../../machines/backup/snapshot-order.ts';
import type { BackupReader } from '../../../../cluster/backup/listing/backup-reader.ts';
import { openBackup, requesterOf, restore } from '../stored-backup.ts';
import type { BackupWorld } from '../world.ts';
import type { BackupChecker, Report } from './backup-checker.ts';

/**
 * After the faults, the backup has every write and has passed a restore test. S33: `latest` is the
 * original's data, or is refused because another cluster has used the backup store.
 */
export class CatchUpChecker implements BackupChecker {
  readonly #world: BackupWorld;
  readonly #report: Report;

  constructor(world: BackupWorld, report: Report) {
    this.#world = world;
    this.#report = report;
  }

  async finish(): Promise<void> {
    const { machine, store, isShared } = this.#world;
    const lineage = machine.running?.lineage;
    if (!lineage) return this.#report('liveness', 'e2d backup has not connected to etcd');
    const own = store.entries.filter(isE2dEntry).filter(({ record }) => record.lineage === lineage);
    if (!own.some(({ proof }) => proof?.outcome === 'proven')) {
      this.#report('liveness', `lineage ${lineage} has not passed a restore test`);
    }
    const backup = await openBackup(this.#world);
    const named = await this.#problemWithLatest(backup, lineage);
    if (named !== null) return this.#report('liveness', `the end of lineage ${lineage} ${named}`);
    const unnamed = await this.#problemWithLatest(backup, null, isShared);
    if (unnamed !== null) this.#report(isShared ? 'S33' : 'liveness', `latest ${unnamed}`);
  }

  async #problemWithLatest(backup: BackupReader, lineage: string | null, mayAsk = false) {
    const plan = await backup.plan({ kind: 'latest' }, requesterOf(lineage));
    if (plan.kind === 'refusal') {
      if (!mayAsk || plan.reason !== 'ambiguous') return `is refused: ${plan.message}`;
      this.#world.knownRisks.add('shared-store');
      return null;
    }
    const { history } = this.#world.original.cluster;
    const keyspace = await restore(plan, backup, this.#world);
    if (keyspace?.revision === history.revision && history.has(keyspace)) return null;
    const writer = isE2dEntry(plan.entry) && this.#world.lineages.get(plan.entry.record.lineage);
    if (lineage === null && writer && writer.site === this.#world.hiddenClone) {
      this.#world.knownRisks.add('unnoticed-clone');
      return null;
    }
    const restored = `revision ${keyspace?.revision} from ${plan.entry.id}`;
    return `restores ${restored}, and not the cluster's keys at revision ${history.revision}`;
  }
}
