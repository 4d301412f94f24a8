import { openDispute } from '../../../../machines/backup/graph/open-dispute.ts';
import { isBackupOnly } from '../../../../machines/backup-only/decisions.ts';
import type { NodeContext } from '../../../../machines/context.ts';
import { joinWithAnd } from '../../../../machines/phrases.ts';
import type { BackupHealthReport } from '../../../../machines/status-report.ts';
import {
  endOfHistory,
  pointArgument,
  quotedCommand,
} from '../../../../machines/suggested-command.ts';
import type { LogEvent } from '../../shared/log-events.ts';
import type { Listing } from '../listing/read-catalogue.ts';
import type { MemberVerdicts } from './verdict-store.ts';

type DisputeReport = Pick<
  BackupHealthReport,
  'damagedMembers' | 'isDamageProvisional' | 'isDisputed'
>;

/** S38: what each node reports, from its latest listing. */
export class DisputeStatus {
  readonly #verdicts: MemberVerdicts;
  #listing: Listing | undefined;
  #logged: readonly string[] = [];
  #context: NodeContext | undefined;
  #warnings: readonly string[] = [];
  #disputeWarning: string | null = null;

  constructor(verdicts: MemberVerdicts) {
    this.#verdicts = verdicts;
  }

  /** A listing may have arrived since the last step of the chart. */
  warnings(listing: Listing | undefined): readonly string[] {
    if (this.#context !== undefined) this.check(this.#context, listing);
    return this.#warnings;
  }

  logEvents(context: NodeContext, listing: Listing | undefined): readonly LogEvent[] {
    this.check(context, listing);
    const added = this.#warnings.filter((warning) => !this.#logged.includes(warning));
    this.#logged = this.#warnings;
    return added.map((sentence) => ({
      level: 'warn',
      news: 'backup.contradicted',
      rule: 'S38',
      sentence,
    }));
  }

  check(context: NodeContext, listing = this.#listing): DisputeReport {
    const { lineage, clusterId } = context.identity;
    const isNew = listing !== this.#listing || lineage !== this.#context?.identity.lineage;
    [this.#listing, this.#context] = [listing, context];
    if (isNew) {
      this.#verdicts.note(listing);
      const dispute = openDispute(listing?.entries ?? [], lineage ?? '');
      this.#disputeWarning = dispute ? disputeWarning(dispute.since.id, dispute) : null;
    }
    // No replacement is advised during a dispute: that member may have the only intact data.
    if (this.#disputeWarning !== null) {
      this.#warnings = [this.#disputeWarning];
      return { isDisputed: true };
    }
    const members = context.observation?.members ?? [];
    const report = this.#verdicts.report(clusterId, members);
    this.#warnings = damageWarnings(report, !isBackupOnly(context));
    return report;
  }
}

export function damageWarnings(
  { damagedMembers: names = [], isDamageProvisional }: DisputeReport,
  isManaged = true,
): readonly string[] {
  if (isDamageProvisional) {
    return [
      `the data of ${joinWithAnd(names)} differs from the backup (rule S38), but it is not yet ` +
        'certain which is correct. Do not replace a member. Bring back any that is down, and run ' +
        '"e2d etcd check" to see the keys',
    ];
  }
  return names.map((name) => {
    const remedy = isManaged
      ? `Run ${quotedCommand('node', 'replace', name)} to have it rejoin with the intact data`
      : 'Remove that member from etcd, and add it again with an empty data directory';
    return (
      `the data of ${name} is damaged (rule S38): it differs from the backup and from the other ` +
      `members. Reads from ${name} may return wrong data, and e2d takes no snapshots from it. ${remedy}`
    );
  });
}

export function disputeWarning(
  sinceId: string,
  { snapshotId, hasMajority }: { readonly snapshotId: string; readonly hasMajority: boolean },
): string {
  const accept = quotedCommand('snapshot', 'verify', '--accept', sinceId);
  const cause = `${hasMajority ? 'most members contradict' : "etcd's data contradicts"} the earlier backup`;
  return (
    `the backup is disputed (rule S38): ${cause}. e2d cannot tell which data is correct. ` +
    'Both histories are kept, and a restore asks which to use. ' +
    'Run "e2d etcd check" to see the keys that differ, and ' +
    `the steps that end the dispute. If all members have the correct data, run ${accept}. The ` +
    `earlier history is ${pointArgument(endOfHistory(snapshotId))}, which lacks later writes`
  );
}
