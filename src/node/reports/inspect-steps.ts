import type { ErrorInfo } from '../../../machines/facts.ts';
import type { InspectedDecision, InspectedStep } from '../../../machines/inspect-report.ts';
import type { Decision } from '../../../machines/lifecycle/decision.ts';
import { toErrorInfo } from '../../../machines/runtime/params.ts';
import { ownReasonOf } from '../../../machines/runtime/reason.ts';
import { statePath } from '../../../machines/state-path.ts';
import type { DriverEntry } from '../../cluster/shared/effects.ts';
import { summaryOf } from './inspect-summary.ts';

export interface StepBounds {
  /** The most steps kept in total. */
  readonly steps: number;
  /** The most steps kept that changed nothing, so that probes do not displace important steps. */
  readonly quiet: number;
}

/** The latest steps of a node, in memory. */
export class InspectSteps {
  readonly #bounds: StepBounds;
  #steps: InspectedStep[] = [];
  #state = '';
  #decision = '';

  constructor(bounds: StepBounds) {
    this.#bounds = bounds;
  }

  note(entry: DriverEntry): void {
    const step = this.#stepOf(entry);
    if (isNoOp(step) && this.#mergeRepeat(step)) return;
    this.#steps.push(step);
    this.#evictOldest();
  }

  /** Returns the steps after `seq`, including earlier ones into which a later step was folded. */
  after(seq: number): readonly InspectedStep[] {
    return this.#steps.filter(({ lastSeq }) => lastSeq > seq);
  }

  #stepOf({ seq, atMs, event, snapshot, effects }: DriverEntry): InspectedStep {
    const { decision } = snapshot.context;
    const from = this.#state;
    const to = statePath(snapshot.value);
    const decided = JSON.stringify(decision);
    const isNew = decision !== null && decided !== this.#decision;
    const cause = causeOf({ event, snapshot, effects });
    this.#state = to;
    this.#decision = decided;
    return {
      seq,
      atMs,
      lastSeq: seq,
      lastAtMs: atMs,
      times: 1,
      event: event.type,
      summary: summaryOf(event),
      ...(cause && { cause }),
      from: from === '' ? to : from,
      to,
      effects: effects.flatMap((effect) =>
        effect.kind === 'start' ? [{ id: effect.id, reason: ownReasonOf(effect) }] : [],
      ),
      decision: isNew ? inspectedDecision(decision) : null,
    };
  }

  /**
   * Merges a no-op step into an equal earlier one, if only no-op steps lie between them. Returns
   * true if it did.
   */
  #mergeRepeat({ event, summary, lastSeq, lastAtMs }: InspectedStep): boolean {
    for (let index = this.#steps.length - 1; index >= 0; index -= 1) {
      const earlier = this.#steps[index];
      if (earlier === undefined || !isNoOp(earlier)) return false;
      if (earlier.event !== event || earlier.summary !== summary) continue;
      this.#steps[index] = { ...earlier, lastSeq, lastAtMs, times: earlier.times + 1 };
      return true;
    }
    return false;
  }

  #evictOldest(): void {
    const { steps, quiet } = this.#bounds;
    if (this.#steps.filter(isNoOp).length > quiet) {
      this.#steps.splice(this.#steps.findIndex(isNoOp), 1);
    }
    if (this.#steps.length > steps) this.#steps.shift();
  }
}

/** Tells whether a step changed no state, started no effect and brought no new decision. */
function isNoOp({ from, to, effects, decision }: InspectedStep): boolean {
  return from === to && effects.length === 0 && decision === null;
}

export function inspectedDecision({ kind, rule, reason, facts }: Decision): InspectedDecision {
  return { kind, rule, reason, facts };
}

/** Returns the error of a failed effect, or the one for which a restore proposal is withdrawn. */
function causeOf({
  event,
  snapshot,
  effects,
}: Pick<DriverEntry, 'event' | 'snapshot' | 'effects'>): ErrorInfo | null {
  if (event.type.startsWith('xstate.error.actor.')) return toErrorInfo(event['error']);
  const isWithdrawn = effects.some((one) => one.kind === 'start' && one.id === 'withdrawProposal');
  return isWithdrawn ? snapshot.context.fault : null;
}
