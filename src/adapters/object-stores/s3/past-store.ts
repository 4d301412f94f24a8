import { utcSeconds } from '../../../../machines/backup/snapshot-id.ts';
import { systemClock } from '../../../base/clock/clock.ts';
import { readOnlyError, refuseFuture } from '../../../base/config/as-of.ts';
import type { S3Settings } from '../../../base/config/store-settings.ts';
import type { S3Location } from '../../../base/config/store-url.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { sanitize, truncateText } from '../../../base/errors/sanitize.ts';
import type { Bounds, OpenStore } from '../object-store.ts';
import { storeError } from '../store-error.ts';
import { openBucket, type S3Bucket } from './client.ts';
import { isPolicyDenial } from './errors.ts';
import { listVersions, type ObjectVersion, PastListing } from './past-listing.ts';
import { download } from './read.ts';
import { hasNoVersions } from './versions.ts';

interface Past {
  readonly objects: ReadonlyMap<string, ObjectVersion>;
  readonly caveats: readonly string[];
}

interface Scope {
  /** The prefix of all keys: '' or one that ends with a slash. */
  readonly root: string;
  readonly singleKey: string;
  readonly asOfMs: number;
}

/** Opens a versioned bucket as it was at a time. It lists the versions once, and cannot write. */
export async function openPastS3Store(
  location: S3Location & { readonly asOfMs: number },
  settings: S3Settings,
  cache: { past?: Past } = {},
): Promise<OpenStore> {
  refuseFuture(location, systemClock.wallTime().getTime());
  const bucket = await openBucket(location, settings);
  const { place, prefix, singleKey, asOfMs } = location;
  const root = prefix === '' ? '' : `${prefix}/`;
  const past = async (bounds: Bounds) => {
    cache.past ??= await readPast(bucket, { root, singleKey, asOfMs }, bounds);
    return cache.past;
  };
  const read = async (key: string, name: string, { signal }: Bounds) => {
    const versionId = (await past({ signal })).objects.get(key)?.VersionId;
    if (versionId === undefined) throw storeError('missing', { place, doing: `read "${name}"` });
    return download({ bucket, key, versionId, name, signal });
  };
  const refuse = () => Promise.reject(readOnlyError(place));
  return {
    objects: {
      place,
      async list(wanted, { except, after = '', signal }) {
        return [...(await past({ signal })).objects.values()]
          .filter(({ Key }) => Key.startsWith(root + wanted))
          .map(({ Key, Size }) => ({ key: Key.slice(root.length), sizeBytes: Size }))
          .filter(({ key }) => key > after && (except === undefined || !key.startsWith(except)));
      },
      read: (key, bounds) => read(root + key, key, bounds),
      create: refuse,
      replace: refuse,
      remove: refuse,
      close: () => bucket.s3.destroy(),
    },
    async single(bounds) {
      const version = (await past(bounds)).objects.get(singleKey);
      if (version === undefined) return null;
      return {
        name: singleKey,
        sizeBytes: version.Size,
        modifiedAt: version.LastModified.toISOString(),
        read: (readBounds) => read(singleKey, singleKey, readBounds),
      };
    },
    past: {
      caveats: () => cache.past?.caveats ?? [],
      reopen: () => openPastS3Store(location, settings, cache),
    },
  };
}

async function readPast(bucket: S3Bucket, scope: Scope, { signal }: Bounds): Promise<Past> {
  const { root, singleKey, asOfMs } = scope;
  const listing = new PastListing(asOfMs);
  await listing.add(listVersions(bucket, { prefix: root, signal })).catch((error: unknown) => {
    throw hasNoVersions(error) ? unversionedError(bucket, error) : error;
  });
  if (root !== '') {
    const versions = listVersions(bucket, { prefix: singleKey, isOneKey: true, signal });
    // For a role that is limited to the prefix, this key is not part of the backup store.
    await listing.add(versions).catch((error: unknown) => {
      if (!isPolicyDenial(error)) throw error;
    });
  }
  if (!listing.isVersioned) throw unversionedError(bucket);
  const objects = listing.objects();
  if (objects.size === 0) throw emptyError(bucket, listing);
  return { objects, caveats: expiryCaveats(listing.expiredKeys()) };
}

/** Only a warning: deleting a key that never existed leaves the same trace, and anyone can. */
function expiryCaveats(keys: readonly string[]): readonly string[] {
  const [first] = keys;
  if (first === undefined) return [];
  return [
    'Some objects were deleted after the as-of time and have no version left, such as ' +
      `"${sanitize(truncateText(first, 300))}" (${keys.length} in all). If their versions have ` +
      'expired, the backup may end earlier than it did then.',
  ];
}

function unversionedError({ place }: S3Bucket, cause?: unknown): E2dError {
  return new E2dError(`The backup store ${place} has no object versions.`, {
    code: 'E2D_BAD_CONFIG',
    remedy:
      'Check the bucket and the prefix. The as-of parameter needs a bucket that had versioning ' +
      'turned on at that time. Remove it to read the current objects.',
    cause,
  });
}

function emptyError({ place }: S3Bucket, { oldestMs }: PastListing): E2dError {
  const oldest = Number.isFinite(oldestMs)
    ? `Its oldest version is from ${utcSeconds(oldestMs)}.`
    : 'Only delete markers remain.';
  return new E2dError(
    `The backup store ${place} was empty at that time, or its versions have expired. ${oldest}`,
    {
      code: 'E2D_BAD_CONFIG',
      remedy: 'Set as-of to a time after the backups were written, and before they were deleted.',
    },
  );
}
