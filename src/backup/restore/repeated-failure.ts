import type { RestorePlan } from '../../../machines/backup/planner/types.ts';
import { E2dError, textOf } from '../../errors/e2d-error.ts';
import { BrokenChain, DamagedSegment } from '../chain/broken-chain.ts';
import { nameOfPlan } from '../snapshots/follow-plan.ts';

/** Tries to restore a revision, or the snapshot alone for null. Returns its name if that works. */
type Attempt = (revision: number | null) => Promise<string>;

/** Each replay can take as long as the restore itself. */
const mostFailedReplays = 3;

/** Notices that an automatic restore keeps failing at the same point, and finds one that works. */
export class RepeatedFailure {
  #signature = '';
  #count = 0;
  #working: string | null = null;

  /** Returns the error to report for a failed replay of this plan. */
  async explain(problem: BrokenChain, plan: RestorePlan, attempt: Attempt): Promise<E2dError> {
    const signature = `${nameOfPlan(plan)} ${problem.lastGoodRevision}`;
    if (signature !== this.#signature)
      [this.#signature, this.#count, this.#working] = [signature, 0, null];
    this.#count += 1;
    if (this.#count === 1) return problem;
    this.#working ??= await newestWorking(problem.lastGoodRevision, plan, attempt);
    return new E2dError(
      `The automatic restore has failed ${this.#count} times in the same way. ` +
        `${textOf(problem)} The newest working restore point is ${this.#working}.`,
      {
        code: problem.code,
        remedy: `To accept the loss of all later writes, run "e2d restore ${this.#working}".`,
        cause: problem,
      },
    );
  }
}

async function newestWorking(lastGood: number, { legs }: RestorePlan, attempt: Attempt) {
  let revision = lastGood;
  let failedReplays = 0;
  while (failedReplays < mostFailedReplays && revision >= (legs[0]?.first ?? 1)) {
    try {
      return await attempt(revision);
    } catch (problem) {
      if (!(problem instanceof BrokenChain)) throw problem;
      // A damaged segment shows exactly where to try next, but a failed replay only gives a guess.
      if (!(problem instanceof DamagedSegment)) failedReplays += 1;
      revision = Math.min(problem.lastGoodRevision, revision - 1);
    }
  }
  return attempt(null);
}
