import { isE2dEntry } from '../../../../../machines/backup/snapshot-order.ts';
import type { BackupReader } from '../../../../cluster/backup/listing/backup-reader.ts';
import { openBackup, requesterOf, restore } from '../stored-backup.ts';
import type { BackupWorld } from '../world.ts';
import type { BackupChecker, Report } from './backup-checker.ts';
import type { OtherClustersChecker } from './other-clusters.ts';

/**
 * After the faults, the backup has every write and has passed a restore test. S33: `latest` is the
 * original's data, or is refused because another cluster has used the backup store.
 */
export class CatchUpChecker implements BackupChecker {
  readonly #world: BackupWorld;
  readonly #report: Report;
  readonly #otherClusters: OtherClustersChecker;

  constructor(world: BackupWorld, report: Report, otherClusters: OtherClustersChecker) {
    this.#otherClusters = otherClusters;
    this.#world = world;
    this.#report = report;
  }

  async finish(): Promise<void> {
    const { machine, store } = this.#world;
    const lineage = machine.running?.lineage;
    if (!lineage) return this.#report('liveness', 'e2d backup has not connected to etcd');
    const own = store.entries.filter(isE2dEntry).filter(({ record }) => record.lineage === lineage);
    if (!own.some(({ proof }) => proof?.outcome === 'proven')) {
      this.#report('liveness', `lineage ${lineage} has not passed a restore test`);
    }
    const backup = await openBackup(this.#world);
    if (await this.#checkLatest(backup, lineage)) await this.#checkLatest(backup, null);
  }

  /** Returns false after a violation. Only a refusal or a lineage that lags is a mere delay. */
  async #checkLatest(backup: BackupReader, lineage: string | null): Promise<boolean> {
    const { isShared, knownRisks, original } = this.#world;
    const fail: (...violation: Parameters<Report>) => false = (rule, problem) => {
      this.#report(rule, `${lineage ? `the end of lineage ${lineage}` : 'latest'} ${problem}`);
      return false;
    };
    const mayAsk = isShared && lineage === null;
    const plan = await backup.plan({ kind: 'latest' }, requesterOf(lineage));
    if (plan.kind === 'refusal') {
      if (!mayAsk || plan.reason !== 'ambiguous') {
        return fail(mayAsk ? 'S33' : 'liveness', `is refused: ${plan.message}`);
      }
      knownRisks.add('shared-store');
      return true;
    }
    const { history } = original.cluster;
    const keyspace = await restore(plan, backup, this.#world);
    // `DamagedMembersChecker` judges whether it may be the history of a damaged member.
    const own = this.#world
      .historiesOf(original.cluster)
      .filter((one) => keyspace !== null && one.has(keyspace));
    if (own.some(({ revision }) => revision === keyspace?.revision)) return true;
    if (
      lineage === null &&
      isE2dEntry(plan.entry) &&
      this.#isHiddenClone(plan.entry.record.lineage)
    ) {
      knownRisks.add('unnoticed-clone');
      return true;
    }
    const restored = `restores revision ${keyspace?.revision} from ${plan.entry.id}`;
    const problem = `${restored}, and not the cluster's keys at revision ${history.revision}`;
    if (lineage !== null && (own.length > 0 || keyspace === null)) return fail('liveness', problem);
    return fail(mayAsk ? 'S33' : 'S26', problem);
  }

  /** Without a change log, an original that is idle stores nothing to compare a clone with. */
  #isHiddenClone(name: string): boolean {
    const { lineages, hiddenClone, settings } = this.#world;
    const site = lineages.get(name)?.site;
    if (site === hiddenClone) return true;
    if (site?.name !== 'clone' || settings.delayMs !== null) return false;
    return this.#otherClusters.hasOutlivedOriginal(name);
  }
}
