import {
  catchError,
  concatMap,
  defer,
  filter,
  map,
  Observable,
  retry,
  share,
  tap,
  throwError,
  timer,
} from 'rxjs';
import type { AnyRow } from './columns.ts';
import type { Engine } from './engine.ts';
import { E2dbError } from './errors.ts';
import type { Event } from './etcd.ts';
import { maxKeyByte } from './keys.ts';
import { isTransient } from './retry.ts';
import type { RowStore } from './row-store.ts';

/**
 * A change to the rows that match a query. `reset` comes first, and again whenever etcd has
 * compacted changes that were missed during a disconnect. On `reset`, discard all earlier rows.
 */
export type Change<Row> =
  | { readonly type: 'reset'; readonly rows: readonly Row[]; readonly revision: number }
  | {
      /** Relative to the query. A row that no longer matches is `removed`, with its old values. */
      readonly type: 'added' | 'changed' | 'removed';
      readonly row: Row;
      readonly revision: number;
    };

/** What is watched, and how to reload it. */
export interface WatchTarget {
  readonly engine: Engine;
  readonly rows: RowStore;
  /** Tells whether a row matches the query's filter. */
  readonly passes: (row: AnyRow) => boolean;
  readonly snapshot: () => Promise<Change<AnyRow> & { readonly type: 'reset' }>;
  /** Checks whether the table had the same key prefix at a revision. */
  readonly wasThere: (revision: number) => Promise<boolean>;
}

type Changes = readonly Change<AnyRow>[];
type ToChanges = (transitions: readonly RowTransition[]) => Changes;

/** A row before and after a change. Undefined means that the row did not exist. */
interface RowTransition {
  readonly revision: number;
  readonly before: AnyRow | undefined;
  readonly now: AnyRow | undefined;
}

/**
 * Emits changes in batches of one or more revisions. A transaction is never split. `since` is the
 * first revision to emit, because the caller may have missed some of its changes.
 */
export function watchChanges(target: WatchTarget, since: number | undefined): Observable<Changes> {
  const { engine, rows, passes: isMatch } = target;
  const toChanges: ToChanges = (transitions) =>
    transitions.flatMap((transition) => changeOf(transition, isMatch));
  const resumeFrom = (from: number) =>
    defer(() => target.wasThere(from)).pipe(
      retryTransient(),
      concatMap((wasThere) =>
        wasThere
          ? watchTable(engine, rows, from).pipe(map(toChanges))
          : snapshotThenWatch(target, toChanges),
      ),
    );
  const changes = since === undefined ? snapshotThenWatch(target, toChanges) : resumeFrom(since);
  return changes.pipe(
    filter((batch) => batch.length > 0),
    catchError((error) => {
      const isCompacted = error instanceof E2dbError && error.code === 'compacted';
      return isCompacted ? watchChanges(target, undefined) : throwError(() => error);
    }),
  );
}

function changeOf(
  { revision, before, now }: RowTransition,
  isMatch: WatchTarget['passes'],
): Changes {
  const matchedBefore = before !== undefined && isMatch(before);
  if (now !== undefined && isMatch(now)) {
    return [{ type: matchedBefore ? 'changed' : 'added', row: now, revision }];
  }
  return matchedBefore ? [{ type: 'removed', row: before, revision }] : [];
}

/** One watch on a table, shared by all current subscribers. */
class SharedWatch {
  readonly #transitions: Observable<readonly RowTransition[]>;
  /** The revision after which the watch starts, when the first subscriber arrives. */
  #since = 0;

  constructor({ engine, rows }: WatchTarget) {
    this.#transitions = defer(() => watchTable(engine, rows, this.#since + 1)).pipe(share());
  }

  /** `since` must be a revision that etcd has reached. */
  from(since: number): Observable<readonly RowTransition[]> {
    this.#since = since;
    return this.#transitions;
  }
}

const sharedWatches = new WeakMap<RowStore, SharedWatch>();

function getSharedWatch(target: WatchTarget): SharedWatch {
  const feed = sharedWatches.get(target.rows) ?? new SharedWatch(target);
  sharedWatches.set(target.rows, feed);
  return feed;
}

/** Emits the current rows, and then every later change. */
function snapshotThenWatch(target: WatchTarget, toChanges: ToChanges): Observable<Changes> {
  return defer(() => target.engine.recentRevision()).pipe(
    retryTransient(),
    concatMap((recentRevision) => {
      const buffered: (readonly RowTransition[])[] = [];
      let since: number | undefined;
      const laterThan = (transitions: readonly RowTransition[], last: number) =>
        transitions.filter(({ revision }) => revision > last);
      return new Observable<Changes>((subscriber) => {
        const emit = (transitions: readonly RowTransition[]) =>
          subscriber.next(toChanges(transitions));
        // Subscribe to the feed first, so that no change is lost between it and the snapshot.
        const feed = getSharedWatch(target)
          .from(recentRevision)
          .subscribe({
            next: (transitions) =>
              since === undefined
                ? buffered.push(transitions)
                : emit(laterThan(transitions, since)),
            error: (error) => subscriber.error(error),
            complete: () => subscriber.complete(),
          });
        const reset = defer(target.snapshot).pipe(retryTransient());
        return feed.add(
          reset.subscribe({
            next(change) {
              since = change.revision;
              subscriber.next([change]);
              for (const transitions of buffered.splice(0)) emit(laterThan(transitions, since));
            },
            error: (error) => subscriber.error(error),
          }),
        );
      });
    }),
  );
}

/** Watches a table, and resumes from the last revision after a reconnect. */
function watchTable(
  engine: Engine,
  rows: RowStore,
  first: number,
): Observable<readonly RowTransition[]> {
  const range = { key: rows.rows, to: rows.rows + maxKeyByte + maxKeyByte };
  let next = first;
  return defer(() => engine.store.watch(range, next)).pipe(
    tap((events) => {
      next = (events.at(-1)?.now.modRevision ?? next - 1) + 1;
    }),
    retryTransient(),
    map((events) => events.map((event) => toRowTransition(rows, event))),
  );
}

function toRowTransition(rows: RowStore, { deleted, created, now, before }: Event): RowTransition {
  if (now.key === rows.rows + maxKeyByte) {
    throw new E2dbError(
      'schema',
      `The table ${rows.name} was dropped or migrated to another version.`,
    );
  }
  if (before === undefined && !created) {
    throw new E2dbError('compacted', 'etcd has compacted the previous value of a row.');
  }
  return {
    revision: now.modRevision,
    before: before && rows.decode(before),
    now: deleted ? undefined : rows.decode(now),
  };
}

function retryTransient<T>() {
  return retry<T>({
    resetOnSuccess: true,
    delay(error, count) {
      if (!isTransient(error)) return throwError(() => error);
      return timer(Math.min(1_000, 20 * 2 ** count));
    },
  });
}
