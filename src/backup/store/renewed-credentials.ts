import type { S3, S3ClientConfig } from '@aws-sdk/client-s3';
import { z } from 'zod';
import { type Clock, systemClock } from '../../clock/clock.ts';
import { pause } from '../../clock/pause.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { failureOf } from './s3-errors.ts';

/** Whoever gives credentials when the SDK asks. */
export type CredentialSource = Extract<
  NonNullable<S3ClientConfig['credentials']>,
  (...given: never) => unknown
>;
type Credentials = Awaited<ReturnType<CredentialSource>>;

/** The time after which credentials without an expiry are asked for anew: they may be replaced. */
const lastingMs = 5 * 60_000;
/** The time before their expiry from which on others are asked for. */
const marginMs = 5 * 60_000;
/** The least time between two questions, also where the wall clock says that all have expired. */
const leastMs = 60_000;
/** The longest time that a question is waited for: it may start a program, and that may hang. */
const answerWithinMs = 30_000;

/** The errors by which S3 refuses credentials with the status 400 instead of 401 or 403. */
const refusals = new Set(['ExpiredToken', 'InvalidToken', 'TokenRefreshRequired']);

interface Held {
  readonly credentials: Credentials;
  /** The monotonic time from which on others are asked for. */
  readonly untilMs: number;
  /** The monotonic time up to which these go on serving meanwhile. */
  readonly goodUntilMs: number;
}

/**
 * Credentials that are replaced while the process runs. The SDK itself keeps those without an
 * expiry for good, and the others for as long as the wall clock says: once that was ahead, maybe
 * for years. Here a source serves for a while, on the monotonic clock, or until the store refuses
 * what it gave; then it is opened anew, without what it remembers.
 *
 * New credentials are on trial until the store accepts them. Where a file cannot be read for a
 * moment, AWS's chain gives those of the machine instead, which may not be allowed anything.
 */
export class RenewedCredentials {
  readonly #open: () => Promise<CredentialSource>;
  readonly #clock: Clock;
  #held: Held | null = null;
  /** The last ones that the store accepted; null once it refuses them. */
  #accepted: Held | null = null;
  #asking: Promise<Credentials> | null = null;
  #askedMs = 0;
  /** The number of questions without an answer, those that nobody waits for any more included. */
  #unanswered = 0;

  constructor(open: () => Promise<CredentialSource>, clock: Clock = systemClock) {
    this.#open = open;
    this.#clock = clock;
  }

  /** The source for the SDK, which asks it before each request: `memoized` says that it may. */
  get source(): CredentialSource & { readonly memoized: true } {
    const source: CredentialSource = (given) => this.#current(given);
    return Object.assign(source, { memoized: true } as const);
  }

  /** Learns from the answers of the store which credentials it accepts. */
  watch(s3: S3): void {
    s3.middlewareStack.add(
      (next) => async (args) => {
        const keyId = signerOf(args.request);
        try {
          const answer = await next(args);
          this.accept(keyId);
          return answer;
        } catch (error) {
          const { name, status } = failureOf(error);
          const isRefusal = status === 401 || status === 403 || refusals.has(name);
          // The SDK tries again what has this property, and signs it anew.
          if (isRefusal && this.refuse(keyId)) Object.assign(Object(error), { $retryable: {} });
          throw error;
        }
      },
      { step: 'deserialize', priority: 'high', name: 'judgeCredentials' },
    );
  }

  /** Notes that the store did what was signed with this key. */
  accept(keyId: string | null): void {
    if (this.#held?.credentials.accessKeyId === keyId) this.#accepted = this.#held;
  }

  /**
   * Notes that the store refused what was signed with this key. Returns true when the next request
   * may be signed with another one.
   */
  refuse(keyId: string | null): boolean {
    const held = this.#held;
    if (held?.credentials.accessKeyId !== keyId) return held !== null;
    const accepted = this.#accepted;
    const nowMs = this.#clock.nowMs();
    const askAtMs = this.#askedMs + leastMs;
    if (accepted && accepted.credentials.accessKeyId !== keyId && nowMs < accepted.goodUntilMs) {
      this.#held = { ...accepted, untilMs: askAtMs };
      return true;
    }
    this.#accepted = null;
    const untilMs = Math.min(held.untilMs, askAtMs);
    this.#held = { ...held, untilMs, goodUntilMs: nowMs };
    return nowMs >= untilMs;
  }

  async #current(given: Parameters<CredentialSource>[0]): Promise<Credentials> {
    const held = this.#held;
    const nowMs = this.#clock.nowMs();
    if (held !== null && nowMs < held.untilMs) return held.credentials;
    this.#asking ??= this.#renew(given).finally(() => {
      this.#asking = null;
    });
    return held !== null && nowMs < held.goodUntilMs ? held.credentials : this.#asking;
  }

  /** Rejects only where no credentials are held. */
  async #renew(given: Parameters<CredentialSource>[0]): Promise<Credentials> {
    try {
      this.#held = this.#lasting(await this.#ask(given));
    } catch (problem) {
      // Where nobody gives others at the moment, these may still do.
      if (this.#held === null) throw problem;
      this.#held = { ...this.#held, untilMs: this.#clock.nowMs() + leastMs };
    }
    return this.#held.credentials;
  }

  async #ask(given: Parameters<CredentialSource>[0]): Promise<Credentials> {
    const nowMs = this.#clock.nowMs();
    // Each question that hangs may have left a program behind, so they become rarer.
    const pauseMs = this.#unanswered === 0 ? 0 : leastMs * 2 ** Math.min(this.#unanswered, 4);
    if (nowMs < this.#askedMs + pauseMs) throw noAnswer();
    this.#askedMs = nowMs;
    this.#unanswered += 1;
    const answer = this.#open()
      .then((source) => source(given))
      .finally(() => {
        this.#unanswered -= 1;
      });
    const ending = new AbortController();
    const limit = pause(answerWithinMs, this.#clock, ending.signal).then(() => {
      // A slow answer serves the requests that come after it.
      answer.then(
        (late) => {
          if (this.#askedMs === nowMs) this.#held = this.#lasting(late);
        },
        () => undefined,
      );
      throw noAnswer();
    });
    return Promise.race([answer, limit]).finally(() => ending.abort());
  }

  #lasting(credentials: Credentials): Held {
    const { expiration } = credentials;
    const nowMs = this.#clock.nowMs();
    const leftMs = expiration
      ? expiration.getTime() - this.#clock.wallTime().getTime()
      : Number.POSITIVE_INFINITY;
    const forMs = expiration ? leftMs - marginMs : lastingMs;
    return {
      credentials,
      untilMs: nowMs + Math.max(forMs, leastMs),
      goodUntilMs: nowMs + leftMs,
    };
  }
}

const signedSchema = z.object({ headers: z.object({ authorization: z.string() }) });

/** Returns the id of the key that a request was signed with; null when it does not tell. */
function signerOf(request: unknown): string | null {
  const signed = signedSchema.safeParse(request);
  return /Credential=([^/]+)/.exec(signed.data?.headers.authorization ?? '')?.[1] ?? null;
}

function noAnswer(): E2dError {
  return new E2dError('Whoever gives the credentials for the snapshot store does not answer.', {
    code: 'E2D_STORE_DENIED',
    remedy: "Look at the credential_process, or the service, that AWS's configuration names.",
  });
}
