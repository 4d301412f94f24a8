import { Readable } from 'node:stream';
import type { GetObjectCommandOutput } from '@aws-sdk/client-s3';
import { E2dError } from '../../errors/e2d-error.ts';
import { type ObjectResponse, resumableDownload } from './resumable-download.ts';
import type { S3Bucket } from './s3-bucket.ts';
import { failureOf, s3Error } from './s3-errors.ts';
import { storeError } from './store-error.ts';

export interface Download {
  readonly bucket: S3Bucket;
  readonly key: string;
  /** The name that the caller uses for the object. */
  readonly name: string;
  readonly signal: AbortSignal;
}

function errorContext({ bucket, name }: Download) {
  return { place: bucket.place, doing: `read "${name}"` };
}

function toObjectResponse(output: GetObjectCommandOutput, download: Download): ObjectResponse {
  if (!(output.Body instanceof Readable)) {
    throw storeError('failed', { ...errorContext(download), detail: 'the response has no body' });
  }
  return {
    body: output.Body,
    version: output.ETag ?? null,
    sizeBytes: output.ContentLength ?? null,
  };
}

/** Starts a download. Resolves when the response begins, which shows that the object exists. */
export async function download(target: Download): Promise<Readable> {
  const { bucket, key, signal } = target;
  const output = await bucket.call(
    errorContext(target).doing,
    (options) => bucket.s3.getObject({ Bucket: bucket.name, Key: key }, options),
    signal,
  );
  // SeaweedFS answers for a directory with an empty body and an empty ETag.
  if (output.ETag === '""' && output.ContentLength === 0) {
    toObjectResponse(output, target).body.destroy();
    throw storeError('missing', errorContext(target));
  }
  const resume = (offset: number, etag: string) => resumeDownload(target, offset, etag);
  return resumableDownload(toObjectResponse(output, target), {
    ...errorContext(target),
    signal,
    resume,
  });
}

/** Requests the rest of the object. The ETag detects whether it was replaced. */
async function resumeDownload(target: Download, offset: number, etag: string): Promise<Readable> {
  const { bucket, key, signal } = target;
  const rangeRequest = { Bucket: bucket.name, Key: key, Range: `bytes=${offset}-`, IfMatch: etag };
  try {
    const output = await bucket.send(
      (options) => bucket.s3.getObject(rangeRequest, options),
      signal,
    );
    const { body } = toObjectResponse(output, target);
    if (output.ContentRange?.startsWith(`bytes ${offset}-`) === true) return body;
    body.destroy();
    throw storeError('failed', {
      ...errorContext(target),
      detail: 'the service cannot resume a download',
    });
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof E2dError || failureOf(error).status !== 412) {
      throw s3Error(error, errorContext(target));
    }
    throw storeError('failed', {
      ...errorContext(target),
      cause: error,
      detail: 'the object was replaced during the download',
    });
  }
}
