import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import type { HiddenResult, HiddenSearch } from '../object-store.ts';
import { storeError } from '../store-error.ts';
import type { S3Bucket } from './client.ts';
import { failureOf, isConditionUnsupported } from './errors.ts';
import type { SingleObjectFinder } from './single-object.ts';

/** Guards against a service that returns pages forever. */
const maxPages = 1_000;
const doing = 'list object versions';

interface Store {
  readonly bucket: S3Bucket;
  /** The prefix of all keys: '' or one that ends with a slash. */
  readonly root: string;
  readonly single: SingleObjectFinder;
}

/** Implements `OpenStore.findHidden`. */
export async function findHidden(
  { bucket, root, single }: Store,
  search: HiddenSearch,
): Promise<HiddenResult> {
  const unchecked = single.isOutOfScope
    ? [
        `The role can neither read nor list the key "${single.key}", where the original e2d kept ` +
          'its snapshot. e2d assumes that there is none.',
      ]
    : [];
  let key: string | null;
  try {
    key = await firstHidden(bucket, root, search);
  } catch (error) {
    if (hasNoVersions(error)) return { key: null, denial: null, unchecked };
    if (!isDenied(error)) throw error;
    return { key: null, denial: textOf(error), unchecked };
  }
  if (key === null && !single.isOutOfScope && (await isHidden(bucket, single.key, search)))
    key = single.key;
  return { key, denial: null, unchecked };
}

async function firstHidden(
  bucket: S3Bucket,
  root: string,
  { isWanted, except, signal }: HiddenSearch,
): Promise<string | null> {
  // The delete marker of a key can be on one page, and its versions on the next.
  const deleted = new Set<string | undefined>();
  let from = {};
  for (let pages = 1; pages <= maxPages; pages += 1) {
    const request = { Bucket: bucket.name, Prefix: root, ...from };
    const page = await bucket.call(
      doing,
      (options) => bucket.s3.listObjectVersions(request, options),
      signal,
    );
    for (const { Key = '', IsLatest } of page.DeleteMarkers ?? []) {
      if (IsLatest === true && isWanted(Key.slice(root.length))) deleted.add(Key);
    }
    const hidden = page.Versions?.find(({ Key }) => deleted.has(Key))?.Key;
    if (hidden !== undefined) return hidden;
    // A service that ignores `?versions` sends a plain listing, which has no key marker.
    const { NextKeyMarker: KeyMarker, NextVersionIdMarker: VersionIdMarker } = page;
    if (page.IsTruncated !== true || !KeyMarker) return null;
    from = KeyMarker.startsWith(root + except)
      ? { KeyMarker: `${root}${except}\u{10ffff}` }
      : { KeyMarker, VersionIdMarker };
  }
  throw storeError('failed', { place: bucket.place, doing, detail: 'the listing never ends' });
}

/** Checks one key outside the prefix, whose versions the role need not be allowed to list. */
async function isHidden(bucket: S3Bucket, key: string, { signal }: HiddenSearch): Promise<boolean> {
  const request = { Bucket: bucket.name, Prefix: key, MaxKeys: 100 };
  try {
    const { DeleteMarkers = [], Versions = [] } = await bucket.call(
      doing,
      (options) => bucket.s3.listObjectVersions(request, options),
      signal,
    );
    const isDeleted = DeleteMarkers.some(({ Key, IsLatest }) => Key === key && IsLatest === true);
    return isDeleted && Versions.some(({ Key }) => Key === key);
  } catch (error) {
    if (isDenied(error)) return false;
    throw error;
  }
}

function isDenied(error: unknown): boolean {
  return error instanceof E2dError && failureOf(error.cause).status === 403;
}

/** A service without versioning rejects the request as it rejects any unknown feature. */
export function hasNoVersions(error: unknown): boolean {
  if (!(error instanceof E2dError)) return false;
  const { status } = failureOf(error.cause);
  return status === 404 || status === 405 || isConditionUnsupported(error.cause);
}
