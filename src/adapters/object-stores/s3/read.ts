import { Readable } from 'node:stream';
import type { GetObjectCommandOutput, HeadObjectCommandOutput } from '@aws-sdk/client-s3';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import type { Page, PageRequest } from '../list-pages.ts';
import { storeError } from '../store-error.ts';
import { type ObjectResponse, resumableDownload } from '../transfer.ts';
import type { S3Bucket } from './client.ts';
import { failureOf, s3Error } from './errors.ts';

export interface S3Target {
  readonly bucket: S3Bucket;
  readonly key: string;
  /** The action to name in an error, as the end of "cannot ...". */
  readonly doing: string;
  readonly signal: AbortSignal;
}

/** Returns the headers of an object, or null if there is none. Throws if that is unknown. */
export async function headObject(target: S3Target): Promise<HeadObjectCommandOutput | null> {
  const { bucket, key, doing, signal } = target;
  const object = { Bucket: bucket.name, Key: key };
  try {
    const found = await bucket.send((options) => bucket.s3.headObject(object, options), signal);
    if (found.ETag !== undefined && found.LastModified !== undefined) return found;
    const detail = 'the response describes no object; this may not be an S3 service';
    throw storeError('failed', { place: bucket.place, doing, detail });
  } catch (error) {
    if (failureOf(error).status === 404) return null;
    signal.throwIfAborted();
    const reason = failureOf(error).status === 403 ? await fetchDenialError(target) : null;
    throw s3Error(reason ?? error, { place: bucket.place, doing });
  }
}

/** A response to HEAD has no body, so only a GET tells a wrong secret from a missing permission. */
async function fetchDenialError({ bucket, key, signal }: S3Target): Promise<unknown> {
  const firstByte = { Bucket: bucket.name, Key: key, Range: 'bytes=0-0' };
  try {
    const { Body } = await bucket.send(
      (options) => bucket.s3.getObject(firstByte, options),
      signal,
    );
    await Body?.transformToWebStream().cancel();
    return null;
  } catch (error) {
    signal.throwIfAborted();
    return failureOf(error).status === 403 ? error : null;
  }
}

const notAListingDetail = 'the response is not a listing; this may not be an S3 service';
const incompleteDetail = 'the response is incomplete';

/** Requests one page of a listing. `doing` is the end of "cannot ..." in an error. */
export async function listS3Page(
  bucket: S3Bucket,
  { prefix, from, token, pageSize, signal }: PageRequest,
  doing: string,
): Promise<Page> {
  const failure = (detail: string) => storeError('failed', { place: bucket.place, doing, detail });
  const start = token === undefined ? { StartAfter: from } : { ContinuationToken: token };
  const request = { Bucket: bucket.name, Prefix: prefix, MaxKeys: pageSize, ...start };
  const page = await bucket.call(
    doing,
    (options) => bucket.s3.listObjectsV2(request, options),
    signal,
  );
  // S1: a response from a captive portal or another service has neither field, and must not count
  // as an empty listing.
  if (!page.Name || page.IsTruncated === undefined) throw failure(notAListingDetail);
  const objects = (page.Contents ?? []).map(({ Key, Size = -1 }) => {
    if (Key === undefined || !Number.isSafeInteger(Size) || Size < 0)
      throw failure(incompleteDetail);
    return { key: Key, sizeBytes: Size };
  });
  const next = page.IsTruncated ? page.NextContinuationToken : null;
  if (next === undefined) throw failure(incompleteDetail);
  return { objects, token: next, isInDirectoryOrder: bucket.server.startsWith('SeaweedFS') };
}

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
