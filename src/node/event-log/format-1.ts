import { actorEndOf } from '../../../machines/runtime/actor-end.ts';
import { delayNameOf, timerEvent } from '../../../machines/runtime/timers.ts';
import type { Entry, Header } from './entry.ts';
import { activeStates } from './replay/state-paths.ts';

/** Format 1 distinguished these timers from others of the same name only by their state. */
const renamedTimers: Readonly<Record<string, string>> = {
  'xstate.after.refusalRetry.node.active.running.tlsMigration.relisted': 'relistRetry',
  'xstate.after.refusalRetry.node.active.running.tlsMigration.pausing': 'relistRetry',
  'xstate.after.hearsay.node.active.running.space.shutOut': 'defragHearsay',
};

/** In every release that wrote format 1, these effects ran only in one state. */
const effectStates = new Map([
  ['prepare', 'node.preparing'],
  ['observePeers', 'node.active'],
  ['surveyCluster', 'node.active.deciding'],
  ['observeEtcd', 'node.active.running.etcd.up'],
  ['leaveGossip', 'node.stopping'],
]);

/**
 * Translates the entries of one format 1 segment, whose timers are named by state paths. Format 1
 * has no hash chain, so edits are detected only where the log contradicts itself.
 */
export class Format1Translator {
  /** The state that owns each running timer or effect, by id. */
  readonly #owners = new Map<string, string>();
  /** All effects and timers so far. It is null if the segment starts in the middle of a run. */
  readonly #requested: Set<string> | null;
  #state = '';
  #atMs = 0;

  constructor({ checkpoint }: Header) {
    this.#requested = checkpoint === null ? new Set() : null;
  }

  translate(entry: Entry): Entry {
    const tampered = this.#contradiction(entry);
    const effects = entry.effects.map((effect) => {
      const id = timerName(effect.id);
      if (id === null) return effect;
      return effect.kind === 'schedule'
        ? { ...effect, id, event: timerEvent(id) }
        : { ...effect, id };
    });
    const timer = timerName(entry.event.type);
    const event = timer === null ? entry.event : timerEvent(timer);
    return { ...entry, event, effects, ...(tampered !== null && { tampered }) };
  }

  #contradiction({ atMs, event, state, effects }: Entry): string | null {
    const completedId = timerName(event.type) === null ? actorEndOf(event.type)?.id : event.type;
    const isUnrequested = completedId !== undefined && this.#requested?.has(completedId) === false;
    const isEarlier = atMs < this.#atMs;
    const hasChanged = state !== this.#state || effects.length > 0;
    this.#state = state;
    this.#atMs = atMs;
    if (completedId !== undefined) this.#owners.delete(completedId);
    for (const effect of effects) this.#track(effect);
    if (isUnrequested) return `no earlier entry requested ${completedId}`;
    if (isEarlier) return 'its time is before that of the previous entry';
    if (!hasChanged) return null;
    const active = activeStates('node', state);
    const inactive = [...this.#owners.values()].find((owner) => !active.has(owner));
    return inactive === undefined
      ? null
      : `a timer or effect of ${inactive} runs, but that state is not active`;
  }

  #track({ kind, id }: Entry['effects'][number]): void {
    const isRequest = kind === 'start' || kind === 'schedule';
    if (isRequest) this.#requested?.add(id);
    else this.#owners.delete(id);
    const owner = /^xstate\.after\.[^.]+\.(.+)$/.exec(id)?.[1] ?? effectStates.get(id);
    if (isRequest && owner !== undefined) this.#owners.set(id, owner);
  }
}

function timerName(id: string): string | null {
  const name = delayNameOf(id);
  return name === null ? null : (renamedTimers[id] ?? name);
}
