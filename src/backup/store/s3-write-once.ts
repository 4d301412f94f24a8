import { failureOf, isConditionUnsupported, isOutcomeUnknown } from './s3-errors.ts';
import { headObject, type S3Target } from './s3-head.ts';
import { storeError } from './store-error.ts';

/** The metadata key by which a writer recognizes its own object after a lost response. */
export const writerMetadataKey = 'e2d-writer';

export interface NewS3Object extends S3Target {
  /** Unique to one call of `create`. */
  readonly writer: string;
}

export interface FinalRequest {
  /** Sends the request that makes the object visible. */
  readonly send: (condition: { readonly IfNoneMatch?: '*' }) => Promise<unknown>;
  readonly isMultipart: boolean;
}

const ifAbsent = { IfNoneMatch: '*' } as const;

/**
 * Creates an object unless its key exists (S6). Some services ignore `If-None-Match`, and some
 * enforce it only for single requests. So the key is checked first, except for a single request to
 * a service that was seen to enforce the condition.
 */
export async function writeOnce(object: NewS3Object, request: FinalRequest): Promise<void> {
  const { bucket, doing, signal } = object;
  const isEnforced = bucket.conditions === 'enforced' && !request.isMultipart;
  if (!isEnforced && (await headObject(object)) !== null) {
    throw storeError('exists', { place: bucket.place, doing });
  }
  try {
    await (isEnforced ? request.send(ifAbsent) : sendWithFallback(object, request));
  } catch (error) {
    signal.throwIfAborted();
    await rethrowUnlessWritten(error, object);
  }
}

async function sendWithFallback(object: NewS3Object, request: FinalRequest): Promise<void> {
  const { bucket } = object;
  if (bucket.conditions === 'missing') {
    await request.send({});
    return;
  }
  try {
    await request.send(ifAbsent);
  } catch (error) {
    if (!isConditionUnsupported(error)) throw error;
    await request.send({});
    if (!request.isMultipart) bucket.conditions ??= 'missing';
    return;
  }
  if (!request.isMultipart) await repeatToTestCondition(object, request);
}

/**
 * Repeats a write that has succeeded. A service that enforces the condition refuses it, and any
 * other stores the same bytes again.
 */
async function repeatToTestCondition(
  { bucket, key }: NewS3Object,
  { send }: FinalRequest,
): Promise<void> {
  // A node deletes a command that it has carried out, and a repeated write could bring it back.
  if (bucket.conditions !== null || key.endsWith('/_command.json')) return;
  try {
    await send(ifAbsent);
    bucket.conditions ??= 'missing';
  } catch (error) {
    // The object is stored. After any other error, the next write repeats the test.
    if (failureOf(error).status === 412) bucket.conditions = 'enforced';
  }
}

/** A request that was retried may have been refused because its own first attempt succeeded. */
async function rethrowUnlessWritten(error: unknown, object: NewS3Object): Promise<void> {
  const isRefused = failureOf(error).status === 412;
  if (!isRefused && !isOutcomeUnknown(error)) throw error;
  const found = await headObject(object).catch((headError: unknown) => {
    throw isRefused ? headError : error;
  });
  const writer = found?.Metadata?.[writerMetadataKey];
  if (writer === object.writer) return;
  const context = { place: object.bucket.place, doing: object.doing };
  if (writer !== undefined) throw storeError('exists', context);
  if (!isRefused || (found !== null && !isOutcomeUnknown(error))) throw error;
  const detail = 'the service refused the write, but does not show who wrote the object';
  throw storeError('failed', { ...context, detail });
}
