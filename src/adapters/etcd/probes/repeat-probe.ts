import { setMaxListeners } from 'node:events';
import {
  defer,
  distinctUntilChanged,
  exhaustMap,
  finalize,
  merge,
  NEVER,
  Observable,
  type OperatorFunction,
  type SchedulerLike,
  Subject,
  switchMap,
  throttle,
  timer,
} from 'rxjs';

export interface ProbeSchedule {
  /** The time between the starts of two probes. A change triggers an immediate probe. */
  readonly everyMs$: Observable<number>;
  /**
   * Triggers an immediate probe. One that is already running may be stale, so another follows it.
   */
  readonly now$?: Observable<unknown>;
  readonly scheduler: SchedulerLike;
}

/**
 * Probes immediately, then at intervals and on demand, one probe at a time. Unsubscribing cancels
 * the running probe. A probe must not complete synchronously, or no further probe starts.
 */
export function repeatProbe$<T>(
  { everyMs$, now$ = NEVER, scheduler }: ProbeSchedule,
  probe: () => Observable<T>,
): Observable<T> {
  const ticks$ = everyMs$.pipe(
    distinctUntilChanged(),
    switchMap((everyMs) => timer(0, everyMs, scheduler)),
  );
  return merge(ticks$, now$).pipe(exhaustMapThenLatest(probe));
}

/**
 * Like `exhaustMap`, but if values arrive during the work, it runs once more with the latest one.
 * The work must not complete synchronously.
 */
export function exhaustMapThenLatest<V, T>(
  project: (value: V) => Observable<T>,
): OperatorFunction<V, T> {
  return (source$) =>
    defer(() => {
      const idle$ = new Subject<void>();
      const work = (value: V) => project(value).pipe(finalize(() => idle$.next()));
      return source$.pipe(
        throttle(() => idle$, { leading: true, trailing: true }),
        exhaustMap(work),
      );
    });
}

/** Wraps a probe as an observable that aborts its signal on unsubscribe. */
export function abortable$<T>(probe: (signal: AbortSignal) => Promise<T>): Observable<T> {
  return new Observable((subscriber) => {
    const abort = new AbortController();
    // All members are queried in parallel and each call adds a listener, which is not a leak.
    setMaxListeners(0, abort.signal);
    let isDone = false;
    probe(abort.signal).then(
      (value) => {
        isDone = true;
        subscriber.next(value);
        subscriber.complete();
      },
      (error) => subscriber.error(error),
    );
    return () => {
      if (!isDone) abort.abort();
    };
  });
}
