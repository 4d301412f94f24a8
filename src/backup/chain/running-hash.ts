import { createHash, createHmac, type Hash } from 'node:crypto';
import type { ChainPoint } from '../../../machines/backup/chain.ts';
import type { SnapshotKey } from '../formats/snapshot-key.ts';

const markDigits = 16;

/** The full snapshot that a chain begins with. */
export interface ChainStart {
  readonly lineage: string;
  readonly snapshotId: string;
  /** The revision that its record names: the first segment begins with the next. */
  readonly revision: number;
}

/**
 * The SHA-256 of all events of a chain up to a revision: each revision's hash is made of the one
 * before and of its events. It begins with the name of the full snapshot, for an encrypted one
 * hashed with its key, so that the marks in the names of segments reveal nothing of their content.
 */
export class RunningHash {
  #revision: number;
  #digest: Buffer;
  /** Takes the events of the revision after `#revision`; null before the first of them. */
  #open: { readonly revision: number; readonly hash: Hash } | null = null;

  constructor(at: { readonly revision: number; readonly digest: string }) {
    this.#revision = at.revision;
    this.#digest = Buffer.from(at.digest, 'hex');
  }

  static from({ lineage, snapshotId, revision }: ChainStart, key: SnapshotKey | null): RunningHash {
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

  /** Adds an event by its line: of the revision that the last one was of, or of the next. */
  add(revision: number, line: string | Uint8Array): void {
    if (this.#open?.revision !== revision) this.seal();
    this.#open ??= { revision, hash: this.#begin(revision) };
    if (typeof line === 'string') this.#open.hash.update(line, 'latin1');
    else this.#open.hash.update(line);
  }

  /** Ends the revision that events were added to: only then it counts. */
  seal(): void {
    if (this.#open === null) return;
    this.#revision = this.#open.revision;
    this.#digest = this.#open.hash.digest();
    this.#open = null;
  }

  #begin(revision: number): Hash {
    return createHash('sha256').update(this.#digest).update(String(revision));
  }
}
