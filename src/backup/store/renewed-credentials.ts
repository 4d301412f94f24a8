import type { S3, S3ClientConfig } from '@aws-sdk/client-s3';
import { z } from 'zod';
import { type Clock, systemClock } from '../../clock/clock.ts';
import { pause } from '../../clock/pause.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { failureOf } from './s3-errors.ts';

/** A credentials provider for the SDK. */
export type CredentialSource = Extract<
  NonNullable<S3ClientConfig['credentials']>,
  (...given: never) => unknown
>;
type Credentials = Awaited<ReturnType<CredentialSource>>;

/** How often to reload credentials that have no expiry, because they may be replaced. */
const lastingMs = 5 * 60_000;
/** How long before their expiry credentials are renewed. */
const marginMs = 5 * 60_000;
/** The minimum interval between renewals, even if the wall clock says that credentials expired. */
const leastMs = 60_000;
/** The timeout for a renewal. The provider may run an external process, which can hang. */
const answerWithinMs = 30_000;

/** The errors with which S3 rejects credentials using status 400 instead of 401 or 403. */
const refusals = new Set(['ExpiredToken', 'InvalidToken', 'TokenRefreshRequired']);

interface Held {
  readonly credentials: Credentials;
  /** The monotonic time at which renewal starts. */
  readonly untilMs: number;
  /** The monotonic time until which these credentials are still used during a renewal. */
  readonly goodUntilMs: number;
}

/**
 * Renews credentials while the process runs. The SDK caches credentials without an expiry forever,
 * and others until their expiry by the wall clock, which could be years if that clock was ahead.
 * This class uses credentials for a limited time on the monotonic clock, or until the backup store
 * rejects them. It then creates a new provider, with no cache.
 *
 * New credentials are provisional until the backup store accepts them. If a file is briefly
 * unreadable, AWS's provider chain falls back to the machine's credentials, which may have no
 * permissions.
 */
export class RenewedCredentials {
  readonly #open: () => Promise<CredentialSource>;
  readonly #clock: Clock;
  #held: Held | null = null;
  /** The last credentials that the backup store accepted. Null once it rejects them. */
  #accepted: Held | null = null;
  #asking: Promise<Credentials> | null = null;
  #askedMs = 0;
  /** The number of pending provider calls, including those that timed out. */
  #unanswered = 0;

  constructor(open: () => Promise<CredentialSource>, clock: Clock = systemClock) {
    this.#open = open;
    this.#clock = clock;
  }

  /** The provider for the SDK. `memoized` tells the SDK to call it before every request. */
  get source(): CredentialSource & { readonly memoized: true } {
    const source: CredentialSource = (given) => this.#current(given);
    return Object.assign(source, { memoized: true } as const);
  }

  /** Tracks from the backup store's responses which credentials it accepts. */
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
          // The SDK re-signs and retries a request whose error has this property.
          if (isRefusal && this.refuse(keyId)) Object.assign(Object(error), { $retryable: {} });
          throw error;
        }
      },
      { step: 'deserialize', priority: 'high', name: 'judgeCredentials' },
    );
  }

  /** Records that a request signed with this key succeeded. */
  accept(keyId: string | null): void {
    if (this.#held?.credentials.accessKeyId === keyId) this.#accepted = this.#held;
  }

  /**
   * Records that a request signed with this key was rejected. Returns true if the next request may
   * use a different key.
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

  /** Rejects only if there are no current credentials. */
  async #renew(given: Parameters<CredentialSource>[0]): Promise<Credentials> {
    try {
      this.#held = this.#lasting(await this.#ask(given));
    } catch (problem) {
      // No new credentials are available now, but the current ones may still work.
      if (this.#held === null) throw problem;
      this.#held = { ...this.#held, untilMs: this.#clock.nowMs() + leastMs };
    }
    return this.#held.credentials;
  }

  async #ask(given: Parameters<CredentialSource>[0]): Promise<Credentials> {
    const nowMs = this.#clock.nowMs();
    // Back off, because each hung call may have left a process running.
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
      // A late result is still used for subsequent requests.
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

/** Returns the ID of the key that signed a request, or null if it is unknown. */
function signerOf(request: unknown): string | null {
  const signed = signedSchema.safeParse(request);
  return /Credential=([^/]+)/.exec(signed.data?.headers.authorization ?? '')?.[1] ?? null;
}

function noAnswer(): E2dError {
  return new E2dError('The credential provider for the backup store is not responding.', {
    code: 'E2D_STORE_DENIED',
    remedy: 'Check the credential_process or the credential service in your AWS configuration.',
  });
}
