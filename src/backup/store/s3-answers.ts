import { Readable } from 'node:stream';
import type { S3 } from '@aws-sdk/client-s3';
import { z } from 'zod';

/** The maximum response size. A listing page has 1,000 keys of at most 1 KiB, plus some markup. */
const MAX_RESPONSE_BYTES = 16 * 1024 * 1024;

/**
 * Aborts responses that are far larger than any valid one, because the SDK buffers a whole response
 * in memory. Object bodies are exempt, because their reader has its own limit.
 */
export function limitAnswers(s3: S3): void {
  s3.middlewareStack.add(
    (next, { commandName }) =>
      async (args) => {
        const output = await next(args);
        if (commandName !== 'GetObjectCommand') limitResponseBody(output.response);
        return output;
      },
    { step: 'deserialize', priority: 'low', name: 'limitAnswers' },
  );
}

const serverHeaderSchema = z.object({ headers: z.object({ server: z.string() }) });

/** Reports the `Server` header of each response that has one. The SDK does not pass it on. */
export function watchServerHeader(s3: S3, onServer: (server: string) => void): void {
  s3.middlewareStack.add(
    (next) => async (args) => {
      const output = await next(args);
      const server = serverHeaderSchema.safeParse(output.response).data?.headers.server;
      if (server !== undefined) onServer(server);
      return output;
    },
    { step: 'deserialize', priority: 'low', name: 'watchServerHeader' },
  );
}

/** Makes a response body fail if it is too large. */
export function limitResponseBody(response: unknown): void {
  if (hasBody(response)) response.body = limitedBody(response.body);
}

function hasBody(response: unknown): response is { body: Readable } {
  return (
    typeof response === 'object' &&
    response !== null &&
    'body' in response &&
    response.body instanceof Readable
  );
}

function limitedBody(body: Readable): Readable {
  return Readable.from(limitBytes(body, MAX_RESPONSE_BYTES), { objectMode: false });
}

async function* limitBytes(body: Readable, maxBytes: number): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const chunk of body as AsyncIterable<Uint8Array>) {
    bytes += chunk.length;
    if (bytes > maxBytes) throw Object.assign(new Error(), { name: 'AnswerTooLong' });
    yield chunk;
  }
}
