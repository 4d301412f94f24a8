import type { CompletedPart } from '@aws-sdk/client-s3';
import { anySignal, deadline } from '../../clock/deadline.ts';
import { abortable, type Part, splitIntoParts } from './parts.ts';
import { untilAborted } from './retry.ts';
import type { CallOptions, S3Bucket } from './s3-bucket.ts';
import { checksumHeader, isConfirmed, putObject, requireEtag } from './s3-put.ts';
import {
  type FinalRequest,
  type NewS3Object,
  writeOnce,
  writerMetadataKey,
} from './s3-write-once.ts';

/**
 * The time limit for clean-up after a failure. The caller's signal cannot serve here, because it
 * may have aborted.
 */
const CLEANUP_TIMEOUT_MS = 10_000;

/**
 * Uploads a body, in a single request if it fits in one part. The next part is filled while one is
 * being sent, and no other data is held in memory. The SDK's own `Upload` is not used, because it
 * leaves requests running after an abort, and rejects before it has cleaned up. Resolves to whether
 * the service verified all of the data by checksum.
 */
export async function upload(
  body: AsyncIterable<Uint8Array>,
  target: NewS3Object,
  expectedBytes?: number,
): Promise<boolean> {
  const { bucket, key, writer, signal } = target;
  const failed = new AbortController();
  const combinedSignal = anySignal([signal, failed.signal]);
  const parts = splitIntoParts(abortable(body, combinedSignal), expectedBytes);
  const first = await parts.next();
  if (first.done === true) return false;
  if (!first.value.isLast) return uploadParts(first.value, parts, { ...target, failed });
  const object = { Key: key, Body: first.value.bytes, Metadata: { [writerMetadataKey]: writer } };
  let isVerified = false;
  const send: FinalRequest['send'] = async (condition) => {
    isVerified = await putObject(bucket, { ...object, ...condition }, signal);
  };
  await writeOnce(target, { send, isMultipart: false });
  return isVerified;
}

interface PartsTarget extends NewS3Object {
  /** Aborted when a part fails, to stop waiting for the body. */
  readonly failed: AbortController;
}

async function uploadParts(
  first: Part,
  rest: AsyncGenerator<Part>,
  target: PartsTarget,
): Promise<boolean> {
  const { bucket, key, signal } = target;
  // A large upload cannot be repeated, so it does not try out CRC-32 on an unknown service.
  const kind = bucket.checksum ?? 'md5';
  const UploadId = await beginMultipartUpload(
    target,
    kind === 'crc32' ? { ChecksumAlgorithm: 'CRC32' } : {},
  );
  let arePartsVerified = true;
  const upload = { Bucket: bucket.name, Key: key, UploadId };
  const sent: CompletedPart[] = [];
  const send = async ({ number: PartNumber, bytes: Body }: Part) => {
    const checksum = checksumHeader(kind, Body);
    const part = { ...upload, ...checksum, PartNumber, Body };
    const response = await bucket.send((options) => bucket.s3.uploadPart(part, options), signal);
    arePartsVerified &&= isConfirmed(checksum, response);
    sent.push({ PartNumber, ETag: response.ETag, ChecksumCRC32: checksum.ChecksumCRC32 });
  };
  let sending: Promise<void> = Promise.resolve();
  const start = (part: Part) => {
    sending = send(part);
    sending.catch((error: unknown) => target.failed.abort(error));
  };
  try {
    start(first);
    for await (const part of rest) {
      await sending;
      start(part);
    }
    await sending;
    const all = { ...upload, MultipartUpload: { Parts: sent } };
    const finish: FinalRequest['send'] = async (condition) => {
      const request = { ...all, ...condition };
      const complete = (options: CallOptions) =>
        bucket.s3.completeMultipartUpload(request, options);
      requireEtag(await bucket.send(complete, signal));
    };
    // After a conflict, AWS requires a new upload. That is left to the caller, who has the body.
    await writeOnce(target, { send: finish, isMultipart: true });
    return arePartsVerified;
  } catch (error) {
    await sending.catch(() => {});
    await abortUpload(bucket, key, UploadId);
    throw error;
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
    setTimeout(() => cleanupController.abort(), CLEANUP_TIMEOUT_MS).unref();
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
  const options = { abortSignal: deadline(CLEANUP_TIMEOUT_MS) };
  await bucket.s3.abortMultipartUpload(upload, options).catch(() => {});
}
