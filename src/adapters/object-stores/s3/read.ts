import { Readable } from 'node:stream';
import type { GetObjectCommandOutput, HeadObjectCommandOutput } from '@aws-sdk/client-s3';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import type { Page, PageRequest } from '../list-pages.ts';
import { storeError } from '../store-error.ts';
import { type ObjectResponse, resumableDownload } from '../transfer.ts';
import type { S3Bucket } from './client.ts';
import { failureOf, isPolicyDenial, isRejection, s3Error } from './errors.ts';

export interface S3Target {
  readonly bucket: S3Bucket;
  readonly key: string;
  /** The action to name in an error, as the end of "cannot ...". */
  readonly doing: string;
  readonly signal: AbortSignal;
}

/** Returns the headers of an object, or null if there is none. Throws if that is unknown. */
export function headObject(target: S3Target): Promise<HeadObjectCommandOutput | null> {
  return requestHead(target).catch((error: unknown) => nullIfDeniedAsMissing(error, target));
}

/** As `headObject`, but rejects on every denial. */
export async function requestHead(target: S3Target): Promise<HeadObjectCommandOutput | null> {
  const { bucket, key, doing, signal } = target;
  const object = { Bucket: bucket.name, Key: key };
  try {
    const found = await bucket.send((options) => bucket.s3.headObject(object, options), signal);
    if (found.ETag !== undefined && found.LastModified !== undefined) return found;
    const detail = 'the response describes no object; this may not be an S3 service';
    throw storeError('failed', { place: bucket.place, doing, detail });
  } catch (error) {
    const { status } = failureOf(error);
    if (status === 404) return null;
    signal.throwIfAborted();
    const reason = status === 400 || status === 403 ? await fetchDenialError(target) : null;
    throw s3Error(reason ?? error, { place: bucket.place, doing });
  }
}

const maxEmptyPages = 100;

/** Asks a listing whether a key exists. A key sorts before all others that start with it. */
export async function isListed(target: S3Target): Promise<boolean | 'denied'> {
  const { bucket, key, doing, signal } = target;
  let request: PageRequest = { prefix: key, pageSize: 1, signal };
  try {
    // A page may be empty although more follow, for example after many delete markers.
    for (let pages = 1; pages <= maxEmptyPages; pages += 1) {
      const { objects, token } = await listS3Page(bucket, request, doing);
      if (objects.length > 0 || token === null) return objects[0]?.key === key;
      request = { ...request, token };
    }
  } catch (error) {
    if (isPolicyDenial(error)) return 'denied';
    throw error;
  }
  throw storeError('failed', { place: bucket.place, doing, detail: 'the listing never ends' });
}

/** S3 answers 403 for a missing key unless the role may list the bucket, not only a prefix. */
async function nullIfDeniedAsMissing(error: unknown, target: S3Target): Promise<null> {
  if (isPolicyDenial(error) && (await isListed(target)) === false) return null;
  throw error;
}

/** A response to HEAD has no body, so only a GET tells bad credentials from other causes. */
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
    return isRejection(failureOf(error)) ? error : null;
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
  /** Absent for the current version. */
  readonly versionId?: string;
  /** The name that the caller uses for the object. */
  readonly name: string;
  readonly signal: AbortSignal;
}

function objectOf({ bucket, key, versionId }: Download) {
  return { Bucket: bucket.name, Key: key, VersionId: versionId };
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
  const { bucket, versionId, signal } = target;
  const { doing } = errorContext(target);
  const output = await bucket
    .call(doing, (options) => bucket.s3.getObject(objectOf(target), options), signal)
    .catch((error: unknown) => {
      // A listing of the current objects says nothing about an old version.
      if (versionId !== undefined) throw error;
      return nullIfDeniedAsMissing(error, { ...target, doing });
    });
  if (output === null) throw storeError('missing', errorContext(target));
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
  const { bucket, versionId, signal } = target;
  // A version cannot be replaced, so it needs no condition.
  const IfMatch = versionId === undefined ? etag : undefined;
  const rangeRequest = { ...objectOf(target), Range: `bytes=${offset}-`, IfMatch };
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
