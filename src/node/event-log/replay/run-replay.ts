import { actorEndOf } from '../../../../machines/runtime/actor-end.ts';
import type { NodeSnapshot } from '../../../../machines/runtime/snapshot.ts';
import { firstEvent, firstStep, nextStep, type Step } from '../../../../machines/runtime/step.ts';
import { statePath } from '../../../../machines/state-path.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import type { Entry, Header } from '../entry.ts';
import { allowancesFor, type ChangedField } from './allowances.ts';
import { compareEffects } from './compare-effects.ts';
import type { Divergence, EffectDifference } from './divergence.ts';
import { type IntendedChange, intendedChanges } from './intended-changes.ts';
import { type ReplayedStep, restoreCheckpoint } from './run-fold.ts';
import { isSettings } from './settings-shape.ts';

/** An intended change that explains a difference from the log. */
export interface AppliedChange extends Pick<IntendedChange, 'id' | 'reason'> {
  /** The entry at which it applied. */
  readonly seq: number;
}

/**
 * Feeds the recorded inputs of one run to the current charts, and compares the effects that they
 * request with the log. It stops at the first divergence.
 */
export class RunReplay {
  readonly #applied: AppliedChange[] = [];
  #header: Header | null = null;
  #allowed = allowancesFor(0);
  #snapshot: NodeSnapshot | null = null;
  /** The effects that are unfinished according to the log. */
  #running = new Set<string>();
  /** The number of the last entry, or 0 before the first. */
  #seq = 0;
  #matchCount = 0;
  #isComparable = true;
  #notCompared: string | null = null;
  #divergence: Divergence | null = null;

  /** The number of entries that were compared without a divergence. */
  get same(): number {
    return this.#matchCount;
  }

  get divergence(): Divergence | null {
    return this.#divergence;
  }

  /** Why some or all entries could not be compared, or null. */
  get notCompared(): string | null {
    return this.#notCompared;
  }

  get intendedChanges(): readonly AppliedChange[] {
    return this.#applied;
  }

  /**
   * Replays the next entry. Without `compare`, a difference is not reported.
   * @returns null if the replay has diverged, or if the entry cannot be compared.
   */
  take(
    header: Header,
    entry: Entry,
    { compare }: { readonly compare: boolean },
  ): ReplayedStep | null {
    if (this.#divergence !== null) return null;
    if (header !== this.#header) this.#beginSegment(header);
    if (entry.seq !== this.#seq + 1) return this.#fail(entry, orderProblem(entry.seq, this.#seq));
    this.#seq = entry.seq;
    const replayed = this.#isComparable ? this.#replay(header, entry, compare) : null;
    if (!compare) return replayed;
    if (entry.tampered !== undefined) {
      return this.#fail(entry, `the log was changed after it was recorded: ${entry.tampered}`);
    }
    if (replayed !== null) this.#matchCount += 1;
    return replayed;
  }

  /**
   * The checkpoint is needed only if the replay did not lead up to this segment. It is not compared
   * with the replay, because contexts differ between releases. The hash chain shows an edit to it.
   */
  #beginSegment(header: Header): void {
    this.#header = header;
    this.#allowed = allowancesFor(header.decisionRevision ?? 0);
    const { checkpoint } = header;
    const continues = this.#snapshot !== null && this.#seq === checkpoint?.seq;
    this.#seq = checkpoint?.seq ?? this.#seq;
    if (isTooOld(header)) {
      this.#skip('the log is too old to compare with this version of e2d');
      return;
    }
    if (checkpoint === null || continues) return;
    try {
      this.#snapshot = restoreCheckpoint(checkpoint);
      this.#running = new Set(checkpoint.children);
      this.#isComparable = true;
    } catch (error) {
      this.#skip(
        `segment ${header.segment} starts from a checkpoint that this version of e2d cannot load (${textOf(error)})`,
      );
    }
  }

  #skip(reason: string): void {
    this.#snapshot = null;
    this.#isComparable = false;
    this.#notCompared ??= reason;
  }

  #replay(header: Header, entry: Entry, compare: boolean): ReplayedStep | null {
    const finished = actorEndOf(entry.event.type)?.id;
    if (finished !== undefined) this.#running.delete(finished);
    try {
      const step = { ...this.#step(header, entry), entry, before: this.#snapshot };
      const difference = this.#difference(step);
      const replayed = difference === null ? step : this.#undoIntendedChange(header, step);
      if (replayed === null && compare) {
        this.#divergence = divergenceAt(step, difference);
        return null;
      }
      for (const { kind, id } of entry.effects) {
        if (kind === 'start') this.#running.add(id);
        if (kind === 'stop') this.#running.delete(id);
      }
      this.#snapshot = (replayed ?? step).snapshot;
      return replayed ?? step;
    } catch (error) {
      return this.#fail(entry, `the charts cannot process the event (${textOf(error)})`);
    }
  }

  #step({ settings }: Header, { event }: Entry): Step {
    if (this.#snapshot !== null) return nextStep(this.#snapshot, event);
    if (event.type !== firstEvent.type) throw new Error(`the run begins with ${event.type}`);
    if (!isSettings(settings)) throw new Error('the header lacks required settings');
    return firstStep(settings);
  }

  #difference(
    { entry, effects, snapshot }: ReplayedStep,
    newFields: readonly ChangedField[] = [],
  ): EffectDifference | null {
    // When the node has ended, the driver cancels everything, whether the step lists it or not.
    const running = snapshot.status === 'active' ? this.#running : new Set<string>();
    const fields = [...this.#allowed.fields, ...newFields];
    return compareEffects(entry.effects, effects, running, { ...this.#allowed, fields });
  }

  /** Returns the step without the intended change that explains its difference, if one does. */
  #undoIntendedChange({ decisionRevision = 0 }: Header, step: ReplayedStep): ReplayedStep | null {
    for (const { id, revision, reason, newFields, undo } of intendedChanges) {
      const undone = revision > decisionRevision ? undo(step) : null;
      if (undone === null || this.#difference({ ...step, ...undone }, newFields) !== null) continue;
      this.#applied.push({ id, reason, seq: step.entry.seq });
      return { ...step, ...undone };
    }
    return null;
  }

  /** Keeps an earlier finding about the same entry, because a differing effect is more useful. */
  #fail({ seq, atMs, state: expectedState }: Entry, problem: string): null {
    const unknown = { actualState: null, differs: [], effect: null };
    this.#divergence = { seq, atMs, expectedState, ...unknown, ...this.#divergence, problem };
    return null;
  }
}

/** Releases that did not record their commit decided on inputs that no longer exist. */
function isTooOld({ version, commit }: Header): boolean {
  return version === 1 && commit === undefined;
}

function divergenceAt(
  { entry, snapshot }: ReplayedStep,
  effect: EffectDifference | null,
): Divergence {
  const { seq, atMs, state: expectedState } = entry;
  const actualState = statePath(snapshot.value);
  const differs: Divergence['differs'] =
    actualState === expectedState ? ['effects'] : ['state', 'effects'];
  return { seq, atMs, expectedState, actualState, differs, effect, problem: null };
}

function orderProblem(seq: number, last: number): string {
  if (last === 0) return `the log begins with entry ${seq}, and the entries before it are missing`;
  if (seq <= last) return `it follows entry ${last}, out of order`;
  const missing =
    seq === last + 2 ? `entry ${seq - 1} is` : `entries ${last + 1} to ${seq - 1} are`;
  return `it follows entry ${last}: ${missing} missing`;
}
