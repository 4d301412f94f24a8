import type { HeadObjectCommandOutput } from '@aws-sdk/client-s3';
import type { S3Bucket } from './s3-bucket.ts';
import { failureOf, s3Error } from './s3-errors.ts';
import { storeError } from './store-error.ts';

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
