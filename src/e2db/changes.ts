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
import { afterAll } from './keys.ts';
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
export interface Watched {
  readonly engine: Engine;
  readonly rows: RowStore;
  readonly passes: (row: AnyRow) => boolean;
  readonly snapshot: () => Promise<Change<AnyRow> & { readonly type: 'reset' }>;
  /** Checks whether the table had the same key prefix at a revision. */
  readonly wasThere: (revision: number) => Promise<boolean>;
}

type Changes = readonly Change<AnyRow>[];
type ToChanges = (steps: readonly Step[]) => Changes;

/** A row before and after a change. Undefined means that the row did not exist. */
interface Step {
  readonly revision: number;
  readonly before: AnyRow | undefined;
  readonly now: AnyRow | undefined;
}

/**
 * Emits changes in batches of one or more revisions. A transaction is never split. `since` is the
 * first revision to emit, because the caller may have missed some of its changes.
 */
export function changesOf(watched: Watched, since: number | undefined): Observable<Changes> {
  const { engine, rows, passes } = watched;
  const toChanges: ToChanges = (steps) => steps.flatMap((step) => changeOf(step, passes));
  const again = (from: number) =>
    defer(() => watched.wasThere(from)).pipe(
      retryTransient(),
      concatMap((wasThere) =>
        wasThere ? follow(engine, rows, from).pipe(map(toChanges)) : fromNow(watched, toChanges),
      ),
    );
  const changes = since === undefined ? fromNow(watched, toChanges) : again(since);
  return changes.pipe(
    filter((some) => some.length > 0),
    catchError((problem) => {
      const isForgotten = problem instanceof E2dbError && problem.code === 'compacted';
      return isForgotten ? changesOf(watched, undefined) : throwError(() => problem);
    }),
  );
}

function changeOf({ revision, before, now }: Step, passes: Watched['passes']): Changes {
  const wasMeant = before !== undefined && passes(before);
  if (now !== undefined && passes(now)) {
    return [{ type: wasMeant ? 'changed' : 'added', row: now, revision }];
  }
  return wasMeant ? [{ type: 'removed', row: before, revision }] : [];
}

/** One watch on a table, shared by all current subscribers. */
class Feed {
  readonly #steps: Observable<readonly Step[]>;
  /** The revision after which the watch starts, when the first subscriber arrives. */
  #since = 0;

  constructor({ engine, rows }: Watched) {
    this.#steps = defer(() => follow(engine, rows, this.#since + 1)).pipe(share());
  }

  /** `since` must be a revision that etcd has reached. */
  from(since: number): Observable<readonly Step[]> {
    this.#since = since;
    return this.#steps;
  }
}

const feeds = new WeakMap<RowStore, Feed>();

function feedOf(watched: Watched): Feed {
  const feed = feeds.get(watched.rows) ?? new Feed(watched);
  feeds.set(watched.rows, feed);
  return feed;
}

/** Emits the current rows, and then every later change. */
function fromNow(watched: Watched, toChanges: ToChanges): Observable<Changes> {
  return defer(() => watched.engine.recentRevision()).pipe(
    retryTransient(),
    concatMap((recent) => {
      const early: (readonly Step[])[] = [];
      let since: number | undefined;
      const laterThan = (steps: readonly Step[], last: number) =>
        steps.filter(({ revision }) => revision > last);
      return new Observable<Changes>((subscriber) => {
        const pass = (steps: readonly Step[]) => subscriber.next(toChanges(steps));
        // Subscribe to the feed first, so that no change is lost between it and the snapshot.
        const feed = feedOf(watched)
          .from(recent)
          .subscribe({
            next: (steps) =>
              since === undefined ? early.push(steps) : pass(laterThan(steps, since)),
            error: (problem) => subscriber.error(problem),
            complete: () => subscriber.complete(),
          });
        const reset = defer(watched.snapshot).pipe(retryTransient());
        return feed.add(
          reset.subscribe({
            next(change) {
              since = change.revision;
              subscriber.next([change]);
              for (const steps of early.splice(0)) pass(laterThan(steps, since));
            },
            error: (problem) => subscriber.error(problem),
          }),
        );
      });
    }),
  );
}

/** Watches a table, and resumes from the last revision after a reconnect. */
function follow(engine: Engine, rows: RowStore, first: number): Observable<readonly Step[]> {
  const range = { key: rows.rows, to: rows.rows + afterAll + afterAll };
  let next = first;
  return defer(() => engine.store.watch(range, next)).pipe(
    tap((events) => {
      next = (events.at(-1)?.now.modRevision ?? next - 1) + 1;
    }),
    retryTransient(),
    map((events) => events.map((event) => stepOf(rows, event))),
  );
}

function stepOf(rows: RowStore, { deleted, created, now, before }: Event): Step {
  if (now.key === rows.rows + afterAll) {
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
    delay(problem, count) {
      if (!isTransient(problem)) return throwError(() => problem);
      return timer(Math.min(1_000, 20 * 2 ** count));
    },
  });
}
