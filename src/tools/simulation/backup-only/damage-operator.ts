import { type Dispute, openDispute } from '../../../../machines/backup/graph/open-dispute.ts';
import { settledDisputeKey } from '../../../../machines/backup/verdict-records.ts';
import { intactSnapshots } from '../checkers/change-log.ts';
import { differs } from '../damage-ledger.ts';
import { openBackup } from './stored-backup.ts';
import type { BackupWorld } from './world.ts';

/** e2d gets this long to react to a step of the operator. */
const reactionMs = 90_000;

/**
 * S28, S38: ends the disputes that e2d cannot end. This operator knows which keys are correct, as
 * after `e2d etcd check`. It replaces the wrong members, and then accepts what the cluster has.
 */
export class DamageOperator {
  readonly #world: BackupWorld;
  #actedAtMs = Number.NEGATIVE_INFINITY;

  constructor(world: BackupWorld) {
    this.#world = world;
  }

  get isBusy(): boolean {
    return this.#world.time.nowMs() - this.#actedAtMs < reactionMs;
  }

  /** Takes at most one step. */
  async act(): Promise<void> {
    const { damage, machine, original, hiddenReverts, knownRisks } = this.#world;
    // After a revert, a dispute stays open as long as a voter is missing.
    const { runningMembers, data } = original.cluster;
    const lacksVoter =
      original.replacements.length > 0 && runningMembers.length < data.hosts.length;
    if (!damage.exists && hiddenReverts.size === 0 && !lacksVoter) return;
    const { entries } = (await openBackup(this.#world)).listing;
    const dispute = openDispute(entries, machine.running?.lineage ?? '');
    if (dispute === undefined) return;
    const isRevert = lacksVoter && dispute.isRevert && dispute.hasMajority;
    if ((isRevert || hiddenReverts.has(dispute.since.id)) && !runningMembers.some(differs)) {
      knownRisks.add('rollback-like-damage');
      return this.#accept(dispute);
    }
    // Old revisions keep a damaged value after its key is written again.
    if (!damage.wasStored && original.cluster.dataDirs.every((one) => !one.damage)) return;
    const [wrong, intact] = [
      runningMembers.filter(differs),
      runningMembers.filter((one) => !differs(one)),
    ];
    // A dispute that one damaged member began ends by itself once a majority contradicts it.
    const endsByItself =
      dispute.awaitsAnswers && !dispute.hasMajority && wrong.length > 0 && intact.length >= 2;
    if (endsByItself && this.#isLaterHistory({ isDamaged: true })) return;
    if (wrong[0] !== undefined && intact.length > 0) {
      this.#note(`replaces member ${wrong[0].id}`);
      return original.cluster.replaceData(wrong[0]);
    }
    // The later history must be the one that the members have.
    if (!this.#isLaterHistory({ isDamaged: wrong.length > 0 })) return;
    damage.wasChosen ||= wrong.length > 0;
    this.#accept(dispute);
  }

  #isLaterHistory({ isDamaged }: { readonly isDamaged: boolean }): boolean {
    const { damage, machine, store } = this.#world;
    const lineage = machine.running?.lineage;
    const newest = intactSnapshots(store).find(({ record }) => record.lineage === lineage);
    return newest !== undefined && damage.isIn(newest.keyspace) === isDamaged;
  }

  #accept({ snapshotId }: Dispute): void {
    this.#note('e2d snapshot verify --accept');
    this.#world.store.put(settledDisputeKey(snapshotId), { kind: 'text', text: '{}' });
  }

  #note(step: string): void {
    this.#actedAtMs = this.#world.time.nowMs();
    this.#world.trace.note(this.#world, `operator: ${step}`);
  }
}
