import type { PinnedEndpoint } from '../../../../adapters/etcd/client/pinned-endpoint.ts';
import { textOf } from '../../../../base/errors/e2d-error.ts';
import { accusedMember } from '../../checkers/damaged-members.ts';
import { addsData, riskOfHiddenDamage, storesDamage } from '../../checkers/hidden-damage.ts';
import { hasDamage } from '../../etcd/damage.ts';
import type { KnownRisk } from '../../known-risks.ts';
import type { StoreChange } from '../../store/simulated-store.ts';
import type { BackupMachine } from '../backup-machine.ts';
import { openBackup, requesterOf, restore } from '../stored-backup.ts';
import type { BackupWorld } from '../world.ts';
import type { BackupChecker, Report } from './backup-checker.ts';

/** S38: `latest` never has one member's damaged value, and no other is reported as damaged. */
export class DamagedMembersChecker implements BackupChecker {
  readonly #world: BackupWorld;
  readonly #report: Report;
  #risk: KnownRisk | null = null;
  /** The connection that last added to the backup before the damage. */
  #lastSource: PinnedEndpoint | undefined;

  constructor(world: BackupWorld, report: Report) {
    this.#world = world;
    this.#report = report;
  }

  onStoreChange(change: StoreChange, writer: BackupMachine): void {
    const { damage, store, original } = this.#world;
    const accused = accusedMember(change);
    if (accused !== undefined && accused !== damage?.member.id)
      this.#report('S38', `member ${accused} is reported as damaged, but it is intact`);
    const source = writer.running?.connection;
    if (damage === null && addsData(change, store)) this.#lastSource = source;
    if (damage === null || !storesDamage(change, store)) return;
    const { runningMembers } = damage.cluster;
    const member = runningMembers.find(({ id }) => id === damage.member.id) ?? damage.member;
    this.#risk ??= riskOfHiddenDamage(member, store, {
      hasRestarted: source !== this.#lastSource,
      canAskAnother: runningMembers.some(
        ({ id, host }) => id !== member.id && original.links.reaches(host, writer.address),
      ),
    });
  }

  async check(): Promise<void> {
    const { damage, store, knownRisks } = this.#world;
    if (damage === null || damage.isAccepted || store.entries.length === 0) return;
    const backup = await openBackup(this.#world);
    const plan = await backup.plan({ kind: 'latest' }, requesterOf(null));
    if (plan.kind === 'refusal') return;
    const keyspace = await restore(plan, backup, this.#world).catch((error: unknown) => {
      this.#report('S38', `latest cannot be restored: ${textOf(error)}`);
      return null;
    });
    if (keyspace === null || !hasDamage(keyspace)) return;
    if (this.#risk) knownRisks.add(this.#risk);
    else this.#report('S38', `latest restores a damaged value from ${plan.entry.id}`);
  }
}
