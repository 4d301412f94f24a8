import { randomBytes } from 'node:crypto';
import type { Blob } from './blobs.ts';
import { S3ErrorResponse } from './s3-answer.ts';

export interface BucketObject {
  readonly key: string;
  readonly sizeBytes: number;
  readonly etag: string;
  readonly modifiedAt: Date;
  /** The upload's headers that are returned to readers. */
  readonly headers: Readonly<Record<string, string>>;
  /** The object's content, in order. */
  readonly blobs: readonly Blob[];
}

/** A version of a key. Without an object, it is a delete marker. */
export interface Version {
  readonly key: string;
  readonly id: string;
  readonly modifiedAt: Date;
  readonly object: BucketObject | null;
}

/** The header that marks a version as locked. */
export const retainUntilHeader = 'x-amz-object-lock-retain-until-date';
/** The header that names a storage class other than the standard one. */
export const storageClassHeader = 'x-amz-storage-class';

export interface UploadedPart {
  readonly etag: string;
  readonly blob: Blob;
}

export interface MultipartUpload {
  readonly id: string;
  readonly key: string;
  readonly initiatedAt: Date;
  readonly headers: Readonly<Record<string, string>>;
  readonly parts: Map<number, UploadedPart>;
}

export class Bucket {
  readonly objects = new Map<string, BucketObject>();
  readonly uploads = new Map<string, MultipartUpload>();
  /** The versions of each key, newest first. Null until versioning is enabled. */
  #versions: Map<string, readonly Version[]> | null = null;
  #staleListing: readonly BucketObject[] | null = null;
  /** Sorting a large bucket again for each page would take longer than S3 needs for the page. */
  #sorted: readonly BucketObject[] | null = null;

  /** As in S3, the objects that exist already keep the version ID `null`. */
  enableVersioning(): void {
    this.#versions ??= this.#allVersions();
  }

  /** All versions under a prefix, sorted by key and then newest first. */
  versions(prefix: string): readonly Version[] {
    return [...this.#allVersions()]
      .filter(([key]) => key.startsWith(prefix))
      .sort(([a], [b]) => compareKeys(a, b))
      .flatMap(([, versions]) => versions);
  }

  #allVersions(): Map<string, readonly Version[]> {
    const unversioned = (object: BucketObject): [string, Version[]] => {
      const { key, modifiedAt } = object;
      return [key, [{ key, id: 'null', modifiedAt, object }]];
    };
    return this.#versions ?? new Map([...this.objects.values()].map(unversioned));
  }

  /** Adds headers to the current version of an object, or removes those that are null. */
  setHeaders(key: string, changes: Readonly<Record<string, string | null>>): void {
    const before = this.object(key);
    const headers = Object.entries({ ...before.headers, ...changes }).flatMap(([name, value]) =>
      value === null ? [] : [[name, value] as const],
    );
    const object = { ...before, headers: Object.fromEntries(headers) };
    this.#show(key, object);
    const versions = this.#versions?.get(key) ?? [];
    this.#versions?.set(
      key,
      versions.map((version, at) => (at === 0 ? { ...version, object } : version)),
    );
  }

  /** What a listing shows, sorted as S3 sorts. */
  listed(prefix: string): readonly BucketObject[] {
    const objects = this.#staleListing ?? this.#sortedObjects();
    return objects.filter((each) => each.key.startsWith(prefix));
  }

  #sortedObjects(): readonly BucketObject[] {
    this.#sorted ??= [...this.objects.values()].sort((a, b) => compareKeys(a.key, b.key));
    return this.#sorted;
  }

  freezeListing(isStale: boolean): void {
    this.#staleListing = isStale ? this.#sortedObjects() : null;
  }

  object(key: string, versionId: string | null = null): BucketObject {
    if (versionId !== null) {
      const version = this.#allVersions()
        .get(key)
        ?.find(({ id }) => id === versionId);
      if (!version?.object) throw new S3ErrorResponse(404, 'NoSuchVersion');
      return version.object;
    }
    const found = this.objects.get(key);
    if (found === undefined) throw new S3ErrorResponse(404, 'NoSuchKey');
    return found;
  }

  upload(id: string, key: string): MultipartUpload {
    const found = this.uploads.get(id);
    if (found === undefined || found.key !== key) throw new S3ErrorResponse(404, 'NoSuchUpload');
    return found;
  }

  /** Atomic, so exactly one of several conditional writers wins. */
  put(object: BucketObject, onlyIfNone: boolean): void {
    const before = this.objects.get(object.key);
    if (before !== undefined && onlyIfNone) {
      throw new S3ErrorResponse(412, 'PreconditionFailed', 'the object exists');
    }
    this.#setCurrent({ key: object.key, modifiedAt: object.modifiedAt, object });
  }

  /** A delete without a version ID. With versioning it adds a delete marker, despite any lock. */
  remove(key: string, now = new Date()): void {
    this.#setCurrent({ key, modifiedAt: now, object: null });
  }

  /** Deletes a version permanently. If it was the current one, the previous one takes its place. */
  removeVersion(key: string, id: string): void {
    const versions = this.#allVersions().get(key) ?? [];
    const removed = versions.find((version) => version.id === id)?.object;
    if (removed?.headers[retainUntilHeader] !== undefined)
      throw new S3ErrorResponse(403, 'AccessDenied', 'the version is protected by object lock');
    const remaining = versions.filter((version) => version.id !== id);
    this.#versions?.set(key, remaining);
    this.#show(key, remaining[0]?.object ?? null);
    for (const blob of removed?.blobs ?? []) blob.drop();
  }

  #setCurrent(version: Omit<Version, 'id'>): void {
    const { key, object } = version;
    if (this.#versions === null) {
      for (const blob of this.objects.get(key)?.blobs ?? []) blob.drop();
    } else {
      const id = randomBytes(16).toString('hex');
      this.#versions.set(key, [{ ...version, id }, ...(this.#versions.get(key) ?? [])]);
    }
    this.#show(key, object);
  }

  #show(key: string, object: BucketObject | null): void {
    this.#sorted = null;
    if (object === null) this.objects.delete(key);
    else this.objects.set(key, object);
  }

  abort(id: string, key: string): void {
    const upload = this.upload(id, key);
    this.uploads.delete(id);
    for (const part of upload.parts.values()) part.blob.drop();
  }
}

export class Buckets {
  readonly #buckets = new Map<string, Bucket>();

  create(name: string): void {
    if (!this.#buckets.has(name)) this.#buckets.set(name, new Bucket());
  }

  get(name: string): Bucket {
    const bucket = this.#buckets.get(name);
    if (bucket === undefined) throw new S3ErrorResponse(404, 'NoSuchBucket');
    return bucket;
  }

  names(): readonly string[] {
    return [...this.#buckets.keys()];
  }
}

/** The ETag is random, as with S3's own encryption, so clients cannot treat it as a hash. */
export function newEtag(): string {
  return `"${randomBytes(16).toString('hex')}"`;
}

/** Reads an object from `start` up to but excluding `end`. */
export async function* readObject(
  object: BucketObject,
  start: number,
  end: number,
): AsyncGenerator<Buffer> {
  let offset = 0;
  for (const blob of object.blobs) {
    const from = Math.max(start - offset, 0);
    const to = Math.min(end - offset, blob.sizeBytes);
    if (from < to) yield* blob.read(from, to);
    offset += blob.sizeBytes;
  }
}

/** Compares keys by their bytes in UTF-8, as S3 does. For ASCII, comparing strings is the same. */
export function compareKeys(a: string, b: string): number {
  if (Buffer.byteLength(a) > a.length) return Buffer.compare(Buffer.from(a), Buffer.from(b));
  return a < b ? -1 : Number(a > b);
}
