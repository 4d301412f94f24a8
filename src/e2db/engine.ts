import { randomUUID } from 'node:crypto';
import { filter, firstValueFrom, mergeMap, timeout } from 'rxjs';
import { E2dbError, hasCode } from './errors.ts';
import {
  type Check,
  isOverQuota,
  type KeyValuePair,
  type Read,
  type Request,
  type TxnResponse,
  type Write,
} from './etcd.ts';
import { retryIdempotent } from './retry.ts';
import { endOf } from './row-store.ts';
import { emptySchema } from './schema.ts';
import type { Store } from './store.ts';

/** etcd's default limits. */
export const maxTxnOperations = 128;
const maxTxnBytes = 1.5 * 1024 * 1024;
/** The encoding overhead of each operation, in addition to its keys and values. */
const operationOverheadBytes = 24;

/** The longest delay of a Node.js timer. A longer one fires immediately. */
export const maxTimerMs = 2 ** 31 - 1;

/** After this long without a response, etcd may have compacted the last revision seen. */
const revisionMaxAgeMs = 30_000;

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
  readonly found: KeyValuePair | undefined;
}

/**
 * Retries requests to etcd where that is safe. Reads are always safe. Each commit writes its ID to
 * one shared key, so that key's history shows whether an unanswered commit was applied.
 */
export class Engine {
  readonly store: Store;
  /** `/e2db/NAMESPACE/`. */
  readonly root: string;
  /** How long to retry after a member failure or a conflict. */
  readonly patienceMs: number;
  /** Makes the IDs of this client's commits unique. */
  readonly #clientId = randomUUID();
  #commitCount = 0;
  #lastRevision = { revision: 0, atMs: Number.NEGATIVE_INFINITY };

  constructor(store: Store, root: string, patienceMs: number) {
    this.store = store;
    this.root = root;
    this.patienceMs = patienceMs;
  }

  /** Returns a revision that etcd reached recently. */
  async recentRevision(): Promise<number> {
    if (performance.now() - this.#lastRevision.atMs > revisionMaxAgeMs)
      await this.read([{ key: this.#commitsKey }]);
    return this.#lastRevision.revision;
  }

  async read(reads: readonly Read[]): Promise<TxnResponse> {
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
    const revisionBefore = await this.recentRevision();
    this.#commitCount += 1;
    const id = `${this.#clientId}.${this.#commitCount}`;
    const request = {
      checks: [epoch, ...checks],
      success: [...writes, { put: this.#commitsKey, value: id }],
    };
    assertWithinTxnLimits(request);
    try {
      const response = await this.store.transact(request);
      this.#recordRevision(response);
      if (response.held) return { revision: response.revision };
      return this.#findFailedChecks(request.checks, response.revision);
    } catch (problem) {
      if (!hasCode(problem, 'outcome-unknown') && !isOverQuota(problem)) throw problem;
      return this.#resolveUnknownOutcome({ id, epoch, before: revisionBefore, problem });
    }
  }

  /** Finds the failed checks by reading at the revision at which they failed. */
  async #findFailedChecks(
    checks: readonly Check[],
    revision: number,
  ): Promise<Outcome | 'outdated'> {
    const { found } = await this.read(
      checks.map((check) => ({ ...readForCheck(check), revision })),
    );
    const results = checks.map((check, at): Failure => ({ check, found: found[at]?.pairs[0] }));
    const [epoch, ...failed] = results.map((result) => (checkPasses(result) ? null : result));
    if (epoch !== null) return 'outdated';
    return { failed: failed.filter((result) => result !== null), failedAt: revision };
  }

  get #commitsKey(): string {
    return `${this.root}commits`;
  }

  #recordRevision({ revision }: TxnResponse): void {
    this.#lastRevision = {
      revision: Math.max(revision, this.#lastRevision.revision),
      atMs: performance.now(),
    };
  }

  async #send(request: Request): Promise<TxnResponse> {
    const response = await this.resend(() => this.store.transact(request));
    this.#recordRevision(response);
    return response;
  }

  /**
   * Ends the commit's epoch, so that the commit can no longer be applied. Then checks whether it
   * already was.
   */
  async #resolveUnknownOutcome(unresolved: {
    readonly id: string;
    readonly epoch: Epoch;
    readonly before: number;
    readonly problem: E2dbError;
  }): Promise<Outcome> {
    // A commit that etcd has answered cannot arrive later, so the epoch can stay.
    const isAnswered = isOverQuota(unresolved.problem);
    try {
      const { key, at } = unresolved.epoch;
      const endEpoch = at === 0 ? { put: key, value: JSON.stringify(emptySchema) } : { touch: key };
      const commits = { key: this.#commitsKey };
      const request = isAnswered
        ? { checks: [], success: [commits] }
        : { checks: [unresolved.epoch], success: [commits, endEpoch], failure: [commits] };
      const last = (await this.#send(request)).found[0]?.pairs[0];
      const isLast = last?.value.toString() === unresolved.id;
      const revision = isLast
        ? last.modRevision
        : await this.#findCommitRevision(unresolved.id, unresolved.before, last?.modRevision ?? 0);
      if (revision !== undefined) return { revision };
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause);
      const message = `e2db cannot tell whether a transaction was applied. Check the data before you repeat it. The request failed (${unresolved.problem.message}), and so did the lookup (${reason}).`;
      throw new E2dbError('outcome-unknown', message, cause);
    }
    if (isAnswered) throw unresolved.problem;
    const message = `The transaction was not applied: ${unresolved.problem.message}`;
    throw new E2dbError('unavailable', message, unresolved.problem);
  }

  /** Searches for a commit in the revisions after `after`, up to and including `last`. */
  async #findCommitRevision(id: string, after: number, last: number): Promise<number | undefined> {
    if (last <= after) return undefined;
    const range = { key: this.#commitsKey, to: endOf(this.#commitsKey) };
    const changes = this.store.watch(range, after + 1).pipe(
      mergeMap((events) => events),
      filter(({ now }) => now.value.toString() === id || now.modRevision >= last),
      timeout(Math.min(this.patienceMs, maxTimerMs)),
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
    (sum, one) => sum + one + operationOverheadBytes,
    0,
  );
  if (bytes > maxTxnBytes) {
    throw new E2dbError(
      'too-large',
      `The transaction has ${bytes} bytes, but etcd allows at most ${maxTxnBytes}.`,
    );
  }
}

function sizeOf(write: Read | Write): number {
  return 'put' in write ? write.put.length + Buffer.byteLength(write.value) : 0;
}

/** Returns the read that shows whether a check passes. */
function readForCheck(check: Check): Read {
  if ('at' in check) return { key: check.key, only: 'keys' };
  const { key, to, notAfter: changedAfter } = check;
  return { key, to, changedAfter, only: 'keys', limit: 1 };
}

function checkPasses({ check, found }: Failure): boolean {
  return 'at' in check ? (found?.modRevision ?? 0) === check.at : found === undefined;
}
