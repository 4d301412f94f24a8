import type { ObjectStore } from '../../../adapters/object-stores/object-store.ts';
import { listAction } from '../../../adapters/object-stores/store-error.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import { sanitize } from '../../../base/errors/sanitize.ts';
import type { LogEvent } from '../../shared/log-events.ts';
import { formatWholeSeconds } from './snapshot-status.ts';

const slowAfterMs = 10_000;
/** Long enough for the next call to become slow too, so that the warning does not come and go. */
const rememberMs = 2 * slowAfterMs;
const logEveryMs = 600_000;

interface Wait {
  readonly place: string;
  readonly doing: string;
  /** Infinite while an upload waits for its own data. */
  sinceMs: number;
}

/** Names a slow or silent backup store early. With its retries, a call takes minutes to fail. */
export class StoreWaits {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #waits = new Set<Wait>();
  #lastAnswered: (Wait & { readonly untilMs: number }) | null = null;
  #loggedAtMs = -Infinity;

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  /** Returns the same backup store, with its calls timed. */
  watch(objects: ObjectStore): ObjectStore {
    const { place, probeCondition, probeChecksum } = objects;
    const timed = async <T>(doing: string, call: (wait: Wait) => Promise<T>) => {
      const wait = { place, doing, sinceMs: this.#clock.nowMs() };
      this.#waits.add(wait);
      try {
        const result = await call(wait);
        this.#lastAnswered = { ...wait, untilMs: this.#clock.nowMs() };
        return result;
      } finally {
        this.#waits.delete(wait);
      }
    };
    return {
      place,
      list: (prefix, bounds) => timed(listAction(prefix), () => objects.list(prefix, bounds)),
      read: (key, bounds) => timed(`read "${key}"`, () => objects.read(key, bounds)),
      create: (key, body, bounds) =>
        timed(`write "${key}"`, (wait) => objects.create(key, this.#feed(body, wait), bounds)),
      replace: (key, text, bounds) =>
        timed(`write "${key}"`, () => objects.replace(key, text, bounds)),
      remove: (key, bounds) => timed(`remove "${key}"`, () => objects.remove(key, bounds)),
      ...(probeCondition && { probeCondition: probeCondition.bind(objects) }),
      ...(probeChecksum && { probeChecksum: probeChecksum.bind(objects) }),
      close: () => objects.close(),
    };
  }

  /** Describes the longest of the current waits and the last one. Null if none is unusual. */
  warning(): string | null {
    const nowMs = this.#clock.nowMs();
    const current = [...this.#waits].map((wait) => ({ ...wait, untilMs: nowMs }));
    const [longest] = current
      .concat(this.#lastAnswered ?? [])
      .map((wait) => ({ ...wait, waitedMs: wait.untilMs - wait.sinceMs }))
      .filter(({ waitedMs, untilMs }) => waitedMs >= slowAfterMs && nowMs - untilMs < rememberMs)
      .sort((first, second) => second.waitedMs - first.waitedMs);
    if (longest === undefined) return null;
    return (
      `the backup store ${longest.place} is slow or does not answer: e2d has waited ` +
      `${formatWholeSeconds(longest.waitedMs)} to ${sanitize(longest.doing)}. Check the ` +
      'storage service, the network and any proxy'
    );
  }

  logEvents(): readonly LogEvent[] {
    const [sentence, nowMs] = [this.warning(), this.#clock.nowMs()];
    if (sentence === null || nowMs - this.#loggedAtMs < logEveryMs) return [];
    this.#loggedAtMs = nowMs;
    return [{ level: 'warn', news: 'store.slow', rule: 'S19', sentence }];
  }

  /** The wait starts again with each chunk, so neither a large body nor a slow etcd counts. */
  async *#feed(body: AsyncIterable<Uint8Array>, wait: Wait): AsyncGenerator<Uint8Array> {
    wait.sinceMs = Infinity;
    for await (const chunk of body) {
      wait.sinceMs = this.#clock.nowMs();
      yield chunk;
      wait.sinceMs = Infinity;
    }
    wait.sinceMs = this.#clock.nowMs();
  }
}
