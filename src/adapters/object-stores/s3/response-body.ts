import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { S3 } from '@aws-sdk/client-s3';

/** The maximum response size. A listing page has 1,000 keys of at most 1 KiB, plus some markup. */
const MAX_RESPONSE_BYTES = 16 * 1024 * 1024;

/**
 * Reduces what the SDK buffers and parses. It aborts responses that are far larger than any valid
 * one. Object bodies are exempt, because their reader has its own limit.
 */
export function reduceResponses(s3: S3): void {
  s3.middlewareStack.add(
    (next, { commandName }) =>
      async (args) => {
        const output = await next(args);
        if (commandName !== 'GetObjectCommand') limitResponseBody(output.response);
        if (commandName === 'ListObjectsV2Command') trimListing(output.response);
        return output;
      },
    { step: 'deserialize', priority: 'low', name: 'reduceResponses' },
  );
}

/** Makes a response body fail if it is too large. */
export function limitResponseBody(response: unknown): void {
  if (hasBody(response)) response.body = limitedBody(response.body);
}

/** Keys cannot match this, because XML escapes their angle brackets. */
const unusedFields = /<(LastModified|ETag|StorageClass|Checksum\w+)>[^<]*<\/\1>/g;

/** Removes the fields that e2d does not use, because the SDK needs 30 ms to parse a full page. */
function trimListing(response: unknown): void {
  async function* trimmed(body: Readable): AsyncGenerator<Uint8Array> {
    const xml = (await buffer(body)).toString('latin1');
    yield Buffer.from(xml.replace(unusedFields, ''), 'latin1');
  }
  if (hasBody(response)) response.body = Readable.from(trimmed(response.body));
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
