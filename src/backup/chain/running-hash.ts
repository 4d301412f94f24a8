import { createHash, createHmac, type Hash } from 'node:crypto';
import type { ChainPoint, SegmentName } from '../../../machines/backup/change-log-segments.ts';
import type { SnapshotKey } from '../formats/snapshot-key.ts';

const markDigits = 16;

/** The base snapshot of a change log. */
export interface ChangeLogBase {
  readonly lineage: string;
  readonly snapshotId: string;
  /** The revision in the snapshot's record. The first segment starts at the next revision. */
  readonly revision: number;
}

/**
 * The SHA-256 of a change log's events up to a revision. Each revision's hash covers the previous
 * hash and the revision's events. The seed is the base snapshot's name. For an encrypted snapshot
 * the seed is an HMAC with its key, so that the marks in segment names reveal nothing about the
 * content.
 */
export class RunningHash {
  #revision: number;
  #digest: Buffer;
  /** Accumulates the events of the revision after `#revision`. Null until its first event. */
  #pending: { readonly revision: number; readonly hash: Hash } | null = null;

  constructor(at: { readonly revision: number; readonly digest: string }) {
    this.#revision = at.revision;
    this.#digest = Buffer.from(at.digest, 'hex');
  }

  static from(
    { lineage, snapshotId, revision }: ChangeLogBase,
    key: SnapshotKey | null,
  ): RunningHash {
    const hash = key === null ? createHash('sha256') : createHmac('sha256', key.bytes);
    const digest = hash.update(JSON.stringify([lineage, snapshotId])).digest('hex');
    return new RunningHash({ revision, digest });
  }

  get revision(): number {
    return this.#revision;
  }

  get digest(): string {
    return this.#digest.toString('hex');
  }

  get point(): ChainPoint {
    return { revision: this.#revision, mark: this.digest.slice(0, markDigits) };
  }

  isAtEndOf({ last, after }: SegmentName): boolean {
    return this.#revision === last && this.point.mark === after;
  }

  /** Takes over the state of a hash that has read further. */
  moveTo(other: RunningHash): this {
    [this.#revision, this.#digest, this.#pending] = [other.#revision, other.#digest, null];
    return this;
  }

  /** Adds an event line, which belongs to the current revision or the next one. */
  add(revision: number, line: string | Uint8Array): void {
    if (this.#pending?.revision !== revision) this.seal();
    this.#pending ??= { revision, hash: this.#startRevision(revision) };
    if (typeof line === 'string') this.#pending.hash.update(line, 'latin1');
    else this.#pending.hash.update(line);
  }

  /** Completes the current revision. Its events are not part of the digest until then. */
  seal(): void {
    if (this.#pending === null) return;
    this.#revision = this.#pending.revision;
    this.#digest = this.#pending.hash.digest();
    this.#pending = null;
  }

  #startRevision(revision: number): Hash {
    return createHash('sha256').update(this.#digest).update(String(revision));
  }
}
