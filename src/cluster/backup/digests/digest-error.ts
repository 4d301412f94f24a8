import type { RestorePlan } from '../../../../machines/backup/planner/types.ts';
import { restorePointName } from '../../../../machines/backup/snapshot-id.ts';
import { quotedCommand } from '../../../../machines/suggested-command.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { nameOfPlan } from '../change-log/point-names.ts';

interface Finding {
  readonly plan: RestorePlan;
  /** A clause that says what is wrong. */
  readonly what: string;
  /** The newest revision of the plan that is not affected. Null if its snapshot is. */
  readonly lastGoodRevision: number | null;
  readonly cause?: unknown;
}

/** S35: the data of a plan differs from etcd's digest, or that digest was changed or removed. */
export class DigestError extends E2dError {
  readonly finding: Finding;

  /** `point` is the restore point to offer instead. `isUndone` if a revert undid its history. */
  constructor(finding: Finding, point = lastGoodPointOf(finding), isUndone = false) {
    const name = nameOfPlan(finding.plan);
    const offer = isUndone
      ? `The nearest point is of a history that a revert discarded. To accept the loss of all writes since that revert, use ${point} instead. `
      : `To accept the loss of all later writes, use ${point} instead. `;
    const instead =
      point === null ? 'To find an earlier point, run "e2d snapshot list --ranges". ' : offer;
    const get = quotedCommand('snapshot', 'get', name, '--skip-verification', '--output', 'FILE');
    super(`The data of ${name} failed verification: ${finding.what} (S35).`, {
      code: 'E2D_SNAPSHOT_DIGEST',
      remedy:
        `${instead}To get the data unverified, run ${get} ` +
        'with the same backup store options. Check it, and ' +
        'restore it with "e2d snapshot restore FILE".',
      restorePoints: point === null ? [] : [point],
      cause: finding.cause,
    });
    this.finding = finding;
  }
}

function lastGoodPointOf({ plan, lastGoodRevision }: Finding): string | null {
  return lastGoodRevision === null
    ? null
    : restorePointName(plan.entry.id, lastGoodRevision, plan.branch);
}
