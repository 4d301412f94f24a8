import { systemClock } from '../../../base/clock/clock.ts';
import type { S3Location } from '../../../base/config/store-url.ts';
import type { Bounds, SingleObject } from '../object-store.ts';
import type { S3Bucket } from './client.ts';
import { isPolicyDenial } from './errors.ts';
import { download, isListed, requestHead, type S3Target } from './read.ts';

/** Each denial is an audit event and renews the credentials, so it is repeated rarely. */
const recheckAfterMs = 10 * 60_000;

/**
 * Finds the snapshot of the original e2d. For `s3://bucket/e2d` its key is `e2d`, which a role that
 * is limited to `e2d/` can neither read nor list. Such a key is not part of the backup store.
 */
export class SingleObjectFinder {
  readonly #bucket: S3Bucket;
  readonly #location: S3Location;
  /** The latest denial of the key, with its time on the monotonic clock. */
  #denial: { readonly atMs: number; readonly isListable: boolean } | null = null;

  constructor(bucket: S3Bucket, location: S3Location) {
    this.#bucket = bucket;
    this.#location = location;
  }

  get key(): string {
    return this.#location.singleKey;
  }

  /** True if the latest search could not tell whether the object exists. */
  get isOutOfScope(): boolean {
    return this.#denial?.isListable === false;
  }

  async find({ signal }: Bounds): Promise<SingleObject | null> {
    const [bucket, key] = [this.#bucket, this.key];
    const target = { bucket, key, doing: `look for "${key}"`, signal };
    if (await this.#isStillAbsent(target)) return null;
    this.#denial = null;
    const found = await requestHead(target).catch((error: unknown) => this.#ignore(error, target));
    if (found === null) return null;
    // In a versioned bucket, SeaweedFS answers for the prefix's directory as for an empty object.
    if (found.ContentLength === 0 && bucket.server.startsWith('SeaweedFS')) return null;
    return {
      name: key,
      sizeBytes: found.ContentLength ?? 0,
      modifiedAt: (found.LastModified ?? new Date(0)).toISOString(),
      read: (bounds) => download({ bucket, key, name: key, ...bounds }),
    };
  }

  async #isStillAbsent(target: S3Target): Promise<boolean> {
    const denial = this.#denial;
    if (denial === null || systemClock.nowMs() - denial.atMs >= recheckAfterMs) return false;
    return !denial.isListable || (await isListed(target)) === false;
  }

  /** S1: rejects if the object is listed, or if the role has no access to the prefix either. */
  async #ignore(error: unknown, target: S3Target): Promise<null> {
    if (!isPolicyDenial(error)) throw error;
    const { prefix } = this.#location;
    const listed = await isListed(target);
    if (listed === true) throw error;
    if (listed === 'denied') {
      const own = prefix === '' ? 'denied' : await isListed({ ...target, key: `${prefix}/` });
      if (own === 'denied') throw error;
    }
    this.#denial = { atMs: systemClock.nowMs(), isListable: listed === false };
    return null;
  }
}
