import { randomUUID } from 'node:crypto';
import { filter, firstValueFrom, mergeMap, timeout } from 'rxjs';
import { E2dbError, hasCode } from './errors.ts';
import {
  type Answer,
  type Check,
  isOverQuota,
  type Pair,
  type Read,
  type Request,
  type Write,
} from './etcd.ts';
import { retryIdempotent } from './retry.ts';
import { endOf } from './row-store.ts';
import { emptySchema } from './schema.ts';
import type { Store } from './store.ts';

/** etcd's default limits. */
export const maxTxnOperations = 128;
const mostBytes = 1.5 * 1024 * 1024;
/** The encoding overhead of each operation, in addition to its keys and values. */
const bytesAround = 24;

/** The longest delay of a Node.js timer. A longer one fires immediately. */
export const longestTimerMs = 2 ** 31 - 1;

/** After this long without a response, etcd may have compacted the last revision seen. */
const freshMs = 30_000;

/** A check on a key that rarely changes and may not exist. */
export type Epoch = Extract<Check, { readonly at: number }>;

/** The writes of a transaction and their preconditions. */
export interface Commit {
  readonly checks: readonly Check[];
  readonly writes: readonly Write[];
}

/**
 * The result of a commit: it was applied, or some checks failed. For a commit whose epoch has
 * ended, nothing is known about the checks.
 */
export type Outcome =
  | { readonly revision: number }
  | { readonly failed: readonly Failure[]; readonly failedAt: number };

/** A failed check, and the key that made it fail. */
export interface Failure {
  readonly check: Check;
  readonly found: Pair | undefined;
}

/**
 * Retries requests to etcd where that is safe. Reads are always safe. Each commit writes its ID to
 * one shared key, so that key's history shows whether an unanswered commit was applied.
 */
export class Engine {
  readonly store: Store;
  /** `/e2db/NAMESPACE/`. */
  readonly root: string;
  readonly patienceMs: number;
  /** Makes the IDs of this client's commits unique. */
  readonly #name = randomUUID();
  #commitCount = 0;
  #seen = { revision: 0, atMs: Number.NEGATIVE_INFINITY };

  constructor(store: Store, root: string, patienceMs: number) {
    this.store = store;
    this.root = root;
    this.patienceMs = patienceMs;
  }

  /** Returns a revision that etcd reached recently. */
  async recentRevision(): Promise<number> {
    if (performance.now() - this.#seen.atMs > freshMs) await this.read([{ key: this.#commits }]);
    return this.#seen.revision;
  }

  async read(reads: readonly Read[]): Promise<Answer> {
    return this.#send({ checks: [], success: reads });
  }

  /** Retries an idempotent request until a member answers or `patienceMs` has passed. */
  resend<T>(request: () => Promise<T>): Promise<T> {
    return retryIdempotent(this.patienceMs, request);
  }

  /**
   * Makes one attempt to commit. `unavailable` means that it was not applied and never will be.
   * `outcome-unknown` means that this could not be found out. All commits check the same `epoch`.
   */
  async commit({ checks, writes }: Commit, epoch: Epoch): Promise<Outcome | 'outdated'> {
    const before = await this.recentRevision();
    this.#commitCount += 1;
    const id = `${this.#name}.${this.#commitCount}`;
    const request = {
      checks: [epoch, ...checks],
      success: [...writes, { put: this.#commits, value: id }],
    };
    assertWithinTxnLimits(request);
    try {
      const answer = await this.store.transact(request);
      this.#saw(answer);
      if (answer.held) return { revision: answer.revision };
      return this.#failuresOf(request.checks, answer.revision);
    } catch (problem) {
      if (!hasCode(problem, 'outcome-unknown') && !isOverQuota(problem)) throw problem;
      return this.#settle({ id, epoch, before, problem });
    }
  }

  /** Finds the failed checks by reading at the revision at which they failed. */
  async #failuresOf(checks: readonly Check[], revision: number): Promise<Outcome | 'outdated'> {
    const { found } = await this.read(checks.map((check) => ({ ...reading(check), revision })));
    const all = checks.map((check, at): Failure => ({ check, found: found[at]?.pairs[0] }));
    const [epoch, ...failed] = all.map((one) => (holds(one) ? null : one));
    if (epoch !== null) return 'outdated';
    return { failed: failed.filter((one) => one !== null), failedAt: revision };
  }

  get #commits(): string {
    return `${this.root}commits`;
  }

  #saw({ revision }: Answer): void {
    this.#seen = { revision: Math.max(revision, this.#seen.revision), atMs: performance.now() };
  }

  async #send(request: Request): Promise<Answer> {
    const answer = await this.resend(() => this.store.transact(request));
    this.#saw(answer);
    return answer;
  }

  /**
   * Ends the commit's epoch, so that the commit can no longer be applied. Then checks whether it
   * already was.
   */
  async #settle(lost: {
    readonly id: string;
    readonly epoch: Epoch;
    readonly before: number;
    readonly problem: E2dbError;
  }): Promise<Outcome> {
    // A commit that etcd has answered cannot arrive later, so the epoch can stay.
    const isAnswered = isOverQuota(lost.problem);
    try {
      const { key, at } = lost.epoch;
      const end = at === 0 ? { put: key, value: JSON.stringify(emptySchema) } : { touch: key };
      const commits = { key: this.#commits };
      const request = isAnswered
        ? { checks: [], success: [commits] }
        : { checks: [lost.epoch], success: [commits, end], failure: [commits] };
      const last = (await this.#send(request)).found[0]?.pairs[0];
      const isLast = last?.value.toString() === lost.id;
      const revision = isLast
        ? last.modRevision
        : await this.#revisionOf(lost.id, lost.before, last?.modRevision ?? 0);
      if (revision !== undefined) return { revision };
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause);
      const message = `e2db cannot tell whether a transaction was applied. Check the data before you repeat it. The request failed (${lost.problem.message}), and so did the lookup (${reason}).`;
      throw new E2dbError('outcome-unknown', message, cause);
    }
    if (isAnswered) throw lost.problem;
    const message = `The transaction was not applied: ${lost.problem.message}`;
    throw new E2dbError('unavailable', message, lost.problem);
  }

  /** Searches for a commit in the revisions after `after`, up to and including `last`. */
  async #revisionOf(id: string, after: number, last: number): Promise<number | undefined> {
    if (last <= after) return undefined;
    const range = { key: this.#commits, to: endOf(this.#commits) };
    const changes = this.store.watch(range, after + 1).pipe(
      mergeMap((events) => events),
      filter(({ now }) => now.value.toString() === id || now.modRevision >= last),
      timeout(Math.min(this.patienceMs, longestTimerMs)),
    );
    const { now } = await this.resend(() => firstValueFrom(changes));
    return now.value.toString() === id ? now.modRevision : undefined;
  }
}

function assertWithinTxnLimits({ checks, success: writes }: Request): void {
  const operations = Math.max(checks.length, writes.length);
  if (operations > maxTxnOperations) {
    throw new E2dbError(
      'too-large',
      `The transaction has ${operations} operations, but etcd allows at most ` +
        `${maxTxnOperations}. Each written row, each of its indexes, and each leased row that ` +
        'was read counts as one.',
    );
  }
  const bytes = [...checks.map(({ key }) => key.length * 2), ...writes.map(sizeOf)].reduce(
    (sum, one) => sum + one + bytesAround,
    0,
  );
  if (bytes > mostBytes) {
    throw new E2dbError(
      'too-large',
      `The transaction has ${bytes} bytes, but etcd allows at most ${mostBytes}.`,
    );
  }
}

function sizeOf(write: Read | Write): number {
  return 'put' in write ? write.put.length + Buffer.byteLength(write.value) : 0;
}

/** Returns the read that shows whether a check passes. */
function reading(check: Check): Read {
  if ('at' in check) return { key: check.key, only: 'keys' };
  const { key, to, notAfter: changedAfter } = check;
  return { key, to, changedAfter, only: 'keys', limit: 1 };
}

function holds({ check, found }: Failure): boolean {
  return 'at' in check ? (found?.modRevision ?? 0) === check.at : found === undefined;
}
