import { randomUUID } from 'node:crypto';
import type { Readable } from 'node:stream';
import { changeLogDirectory } from '../../../../machines/backup/change-log-segments.ts';
import { parseSnapshotId } from '../../../../machines/backup/snapshot-id.ts';
import type { S3Settings } from '../../../base/config/store-settings.ts';
import type { S3Location } from '../../../base/config/store-url.ts';
import { listPages, type PageRequest } from '../list-pages.ts';
import type {
  Bounds,
  ConditionOutcome,
  CreateBounds,
  ListBounds,
  ObjectStore,
  OpenStore,
  StoredObject,
} from '../object-store.ts';
import { TrackedBody } from '../source.ts';
import { listAction, refuseReplacing } from '../store-error.ts';
import { type CallOptions, openBucket, type S3Bucket } from './client.ts';
import { failureOf, isConditionUnsupported, s3Error } from './errors.ts';
import { download, listS3Page } from './read.ts';
import { SingleObjectFinder } from './single-object.ts';
import { findHidden } from './versions.ts';
import { checksumHeader, putObject, putWithChecksum, upload } from './write.ts';

/** A multipart upload older than this was abandoned after a crash or a lost connection. */
const STALE_UPLOAD_MS = 24 * 3_600_000;
/** The most pages of unfinished uploads that one clean-up reads. */
const MAX_PAGES = 1_000;

export interface S3Store extends OpenStore {
  /**
   * Aborts multipart snapshot uploads that started more than a day before `nowMs` (Unix time). They
   * cost money, and listings do not show them. Resolves to their count.
   */
  cleanUp(nowMs: number, bounds: Bounds): Promise<number>;
}

/** Opens the bucket without contacting the service. Rejects if the signing region is unknown. */
export async function openS3Store(location: S3Location, settings: S3Settings): Promise<S3Store> {
  const bucket = await openBucket(location, settings);
  const root = location.prefix === '' ? '' : `${location.prefix}/`;
  const objects = new S3Objects(bucket, root);
  const single = new SingleObjectFinder(bucket, location);
  return {
    objects,
    single: (bounds) => single.find(bounds),
    findHidden: (search) => findHidden({ bucket, root, single }, search),
    cleanUp: (nowMs, bounds) => objects.cleanUp(nowMs, bounds),
  };
}

class S3Objects implements ObjectStore {
  readonly place: string;
  readonly #bucket: S3Bucket;
  /** The prefix of all keys: '' or one that ends with a slash. */
  readonly #root: string;

  constructor(bucket: S3Bucket, root: string) {
    this.#bucket = bucket;
    this.place = bucket.place;
    this.#root = root;
  }

  list(prefix: string, bounds: ListBounds): Promise<readonly StoredObject[]> {
    const page = (request: PageRequest) => listS3Page(this.#bucket, request, listAction(prefix));
    return listPages({ place: this.place, root: this.#root, page }, prefix, bounds);
  }

  read(key: string, { signal }: Bounds): Promise<Readable> {
    return download({ bucket: this.#bucket, key: this.#root + key, name: key, signal });
  }

  async create(
    key: string,
    body: AsyncIterable<Uint8Array>,
    bounds: CreateBounds,
  ): Promise<boolean> {
    const { signal } = bounds;
    const source = new TrackedBody(body);
    const doing = `write "${key}"`;
    const object = { bucket: this.#bucket, key: this.#root + key, doing, signal };
    try {
      return await upload(source, { ...object, writer: randomUUID() }, bounds);
    } catch (error) {
      signal.throwIfAborted();
      source.throwIfFailed();
      throw s3Error(error, { place: this.place, doing });
    }
  }

  async replace(key: string, text: string, { signal }: Bounds): Promise<void> {
    refuseReplacing(key, this.place);
    const object = { Key: this.#root + key, Body: Buffer.from(text) };
    const put = () => putObject(this.#bucket, object, signal);
    await this.#bucket.call(`write "${key}"`, put, signal);
  }

  probeCondition(key: string, { signal }: Bounds): Promise<ConditionOutcome> {
    const bucket = this.#bucket;
    const object = { Key: this.#root + key, Body: Buffer.from(key) };
    const probe = async (): Promise<ConditionOutcome> => {
      try {
        await putObject(bucket, { ...object, IfNoneMatch: '*' }, signal);
        return 'written';
      } catch (error) {
        if (isConditionUnsupported(error)) {
          // If this fails too, the condition was not the reason.
          await putObject(bucket, object, signal);
          return 'unsupported';
        }
        if (failureOf(error).status !== 412) throw error;
        bucket.conditions = 'enforced';
        return 'refused';
      }
    };
    return bucket.call(`write "${key}"`, probe, signal);
  }

  probeChecksum(key: string, { signal }: Bounds): Promise<boolean> {
    const bucket = this.#bucket;
    const checksum = checksumHeader(bucket.checksum ?? 'md5', Buffer.from('other bytes'));
    const object = { Key: this.#root + key, Body: Buffer.from(key), checksum };
    const probe = async () => {
      try {
        await putWithChecksum(bucket, object, signal);
        return false;
      } catch (error) {
        if (failureOf(error).status === 400) return true;
        throw error;
      }
    };
    return bucket.call(`write "${key}"`, probe, signal);
  }

  async remove(key: string, { signal }: Bounds): Promise<void> {
    await this.#bucket.call(
      `remove "${key}"`,
      (options) => this.#remove(this.#root + key, options),
      signal,
    );
  }

  close(): void {
    this.#bucket.s3.destroy();
  }

  async cleanUp(nowMs: number, { signal }: Bounds): Promise<number> {
    const { s3, name: Bucket } = this.#bucket;
    let abortedCount = 0;
    let from = {};
    for (let pages = 1; pages <= MAX_PAGES; pages += 1) {
      const request = { Bucket, Prefix: this.#root, ...from };
      const page = await this.#bucket.call(
        'list unfinished uploads',
        (options) => s3.listMultipartUploads(request, options),
        signal,
      );
      // Use the service's clock, which the SDK tracks from responses. Ours may be years off.
      const serviceNowMs = nowMs + s3.config.systemClockOffset;
      for (const { Key, UploadId, Initiated } of page.Uploads ?? []) {
        if (Initiated === undefined || !this.#isBackupKey(Key)) continue;
        if (serviceNowMs - Initiated.getTime() < STALE_UPLOAD_MS) continue;
        await this.#bucket.call(
          `abort the unfinished upload of "${Key}"`,
          (options) => s3.abortMultipartUpload({ Bucket, Key, UploadId }, options),
          signal,
        );
        abortedCount += 1;
      }
      if (page.IsTruncated !== true) return abortedCount;
      from = { KeyMarker: page.NextKeyMarker, UploadIdMarker: page.NextUploadIdMarker };
    }
    return abortedCount;
  }

  /** Other tools may share the bucket, and their uploads may take days. */
  #isBackupKey(key = ''): boolean {
    const [directory = ''] = key.slice(this.#root.length).split('/');
    return directory === changeLogDirectory || parseSnapshotId(directory) !== null;
  }

  /** Object lock never refuses this: without a version ID, S3 only adds a delete marker. */
  async #remove(Key: string, options: CallOptions): Promise<void> {
    try {
      await this.#bucket.s3.deleteObject({ Bucket: this.#bucket.name, Key }, options);
    } catch (error) {
      // AWS S3 ignores a missing key, but other services report it.
      if (failureOf(error).name !== 'NoSuchKey') throw error;
    }
  }
}
