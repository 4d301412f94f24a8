import { setTimeout as pause } from 'node:timers/promises';
import type { Etcd3, IOptions } from 'etcd3';
import {
  catchError,
  defer,
  EMPTY,
  exhaustMap,
  filter,
  ignoreElements,
  interval,
  map,
  merge,
  mergeMap,
  type Observable,
  ReplaySubject,
  share,
  takeUntil,
} from 'rxjs';
import { E2dbError, hasCode } from './errors.ts';
import { dial, toE2dbError } from './etcd.ts';
import { isTransient } from './retry.ts';

interface Member {
  readonly url: string;
  readonly client: Etcd3;
}

const probeKey = Buffer.from('/e2db/');
const probePauseMs = 100;

/**
 * Fails over between the members of a cluster. All requests go to one member until one of them
 * fails there. The next request goes to whichever member first answers a linearizable read.
 * Nothing is resent here, because only the caller knows whether that is safe.
 */
export class Members {
  readonly #all: readonly Member[];
  readonly #chosen = new ReplaySubject<Member>(1);
  readonly #closed = new ReplaySubject<void>(1);
  /** A watch on a hung member looks like a watch on a quiet table, so its member is probed. */
  readonly #heartbeat: Observable<never>;
  #choice: Promise<Member> | undefined;
  #isClosed = false;

  constructor(options: IOptions, timeoutMs: number) {
    this.#all = urlsOf(options).map((url) => ({ url, client: dial(url, options, timeoutMs) }));
    const check = () =>
      this.call(probe)
        .catch(() => this.#current())
        .catch(() => undefined);
    const beats = this.#all.length > 1 ? interval(timeoutMs / 2) : EMPTY;
    this.#heartbeat = beats.pipe(exhaustMap(check), ignoreElements(), share());
  }

  /** Sends one request to the current member. Rejects with an `E2dbError`. */
  async call<T>(request: (client: Etcd3) => Promise<T>): Promise<T> {
    if (this.#isClosed) throw new E2dbError('refused', 'The database was closed.');
    const choice = this.#current();
    const { client } = await choice;
    try {
      return await request(client);
    } catch (thrown) {
      throw this.#failed(choice, thrown);
    }
  }

  /** Opens a stream on the current member. It fails with `unavailable` after a failover. */
  stream<T>(open: (client: Etcd3) => Observable<T>): Observable<T> {
    return defer(() => {
      if (this.#isClosed) return EMPTY;
      const choice = this.#current();
      const follow = (member: Member) =>
        merge(this.#failoverFrom(member), this.#heartbeat, this.#open(choice, member, open));
      return defer(() => choice).pipe(mergeMap(follow), takeUntil(this.#closed));
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#closed.next();
    for (const { client } of this.#all) client.close();
  }

  #open<T>(choice: Promise<Member>, { client }: Member, open: (client: Etcd3) => Observable<T>) {
    return defer(() => open(client)).pipe(
      catchError((thrown) => {
        throw this.#failed(choice, thrown);
      }),
    );
  }

  #failoverFrom(member: Member): Observable<never> {
    return this.#chosen.pipe(
      filter((chosen) => chosen !== member),
      map(({ url }) => {
        throw new E2dbError('unavailable', `e2db failed over from ${member.url} to ${url}.`);
      }),
    );
  }

  #current(): Promise<Member> {
    this.#choice ??= this.#choose().catch((problem) => {
      this.#choice = undefined;
      throw problem;
    });
    return this.#choice;
  }

  /** Returns the error to report, and stops using the member if it is the cause. */
  #failed(choice: Promise<Member>, thrown: unknown): E2dbError {
    const problem = toE2dbError(thrown);
    const isStale = isConnectionRefusal(problem);
    // A late failure on the previous member must not discard the next choice.
    if ((isStale || isTransient(problem)) && this.#choice === choice) this.#choice = undefined;
    return isStale ? new E2dbError('unavailable', problem.message, problem) : problem;
  }

  /** Probes all members at once, until one answers or each has failed. */
  async #choose(): Promise<Member> {
    const failures = new Map<Member, E2dbError>();
    let isChosen = false;
    const isOpen = () => !isChosen && !this.#isClosed && failures.size < this.#all.length;
    // While a hung leader lets its probe time out, the others elect a new one. So ask them again.
    const ask = async (member: Member): Promise<Member> => {
      try {
        await probe(member.client);
        return member;
      } catch (thrown) {
        failures.set(member, toE2dbError(thrown));
        if (isOpen()) await pause(probePauseMs);
        if (isOpen()) return ask(member);
        throw thrown;
      }
    };
    const member = await Promise.any(this.#all.map(ask)).catch(() => {
      throw noMemberError(failures);
    });
    isChosen = true;
    this.#chosen.next(member);
    return member;
  }
}

/** Resolves if a member has quorum and answers. It also makes etcd3 replace an expired token. */
async function probe(client: Etcd3): Promise<void> {
  await client.kv.range({ key: probeKey, count_only: true }).catch((thrown) => {
    const problem = toE2dbError(thrown);
    // Any other refusal, such as a missing permission, would be the same on every member.
    if (isTransient(problem) || isConnectionRefusal(problem)) throw problem;
  });
}

/** Tells whether a request was refused for a reason that may concern only this connection. */
function isConnectionRefusal(problem: E2dbError): boolean {
  const reasons = /certificate|unknown ca|invalid auth token/i;
  return hasCode(problem, 'etcd') && reasons.test(problem.message);
}

function noMemberError(failures: ReadonlyMap<Member, E2dbError>): E2dbError {
  const problems = [...failures.values()];
  const reasons = [...failures].map(([{ url }, { message }]) => `${url}: ${message}`);
  return new E2dbError(
    problems.some(isTransient) ? 'unavailable' : 'etcd',
    `No etcd member can serve requests. ${reasons.join('; ')}`,
    problems[0],
  );
}

function urlsOf({ hosts = '127.0.0.1:2379', credentials }: IOptions): readonly string[] {
  const urls = [hosts].flat();
  if (urls.length === 0) throw new E2dbError('refused', 'The list of etcd URLs is empty.');
  const secure = urls.filter((url) => url.startsWith('https:')).length;
  if (credentials !== undefined || secure === 0 || secure === urls.length) return urls;
  throw new E2dbError('refused', `The etcd URLs mix http and https: ${urls.join(', ')}.`);
}
