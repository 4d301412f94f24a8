import { z } from 'zod';
import { storeError } from '../store-error.ts';
import type { S3Bucket } from './client.ts';

/** Guards against endless pages. Each day of a busy change log leaves about 40 of them. */
const maxPages = 100_000;
const doing = 'list object versions';
/** The ID of whatever was written while versioning was off or suspended. */
const nullVersion = 'null';

const markerSchema = z.object({
  Key: z.string(),
  VersionId: z.string().default(nullVersion),
  IsLatest: z.boolean().default(false),
  LastModified: z.date(),
});
const versionSchema = markerSchema.extend({ Size: z.int().nonnegative() });
const pageSchema = z.object({
  IsTruncated: z.boolean(),
  NextKeyMarker: z.string().optional(),
  NextVersionIdMarker: z.string().optional(),
  Versions: z.array(versionSchema).default([]),
  DeleteMarkers: z.array(markerSchema).default([]),
});

export type ObjectVersion = z.infer<typeof versionSchema>;
type Entry = ObjectVersion | z.infer<typeof markerSchema>;

interface VersionsRequest {
  readonly prefix: string;
  /** Lists only the key that equals the prefix. */
  readonly isOneKey?: boolean;
  readonly signal: AbortSignal;
}

/** Yields the versions and delete markers under a prefix. S1: it lists all of them, or rejects. */
export async function* listVersions(
  bucket: S3Bucket,
  { prefix, isOneKey = false, signal }: VersionsRequest,
): AsyncGenerator<readonly Entry[]> {
  const failure = (detail: string) => storeError('failed', { place: bucket.place, doing, detail });
  const starts = new Set<string>();
  let from = {};
  while (starts.size < maxPages && !starts.has(JSON.stringify(from))) {
    starts.add(JSON.stringify(from));
    const request = { Bucket: bucket.name, Prefix: prefix, ...from };
    const { data: page } = pageSchema.safeParse(
      await bucket.call(doing, (options) => bucket.s3.listObjectVersions(request, options), signal),
    );
    if (page === undefined || (page.IsTruncated && !page.NextKeyMarker))
      throw failure('the response is not a complete listing of versions');
    // SeaweedFS also lists its directories, even those above the prefix.
    yield [...page.Versions, ...page.DeleteMarkers].filter(({ Key }) =>
      isOneKey ? Key === prefix : Key.startsWith(prefix) && !Key.endsWith('/'),
    );
    if (!page.IsTruncated || (isOneKey && page.NextKeyMarker !== prefix)) return;
    from = {
      KeyMarker: page.NextKeyMarker,
      VersionIdMarker: page.NextVersionIdMarker || undefined,
    };
  }
  throw failure('the listing never ends');
}

/**
 * Works out which version of each key was current at the start of a second. S3 dates versions to
 * the second, so whatever is dated that very second counts as later.
 */
export class PastListing {
  /** False if nothing that was listed was written or deleted with versioning turned on. */
  isVersioned = false;
  /** The time of the oldest version that was listed. */
  oldestMs = Number.POSITIVE_INFINITY;
  readonly #asOfMs: number;
  readonly #lastBefore = new Map<string, Entry>();
  readonly #writtenLater = new Set<string>();
  readonly #deletedLater = new Set<string>();

  constructor(asOfMs: number) {
    this.#asOfMs = asOfMs;
  }

  async add(pages: AsyncIterable<readonly Entry[]>): Promise<void> {
    for await (const page of pages) for (const entry of page) this.#addEntry(entry);
  }

  /** The objects that existed, by their keys in the bucket, in the order of a listing. */
  objects(): ReadonlyMap<string, ObjectVersion> {
    const versions = [...this.#lastBefore.values()].filter(isVersion);
    versions.sort((a, b) => (a.Key < b.Key ? -1 : 1));
    return new Map(versions.map((version) => [version.Key, version]));
  }

  /** The keys that were deleted later and have no version left, so that they may have existed. */
  expiredKeys(): readonly string[] {
    return [...this.#deletedLater].filter(
      (key) => !this.#lastBefore.has(key) && !this.#writtenLater.has(key),
    );
  }

  #addEntry(entry: Entry): void {
    const atMs = entry.LastModified.getTime();
    this.isVersioned ||= ![nullVersion, ''].includes(entry.VersionId);
    if (isVersion(entry)) this.oldestMs = Math.min(this.oldestMs, atMs);
    if (atMs >= this.#asOfMs) {
      (isVersion(entry) ? this.#writtenLater : this.#deletedLater).add(entry.Key);
      return;
    }
    const known = this.#lastBefore.get(entry.Key);
    if (known === undefined || supersedes(entry, known)) this.#lastBefore.set(entry.Key, entry);
  }
}

function isVersion(entry: Entry): entry is ObjectVersion {
  return 'Size' in entry;
}

/**
 * Of two versions with one date, S3 lists the newer first. Delete markers come in a separate list,
 * so a tie with one has no order unless either is the latest. The version then wins: an extra
 * object is verified like any other, but a missing one would lose data.
 */
function supersedes(entry: Entry, listedEarlier: Entry): boolean {
  const laterByMs = entry.LastModified.getTime() - listedEarlier.LastModified.getTime();
  if (laterByMs !== 0) return laterByMs > 0;
  if (entry.IsLatest !== listedEarlier.IsLatest) return entry.IsLatest;
  return isVersion(entry) && !isVersion(listedEarlier);
}
