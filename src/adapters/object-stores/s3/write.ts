import { createHash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import type { CompletedPart, PutObjectCommandInput } from '@aws-sdk/client-s3';
import { deadline } from '../../../base/clock/deadline.ts';
import type { CreateBounds } from '../object-store.ts';
import { untilAborted, withRetries } from '../retry.ts';
import { storeError } from '../store-error.ts';
import {
  type Part,
  type PartReceiver,
  uploadCleanupTimeoutMs,
  uploadInParts,
} from '../transfer.ts';
import type { CallOptions, ChecksumKind, S3Bucket } from './client.ts';
import { failureOf, isConditionUnsupported, isConflict, isOutcomeUnknown } from './errors.ts';
import { headObject, type S3Target } from './read.ts';

/**
 * Uploads a body, in a single request if it fits in one part. The SDK's own `Upload` is not used,
 * because it leaves requests running after an abort, and rejects before it has cleaned up. Resolves
 * to whether the service verified all of the data by checksum.
 */
export async function upload(
  body: AsyncIterable<Uint8Array>,
  target: NewS3Object,
  bounds: CreateBounds,
): Promise<boolean> {
  const receiver = new S3Upload(target);
  await uploadInParts(body, receiver, bounds);
  return receiver.isVerified;
}

class S3Upload implements PartReceiver {
  isVerified = true;
  readonly #target: NewS3Object;
  readonly #sent: CompletedPart[] = [];
  #multipart: { readonly id: string; readonly kind: ChecksumKind } | null = null;

  constructor(target: NewS3Object) {
    this.#target = target;
  }

  send(part: Part): Promise<void> {
    return part.number === 1 && part.isLast ? this.#sendWhole(part.bytes) : this.#sendPart(part);
  }

  async discard(): Promise<void> {
    const { bucket, key } = this.#target;
    if (this.#multipart !== null) await abortUpload(bucket, key, this.#multipart.id);
  }

  #sendWhole(Body: Buffer): Promise<void> {
    const { bucket, key, writer, signal } = this.#target;
    const object = { Key: key, Body, Metadata: { [writerMetadataKey]: writer } };
    // If the response is lost, the object may be stored without a confirmed checksum.
    this.isVerified = false;
    const send: FinalRequest['send'] = async (condition) => {
      this.isVerified = await putObject(bucket, { ...object, ...condition }, signal);
    };
    return writeOnce(this.#target, { send, isMultipart: false });
  }

  async #sendPart({ number: PartNumber, bytes: Body, isLast }: Part): Promise<void> {
    const { bucket, key, signal } = this.#target;
    this.#multipart ??= await this.#begin();
    const upload = { Bucket: bucket.name, Key: key, UploadId: this.#multipart.id };
    const checksum = checksumHeader(this.#multipart.kind, Body);
    const part = { ...upload, ...checksum, PartNumber, Body };
    const response = await bucket.send((options) => bucket.s3.uploadPart(part, options), signal);
    this.isVerified &&= isConfirmed(checksum, response);
    this.#sent.push({ PartNumber, ETag: response.ETag, ChecksumCRC32: checksum.ChecksumCRC32 });
    if (!isLast) return;
    const finish: FinalRequest['send'] = async (condition) => {
      const request = { ...upload, MultipartUpload: { Parts: this.#sent }, ...condition };
      const complete = (options: CallOptions) =>
        bucket.s3.completeMultipartUpload(request, options);
      requireEtag(await bucket.send(complete, signal));
    };
    // After a conflict, AWS requires a new upload. That is left to the caller, who has the body.
    await writeOnce(this.#target, { send: finish, isMultipart: true });
  }

  async #begin() {
    // A large upload cannot be repeated, so it does not try out CRC-32 on an unknown service.
    const kind = this.#target.bucket.checksum ?? 'md5';
    const id = await beginMultipartUpload(
      this.#target,
      kind === 'crc32' ? { ChecksumAlgorithm: 'CRC32' } : {},
    );
    return { id, kind };
  }
}

/**
 * Begins a multipart upload and returns its ID. When the signal aborts meanwhile, the upload is
 * aborted as soon as its ID is known.
 */
async function beginMultipartUpload(
  { bucket, key, writer, signal }: NewS3Object,
  checksumOptions: { readonly ChecksumAlgorithm?: 'CRC32' },
): Promise<string> {
  const cleanupController = new AbortController();
  const scheduleAbort = () => {
    setTimeout(() => cleanupController.abort(), uploadCleanupTimeoutMs).unref();
  };
  signal.addEventListener('abort', scheduleAbort, { once: true });
  const Metadata = { [writerMetadataKey]: writer };
  const creating = bucket.s3
    .createMultipartUpload(
      { Bucket: bucket.name, Key: key, Metadata, ...bucket.encryption, ...checksumOptions },
      { abortSignal: cleanupController.signal },
    )
    .then(({ UploadId }) => {
      if (UploadId === undefined) throw new Error('The service returned no upload ID.');
      return UploadId;
    });
  try {
    return await untilAborted(creating, signal);
  } catch (error) {
    if (signal.aborted) void creating.then((id) => abortUpload(bucket, key, id)).catch(() => {});
    throw error;
  } finally {
    if (!signal.aborted) signal.removeEventListener('abort', scheduleAbort);
  }
}

/** Aborts a multipart upload. If that fails, `S3Store.cleanUp` removes it after a day. */
async function abortUpload(bucket: S3Bucket, Key: string, UploadId: string): Promise<void> {
  const upload = { Bucket: bucket.name, Key, UploadId };
  const options = { abortSignal: deadline(uploadCleanupTimeoutMs) };
  await bucket.s3.abortMultipartUpload(upload, options).catch(() => {});
}

/** The metadata key by which a writer recognizes its own object after a lost response. */
const writerMetadataKey = 'e2d-writer';

interface NewS3Object extends S3Target {
  /** Unique to one call of `create`. */
  readonly writer: string;
}

interface FinalRequest {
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
async function writeOnce(object: NewS3Object, request: FinalRequest): Promise<void> {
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

export interface ChecksumHeader {
  readonly ChecksumCRC32?: string | undefined;
  readonly ContentMD5?: string;
}

export function checksumHeader(kind: ChecksumKind, body: Buffer): ChecksumHeader {
  if (kind === 'md5') return { ContentMD5: createHash('md5').update(body).digest('base64') };
  const sum = Buffer.alloc(4);
  sum.writeUInt32BE(crc32(body));
  return { ChecksumCRC32: sum.toString('base64') };
}

/** A service that has verified a CRC-32 repeats it in its response. */
function isConfirmed(sent: ChecksumHeader, response: ChecksumHeader): boolean {
  return sent.ChecksumCRC32 !== undefined && response.ChecksumCRC32 === sent.ChecksumCRC32;
}

/** Any server may answer 200, but only one that stored the object returns its ETag. */
function requireEtag({ ETag }: { readonly ETag?: string | undefined }): void {
  if (ETag === undefined) throw Object.assign(new Error(), { name: 'ResponseWithoutETag' });
}

export interface Put extends Pick<PutObjectCommandInput, 'Metadata' | 'IfNoneMatch'> {
  readonly Key: string;
  readonly Body: Buffer;
}

/**
 * Writes an object in one request, always with a checksum: a bucket with object lock requires one.
 * Resolves to whether the service confirmed the checksum. Rejects as the SDK does.
 */
export async function putObject(bucket: S3Bucket, put: Put, signal: AbortSignal): Promise<boolean> {
  const send = (kind: ChecksumKind) =>
    putWithChecksum(bucket, { ...put, checksum: checksumHeader(kind, put.Body) }, signal);
  if (bucket.checksum !== null) return send(bucket.checksum);
  let isVerified: boolean;
  try {
    isVerified = await send('crc32');
  } catch (error) {
    const { status } = failureOf(error);
    if (status !== 400 && status !== 501) throw error;
    isVerified = await send('md5');
  }
  bucket.checksum = isVerified ? 'crc32' : 'md5';
  return isVerified;
}

/** As `putObject`, with the given checksum. Retries a conflict with another write, as AWS asks. */
export async function putWithChecksum(
  bucket: S3Bucket,
  { checksum, ...put }: Put & { readonly checksum: ChecksumHeader },
  signal: AbortSignal,
): Promise<boolean> {
  const request = { Bucket: bucket.name, ...bucket.encryption, ...put, ...checksum };
  const send = () => bucket.send((options) => bucket.s3.putObject(request, options), signal);
  const response = await withRetries(send, { signal, mayPass: isConflict });
  requireEtag(response);
  return isConfirmed(checksum, response);
}
