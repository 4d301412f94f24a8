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
  #staleListing: readonly BucketObject[] | null = null;

  /** What a listing shows, sorted as S3 sorts. */
  listed(prefix: string): readonly BucketObject[] {
    const objects = this.#staleListing ?? [...this.objects.values()];
    return objects
      .filter((each) => each.key.startsWith(prefix))
      .sort((a, b) => compareKeys(a.key, b.key));
  }

  freezeListing(isStale: boolean): void {
    this.#staleListing = isStale ? [...this.objects.values()] : null;
  }

  object(key: string): BucketObject {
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
    this.objects.set(object.key, object);
    for (const blob of before?.blobs ?? []) blob.drop();
  }

  remove(key: string): void {
    const before = this.objects.get(key);
    this.objects.delete(key);
    for (const blob of before?.blobs ?? []) blob.drop();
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
