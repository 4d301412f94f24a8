import type { NodeSettings } from '../../../../machines/node/settings.ts';
import type { NodeSnapshot } from '../../../../machines/runtime/snapshot.ts';
import { firstStep, nextStep, type Step } from '../../../../machines/runtime/step.ts';
import { timerNameOf } from '../../../../machines/runtime/timers.ts';
import type { Entry, Header } from '../entry.ts';
import { isSameOutcome, type Outcome, outcomeOf } from './outcome.ts';
import { RemovalCap } from './removal-cap.ts';
import { type ReplayedStep, restoreCheckpoint } from './run-fold.ts';
import { isSettings } from './settings-shape.ts';

/** The first point at which a node would have acted differently. */
export interface OutcomeDifference {
  /** The number of the entry at which the difference shows. */
  readonly seq: number;
  readonly atMs: number;
  readonly event: Entry['event'];
  /** A clause about the timer or removal that would have differed, or null if there is none. */
  readonly because: string | null;
  readonly recorded: Outcome;
  /** The outcome with the changed settings. */
  readonly instead: Outcome;
}

/** A timer whose duration differs from the recorded timer with the same id. */
interface ChangedTimer {
  readonly dueMs: number;
  readonly event: Entry['event'];
  readonly hasFired: boolean;
}

/**
 * Replays a run's inputs with different settings, alongside the normal replay, until the outcomes
 * first differ. All nodes share the cluster size, so a new size replaces the old one in every
 * input. Timers with a changed duration fire according to the log's timestamps.
 */
export class WhatIf {
  readonly #change: (settings: NodeSettings) => NodeSettings;
  readonly #timers = new Map<string, ChangedTimer>();
  readonly #cap = new RemovalCap();
  #header: Header | null = null;
  /** The number of the last entry processed. */
  #seq = 0;
  #settings: NodeSettings | null = null;
  #newSettings: NodeSettings | null = null;
  #snapshot: NodeSnapshot | null = null;

  constructor(change: (settings: NodeSettings) => NodeSettings) {
    this.#change = change;
  }

  /** Processes the next replayed entry. Returns the difference that the settings make, or null. */
  take(header: Header, replayed: ReplayedStep): OutcomeDifference | null {
    if (header !== this.#header) this.#begin(header);
    this.#seq = replayed.entry.seq;
    return this.#fireTimers(replayed) ?? this.#compareStep(replayed);
  }

  #begin(header: Header): void {
    const { settings, checkpoint } = header;
    const continues = checkpoint !== null && checkpoint.seq === this.#seq;
    this.#header = header;
    if (continues || !isSettings(settings)) return;
    this.#settings = settings;
    this.#newSettings = this.#change(settings);
    this.#timers.clear();
    if (checkpoint === null) return;
    const context = { ...this.#resize(checkpoint.context), settings: this.#newSettings };
    this.#snapshot = restoreCheckpoint({ ...this.#resize(checkpoint), context });
  }

  #fireTimers({ entry, before }: ReplayedStep): OutcomeDifference | null {
    for (const [id, timer] of this.#timers) {
      const isDue = !timer.hasFired && timer.dueMs <= entry.atMs;
      if (!isDue || this.#snapshot === null || before === null) continue;
      this.#timers.set(id, { ...timer, hasFired: true });
      const step = nextStep(this.#snapshot, timer.event);
      const recorded = outcomeOf({ snapshot: before, effects: [] });
      const instead = outcomeOf(step);
      if (!isSameOutcome(recorded, instead)) {
        const because = `the timer ${id} would already have fired`;
        const { seq } = entry;
        return { seq, atMs: timer.dueMs, event: timer.event, because, recorded, instead };
      }
      this.#snapshot = step.snapshot;
    }
    return null;
  }

  #compareStep(replayed: ReplayedStep): OutcomeDifference | null {
    const { entry } = replayed;
    const recorded = outcomeOf(replayed);
    const differing = (instead: Outcome, because: string | null): OutcomeDifference | null => {
      const { seq, atMs, event } = entry;
      return isSameOutcome(recorded, instead)
        ? null
        : { seq, atMs, event, because, recorded, instead };
    };
    const before = this.#snapshot;
    const timer = timerNameOf(entry.event.type);
    if (before !== null && timer !== null && this.#timers.has(timer)) {
      // This timer has a changed duration, so `#fireTimers` fires it instead.
      const unchanged = outcomeOf({ snapshot: before, effects: [] });
      return differing(unchanged, `the timer ${timer} would have fired at a different time`);
    }
    const recordedCap = this.#settings?.policy.maxRemovalsPerHour ?? 0;
    const other = before === null ? null : this.#cap.judge(entry, before, recordedCap);
    const event = this.#resize(
      other === null ? entry.event : { ...entry.event, output: other.outcome },
    );
    const step = this.#step(event);
    if (step === null) return null;
    this.#trackTimers(replayed, step);
    this.#snapshot = step.snapshot;
    return differing(outcomeOf(step), other?.because ?? null);
  }

  #step(event: Entry['event']): Step | null {
    if (this.#snapshot !== null) return nextStep(this.#snapshot, event);
    return this.#newSettings === null ? null : firstStep(this.#newSettings);
  }

  #resize<T>(value: T): T {
    const from = this.#settings?.requiredSize;
    const to = this.#newSettings?.requiredSize;
    return from === undefined || to === undefined || from === to
      ? value
      : (resized(value, { from, to }) as T);
  }

  #trackTimers({ entry, effects }: ReplayedStep, step: Step): void {
    for (const effect of step.effects) {
      if (effect.kind === 'cancel') this.#timers.delete(effect.id);
      if (effect.kind !== 'schedule') continue;
      const { id, delayMs, event } = effect;
      const isUnchanged = effects.some(
        (one) => one.kind === 'schedule' && one.id === id && one.delayMs === delayMs,
      );
      if (isUnchanged) this.#timers.delete(id);
      else this.#timers.set(id, { dueMs: entry.atMs + delayMs, event, hasFired: false });
    }
  }
}

function resized(value: unknown, sizes: { readonly from: number; readonly to: number }): unknown {
  if (Array.isArray(value)) return value.map((item) => resized(item, sizes));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [
      key,
      key === 'requiredSize' && inner === sizes.from ? sizes.to : resized(inner, sizes),
    ]),
  );
}
