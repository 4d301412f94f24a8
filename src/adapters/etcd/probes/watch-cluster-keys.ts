import {
  concat,
  exhaustMap,
  ignoreElements,
  Observable,
  type SchedulerLike,
  throttleTime,
  timer,
} from 'rxjs';
import type { EtcdEndpoint } from '../client/endpoint.ts';
import type { WatchedEvent } from '../client/watch-messages.ts';
import { clusterRecordKey, handOverKey, lockKey, pauseKey } from '../e2d-keys/keys.ts';

/** A watch that etcd refuses, for example for lack of permission, must cost an idle node little. */
const retryMs = 30_000;
/** A client that keeps writing these keys must not make the node probe without a break. */
const minGapMs = 50;

/**
 * Emits when a probe would probably show something new: a request, a pause, a new leader, or the
 * end of any work under the membership lock. It is only a hint, so failures are ignored. Decisions
 * rest on the probes, which also run on their own schedule.
 *
 * The watch opens when `serves$` emits, because a starting etcd and a learner refuse it.
 */
export function watchClusterKeys$(
  endpoint: EtcdEndpoint,
  { serves$, scheduler }: { serves$: Observable<unknown>; scheduler: SchedulerLike },
): Observable<void> {
  return serves$.pipe(
    exhaustMap(() => concat(changes$(endpoint), timer(retryMs, scheduler).pipe(ignoreElements()))),
    throttleTime(minGapMs, scheduler, { leading: true, trailing: true }),
  );
}

function changes$(endpoint: EtcdEndpoint): Observable<void> {
  return new Observable((subscriber) => {
    const abort = new AbortController();
    const follow = async () => {
      const responses = await endpoint.watch({ from: 0, prefix: '/_e2d/', signal: abort.signal });
      for await (const { events } of responses) {
        // The first answer has no events. A change just before it would otherwise be missed.
        if (events.length === 0 || events.some(isRelevant)) subscriber.next();
      }
    };
    const complete = () => subscriber.complete();
    follow().then(complete, complete);
    return () => abort.abort();
  });
}

function isRelevant({ event }: WatchedEvent): boolean {
  const key = Buffer.from(event.key).toString();
  if (key === lockKey) return event.kind === 'delete';
  return [clusterRecordKey, pauseKey, handOverKey].includes(key);
}
