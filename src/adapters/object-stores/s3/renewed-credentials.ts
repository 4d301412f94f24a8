import type { S3, S3ClientConfig } from '@aws-sdk/client-s3';
import { z } from 'zod';
import { type Clock, systemClock } from '../../../base/clock/clock.ts';
import { pause } from '../../../base/clock/pause.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { failureOf, isArchived, isRejection } from './errors.ts';

/** A credentials provider for the SDK. */
export type CredentialSource = Extract<
  NonNullable<S3ClientConfig['credentials']>,
  (...given: never) => unknown
>;
type Credentials = Awaited<ReturnType<CredentialSource>>;

/** How often to reload credentials that have no expiry, because they may be replaced. */
const reloadIntervalMs = 5 * 60_000;
/** How long before their expiry credentials are renewed. */
const expiryMarginMs = 5 * 60_000;
/** The minimum interval between renewals, even if the wall clock says that credentials expired. */
const minRenewalIntervalMs = 60_000;
/** The timeout for a renewal. The provider may run an external process, which can hang. */
const renewalTimeoutMs = 30_000;

interface CachedCredentials {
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
export class RenewingCredentials {
  readonly #open: () => Promise<CredentialSource>;
  readonly #clock: Clock;
  #cached: CachedCredentials | null = null;
  /** The last credentials that the backup store accepted. Null once it rejects them. */
  #accepted: CachedCredentials | null = null;
  #renewing: Promise<Credentials> | null = null;
  #requestedAtMs = 0;
  /** The number of pending provider calls, including those that timed out. */
  #pendingCalls = 0;

  constructor(open: () => Promise<CredentialSource>, clock: Clock = systemClock) {
    this.#open = open;
    this.#clock = clock;
  }

  /** The provider for the SDK. `memoized` tells the SDK to call it before every request. */
  get source(): CredentialSource & { readonly memoized: true } {
    const source: CredentialSource = (providerOptions) => this.#current(providerOptions);
    return Object.assign(source, { memoized: true } as const);
  }

  /** Tracks from the backup store's responses which credentials it accepts. */
  watch(s3: S3): void {
    s3.middlewareStack.add(
      (next) => async (args) => {
        const keyId = signingKeyIdOf(args.request);
        try {
          const response = await next(args);
          this.accept(keyId);
          return response;
        } catch (error) {
          const failure = failureOf(error);
          if (isArchived(failure)) throw error;
          // The SDK re-signs and retries a request whose error has this property.
          if (isRejection(failure) && this.refuse(keyId))
            Object.assign(Object(error), { $retryable: {} });
          throw error;
        }
      },
      { step: 'deserialize', priority: 'high', name: 'judgeCredentials' },
    );
  }

  /** Records that a request signed with this key succeeded. */
  accept(keyId: string | null): void {
    if (this.#cached?.credentials.accessKeyId === keyId) this.#accepted = this.#cached;
  }

  /**
   * Records that a request signed with this key was rejected. Returns true if the next request may
   * use a different key.
   */
  refuse(keyId: string | null): boolean {
    const cached = this.#cached;
    if (cached?.credentials.accessKeyId !== keyId) return cached !== null;
    const accepted = this.#accepted;
    const nowMs = this.#clock.nowMs();
    const renewAtMs = this.#requestedAtMs + minRenewalIntervalMs;
    if (accepted && accepted.credentials.accessKeyId !== keyId && nowMs < accepted.goodUntilMs) {
      this.#cached = { ...accepted, untilMs: renewAtMs };
      return true;
    }
    this.#accepted = null;
    const untilMs = Math.min(cached.untilMs, renewAtMs);
    this.#cached = { ...cached, untilMs, goodUntilMs: nowMs };
    return nowMs >= untilMs;
  }

  async #current(providerOptions: Parameters<CredentialSource>[0]): Promise<Credentials> {
    const cached = this.#cached;
    const nowMs = this.#clock.nowMs();
    if (cached !== null && nowMs < cached.untilMs) return cached.credentials;
    this.#renewing ??= this.#renew(providerOptions).finally(() => {
      this.#renewing = null;
    });
    return cached !== null && nowMs < cached.goodUntilMs ? cached.credentials : this.#renewing;
  }

  /** Rejects only if there are no current credentials. */
  async #renew(providerOptions: Parameters<CredentialSource>[0]): Promise<Credentials> {
    try {
      this.#cached = this.#toCached(await this.#callProvider(providerOptions));
    } catch (error) {
      // No new credentials are available now, but the current ones may still work.
      if (this.#cached === null) throw error;
      this.#cached = { ...this.#cached, untilMs: this.#clock.nowMs() + minRenewalIntervalMs };
    }
    return this.#cached.credentials;
  }

  async #callProvider(providerOptions: Parameters<CredentialSource>[0]): Promise<Credentials> {
    const nowMs = this.#clock.nowMs();
    // Back off, because each hung call may have left a process running.
    const pauseMs =
      this.#pendingCalls === 0 ? 0 : minRenewalIntervalMs * 2 ** Math.min(this.#pendingCalls, 4);
    if (nowMs < this.#requestedAtMs + pauseMs) throw providerTimeoutError();
    this.#requestedAtMs = nowMs;
    this.#pendingCalls += 1;
    const response = this.#open()
      .then((source) => source(providerOptions))
      .finally(() => {
        this.#pendingCalls -= 1;
      });
    const controller = new AbortController();
    const limit = pause(renewalTimeoutMs, this.#clock, controller.signal).then(() => {
      // A late result is still used for subsequent requests.
      response.then(
        (late) => {
          if (this.#requestedAtMs === nowMs) this.#cached = this.#toCached(late);
        },
        () => undefined,
      );
      throw providerTimeoutError();
    });
    return Promise.race([response, limit]).finally(() => controller.abort());
  }

  #toCached(credentials: Credentials): CachedCredentials {
    const { expiration } = credentials;
    const nowMs = this.#clock.nowMs();
    const remainingMs = expiration
      ? expiration.getTime() - this.#clock.wallTime().getTime()
      : Number.POSITIVE_INFINITY;
    const usableMs = expiration ? remainingMs - expiryMarginMs : reloadIntervalMs;
    return {
      credentials,
      untilMs: nowMs + Math.max(usableMs, minRenewalIntervalMs),
      goodUntilMs: nowMs + remainingMs,
    };
  }
}

const signedSchema = z.object({ headers: z.object({ authorization: z.string() }) });

/** Returns the ID of the key that signed a request, or null if it is unknown. */
function signingKeyIdOf(request: unknown): string | null {
  const signed = signedSchema.safeParse(request);
  return /Credential=([^/]+)/.exec(signed.data?.headers.authorization ?? '')?.[1] ?? null;
}

function providerTimeoutError(): E2dError {
  return new E2dError('The credential provider for the backup store is not responding.', {
    code: 'E2D_STORE_DENIED',
    remedy: 'Check the credential_process or the credential service in your AWS configuration.',
  });
}
