import type { RestorePlan } from '../../../machines/backup/planner/types.ts';
import { namedPoint, quotedCommand } from '../../../machines/suggested-command.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import type { RevealedDamage } from '../backup/change-log/follow-plan.ts';
import { nameOfPlan } from '../backup/change-log/point-names.ts';
import {
  BrokenChangeLogError,
  DamagedSegmentError,
} from '../backup/change-log/segments/change-log-errors.ts';

/** Tries to restore a revision, or the snapshot alone for null. Returns its name if that works. */
type Attempt = (revision: number | null) => Promise<string>;

/** Each replay can take as long as the restore itself. */
const maxFailedReplays = 3;

/** Notices that an automatic restore keeps failing at the same point, and finds one that works. */
export class RepeatedFailure {
  /** The damage found since the last success. It changes only advice, so a repair takes effect. */
  readonly revealed: RevealedDamage = { unusable: new Map(), brokenSegments: new Set() };
  #signature = '';
  #count = 0;
  #workingPoint: string | null = null;

  forgetDamage(): void {
    this.revealed.unusable.clear();
    this.revealed.brokenSegments.clear();
  }

  /** Returns the error to report for a failed replay of this plan. */
  async explain(
    error: BrokenChangeLogError,
    plan: RestorePlan,
    attempt: Attempt,
  ): Promise<E2dError> {
    const signature = `${nameOfPlan(plan)} ${error.lastGoodRevision}`;
    if (signature !== this.#signature)
      [this.#signature, this.#count, this.#workingPoint] = [signature, 0, null];
    this.#count += 1;
    if (this.#count === 1) return error;
    this.#workingPoint ??= await findNewestWorkingPoint(error.lastGoodRevision, plan, attempt);
    return new E2dError(
      `The automatic restore has failed ${this.#count} times in the same way. ` +
        `${textOf(error)} The newest working restore point is ${this.#workingPoint}.`,
      {
        code: error.code,
        remedy:
          'To accept the loss of all later writes, run ' +
          `${quotedCommand('restore', namedPoint(this.#workingPoint))}.`,
        restorePoints: [this.#workingPoint],
        cause: error,
      },
    );
  }
}

async function findNewestWorkingPoint(
  lastGoodRevision: number,
  { ranges }: RestorePlan,
  attempt: Attempt,
) {
  let revision = lastGoodRevision;
  let failedReplays = 0;
  while (failedReplays < maxFailedReplays && revision >= (ranges[0]?.first ?? 1)) {
    try {
      return await attempt(revision);
    } catch (error) {
      if (!(error instanceof BrokenChangeLogError)) throw error;
      // A damaged segment shows exactly where to try next, but a failed replay only gives a guess.
      if (!(error instanceof DamagedSegmentError)) failedReplays += 1;
      revision = Math.min(error.lastGoodRevision, revision - 1);
    }
  }
  return attempt(null);
}
