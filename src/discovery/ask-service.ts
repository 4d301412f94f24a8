import { type IncomingHttpHeaders, request as requestPlain } from 'node:http';
import { request as requestSecure } from 'node:https';
import type { z } from 'zod';
import { systemClock } from '../clock/clock.ts';
import { deadline } from '../clock/deadline.ts';
import { E2dError } from '../errors/e2d-error.ts';
import { jsonOrNull } from '../errors/json-or-null.ts';
import { RateLimit } from './rate-limit.ts';

/** The longest time for one answer. */
const timeoutMs = 30_000;

/** The longest answer that is read: a page of a list is much shorter. */
const mostBytes = 32 * 1024 * 1024;

export interface Asked<T> {
  /** The service, as a sentence calls it. */
  readonly service: string;
  readonly schema: z.ZodType<T>;
  readonly headers: Readonly<Record<string, string>>;
  /** What is sent, as JSON, and how; without it something is read. */
  readonly sent?: { readonly method: 'POST' | 'PUT' | 'DELETE'; readonly body?: unknown };
  /** What to do when the service refuses to answer. */
  readonly whenDenied: string;
  /** A status besides 401 and 403 by which this service reports missing credentials. */
  readonly deniedStatus?: number | undefined;
  /** Recognizes the JSON of a rate limit error that does not have status 429. */
  readonly isRateLimitError?: (body: unknown) => boolean;
  /** The average time between requests that keeps a cluster within the service's quota. */
  readonly intervalMs?: number;
  /** PEM; the authorities of the system where absent, and no certificate of our own. */
  readonly tls?: Readonly<Partial<Record<'ca' | 'cert' | 'key', string | undefined>>>;
  readonly signal: AbortSignal;
}

/**
 * Asks a service for JSON, once. Rejects with `E2D_DISCOVERY` when it refuses to answer, has too
 * much to do, or says something else than it documents: a list that is not known is not empty (S1).
 */
export async function askService<T>(url: string, asked: Asked<T>): Promise<T> {
  const answer = await askIfThere(url, asked);
  if (answer !== null) return answer;
  throw unusable(`${asked.service} answers 404.`);
}

/** As `askService`, and resolves to null for what does not exist. */
export async function askIfThere<T>(url: string, asked: Asked<T>): Promise<T | null> {
  const { service, schema, whenDenied, deniedStatus } = asked;
  const { status, text } = await sendWithinRateLimit(url, asked);
  if (status >= 200 && status < 300) {
    const answer = schema.safeParse(jsonOrNull(text));
    if (answer.success) return answer.data;
    throw unusable(`${service} answers something else than it documents.`, {
      cause: answer.error,
    });
  }
  if (status === 429 || asked.isRateLimitError?.(jsonOrNull(text))) {
    throw unusable(`${service} answers ${status}: its rate limit is exceeded.`, {
      remedy: 'e2d retries automatically. If this continues, check what else uses this API.',
    });
  }
  if (status === 401 || status === 403 || status === deniedStatus) {
    throw unusable(`${service} answers ${status}.`, { remedy: whenDenied });
  }
  if (status === 404) return null;
  throw unusable(`${service} answers ${status}.`);
}

/** By server. They are shared because several loops of one node poll the same server. */
const rateLimits = new Map<string, RateLimit>();

async function sendWithinRateLimit(url: string, asked: Asked<unknown>): Promise<Answer> {
  const { origin } = new URL(url);
  const limit = rateLimits.get(origin) ?? new RateLimit(systemClock);
  rateLimits.set(origin, limit);
  if (limit.isBackingOff) {
    throw unusable(`${asked.service} asked e2d to pause its requests (Retry-After).`);
  }
  if (asked.intervalMs !== undefined) await limit.pace(asked.intervalMs, asked.signal);
  const answer = await send(url, asked);
  if (answer.status >= 400) limit.backOff(answer.headers);
  return answer;
}

function unusable(problem: string, details: { remedy?: string; cause?: unknown } = {}): E2dError {
  return new E2dError(problem, {
    code: 'E2D_DISCOVERY',
    remedy: 'e2d retries automatically.',
    ...details,
  });
}

interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

/**
 * Sends a request, and reads whatever is answered, within limits. `fetch` would not take an
 * authority of one's own, which Kubernetes has.
 */
export function send(
  url: string,
  asked: Pick<Asked<unknown>, 'headers' | 'sent' | 'tls' | 'signal'>,
): Promise<Answer> {
  const { tls = {}, signal, sent: { method, body } = { method: 'GET' } } = asked;
  const json = body === undefined ? null : JSON.stringify(body);
  const headers = json === null ? asked.headers : { ...asked.headers, ...jsonHeaders(json) };
  const request = url.startsWith('https:') ? requestSecure : requestPlain;
  return new Promise((resolve, reject) => {
    const either = deadline(timeoutMs, signal);
    const sent = request(
      url,
      { method, headers, ...tls, signal: either, agent: false },
      (answer) => {
        const chunks: Buffer[] = [];
        let bytes = 0;
        answer.on('error', reject);
        answer.on('data', (chunk: Buffer) => {
          bytes += chunk.length;
          if (bytes > mostBytes)
            answer.destroy(new Error(`the answer is longer than ${mostBytes} bytes`));
          else chunks.push(chunk);
        });
        answer.on('end', () => {
          const text = Buffer.concat(chunks).toString();
          resolve({ status: answer.statusCode ?? 0, headers: answer.headers, text });
        });
      },
    );
    sent.on('error', reject);
    sent.end(json ?? undefined);
  });
}

function jsonHeaders(json: string) {
  return { 'content-type': 'application/json', 'content-length': Buffer.byteLength(json) };
}
