import type { PinnedEndpoint } from '../../../../adapters/etcd/client/pinned-endpoint.ts';
import { textOf } from '../../../../base/errors/e2d-error.ts';
import { addsData, DamageRules } from '../../checkers/damage-rules.ts';
import { hasOpenDispute, hasVerdict } from '../../checkers/hidden-damage.ts';
import type { StoreChange } from '../../store/simulated-store.ts';
import type { BackupMachine } from '../backup-machine.ts';
import { openBackup, requesterOf, restore } from '../stored-backup.ts';
import { type BackupWorld, observeEveryMs } from '../world.ts';
import type { BackupChecker, Report } from './backup-checker.ts';

/** S38 for `e2d backup`: `DamageRules`, where each check counts as a restore of `latest`. */
export class DamagedMembersChecker implements BackupChecker {
  readonly #world: BackupWorld;
  readonly #report: Report;
  readonly #rules: DamageRules;
  /** The connection that last added to the backup, and the last one before the damage. */
  #source: PinnedEndpoint | undefined;
  #intactSource: PinnedEndpoint | undefined;

  constructor(world: BackupWorld, report: Report) {
    const { store, damage, original, time, machine } = world;
    this.#world = world;
    this.#report = report;
    this.#rules = new DamageRules({
      store,
      damage,
      report,
      nowMs: () => time.nowMs(),
      runningMembers: () => original.cluster.runningMembers,
      reachableVoters: () => reachableVoters(world),
      isCalm: () => world.activeFaults.length === 0 && Boolean(machine.running?.connection),
      isNamed: (member) => hasOpenDispute(store) || hasVerdict(store, member),
      hasRestarted: () => this.#source !== this.#intactSource,
      wasReverted: () => original.replacements.length > 0 || world.isShared,
      accept: (risk) => void world.knownRisks.add(risk),
    });
    this.#keepChecking();
  }

  get isUnnamed(): boolean {
    return this.#rules.isUnnamed;
  }

  onStoreChange(change: StoreChange, writer: BackupMachine): void {
    const { damage, store, original, time } = this.#world;
    damage.observe(original.cluster.dataDirs, time.nowMs());
    if (addsData(change, store)) this.#source = writer.running?.connection;
    if (!damage.exists) this.#intactSource = this.#source;
    this.#rules.onStoreChange(change);
  }

  async check(): Promise<void> {
    const { damage, store } = this.#world;
    if (!damage.exists || store.entries.length === 0) return;
    const backup = await openBackup(this.#world);
    const plan = await backup.plan({ kind: 'latest' }, requesterOf(null));
    if (plan.kind === 'refusal') return;
    const keyspace = await restore(plan, backup, this.#world).catch((error: unknown) => {
      this.#report('S38', `latest cannot be restored: ${textOf(error)}`);
      return null;
    });
    if (keyspace !== null && damage.isIn(keyspace))
      this.#rules.onRestored(`latest restores damage from ${plan.entry.id}`);
  }

  async finish(): Promise<void> {
    this.#rules.finish();
  }

  #keepChecking(): void {
    this.#rules.check();
    this.#world.time.setTimeout(() => this.#keepChecking(), observeEveryMs);
  }
}

function reachableVoters({ original: { cluster, links }, machine }: BackupWorld) {
  const { runningMembers, data } = cluster;
  const leader = runningMembers.find(({ isLeader }) => isLeader);
  const quorum = runningMembers.filter(
    ({ leaderId, host }) => leaderId === leader?.id && links.reaches(host, leader.host),
  );
  if (quorum.length <= data.hosts.length / 2) return [];
  return quorum.filter(({ host }) => links.reaches(host, machine.address));
}
