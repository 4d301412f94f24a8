import { createHash } from 'node:crypto';
import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import type { KeyComparison } from '../../../../machines/backup-only/data-loss.ts';
import { nameOffset, pushHashedEvent } from '../../backup/digests/hashed-event.ts';
import { KeyTable } from '../../backup/digests/key-table.ts';
import { Words } from '../../backup/digests/words.ts';

/** These limits keep a comparison within about 20 MB, and 30 bytes for each key. */
const maxSampledKeys = 20_000;
const maxMarks = 100_000;

type Put = Extract<StoredEvent, { kind: 'put' }>;

/** Keeps the names whose hash is a multiple of `step`, so two samples have the same names. */
class Sample<Value> {
  readonly values = new Map<number, Value>();
  step: number;

  constructor(step: number) {
    this.step = step;
  }

  /** Applies an event. `valueOf` is called only for a sampled key without a lease. */
  apply(name: number, event: StoredEvent, valueFor: (put: Put) => Value): void {
    if (name % this.step !== 0) return;
    if (event.kind === 'delete' || event.leaseId !== undefined) this.values.delete(name);
    else this.values.set(name, valueFor(event));
    if (this.values.size <= maxSampledKeys) return;
    this.step *= 2;
    for (const one of this.values.keys()) if (one % this.step !== 0) this.values.delete(one);
  }
}

/** Counts the keys of a history, and hashes their names. */
class KeyCounter {
  readonly table = new KeyTable();
  readonly #words = new Words();

  /** Returns the hash of the key's name. */
  add(revision: number, event: StoredEvent): number {
    const words = this.#words;
    words.clear();
    pushHashedEvent(words, revision, event);
    this.table.apply(words, 0);
    return (words.get(nameOffset) >>> 0) + (words.get(nameOffset + 1) & 0xffff) * 2 ** 32;
  }
}

/** Identifies a key with its create revision and value. */
function markOf(name: number, { createRevision, value }: Put): string {
  const hash = createHash('sha256').update(`${name} ${createRevision} `).update(value);
  return hash.digest().toString('base64', 0, 12);
}

interface Version {
  readonly createRevision: number;
  readonly revision: number;
  readonly mark: string;
}

/** The keys of etcd's new snapshot. Add its stored versions in order. */
export class CurrentKeys {
  readonly sample = new Sample<Version>(1);
  /** The revision to which a restore has raised etcd's, or 0. */
  bumpedTo = 0;
  /** The oldest versions, because a client may have overwritten the restored values already. */
  readonly #marks = new Set<string>();
  readonly #counter = new KeyCounter();

  add(revision: number, event: StoredEvent): void {
    if (event.key.length === 0) this.bumpedTo = revision;
    const name = this.#counter.add(revision, event);
    this.sample.apply(name, event, (put) => {
      const mark = markOf(name, put);
      if (this.#marks.size < maxMarks) this.#marks.add(mark).add(`${mark} ${revision}`);
      return { createRevision: put.createRevision, revision, mark };
    });
  }

  hasHad(name: number, mark: string): boolean {
    return this.#marks.has(mark) || this.sample.values.get(name)?.mark === mark;
  }

  hasWrite(mark: string, revision: number): boolean {
    return this.#marks.has(`${mark} ${revision}`);
  }
}

interface Survival {
  readonly hasLastValue: boolean;
  /** etcd has an earlier overwrite of the key. A reverted cluster does, but a new one does not. */
  readonly hasOverwrite: boolean;
}

/** Compares the history of a backup with etcd's keys. Add its versions in order. */
export class StoredKeys {
  readonly #current: CurrentKeys;
  readonly #sample: Sample<Survival>;
  readonly #counter = new KeyCounter();
  /** The backup's latest version of each key that etcd has. */
  readonly #latest = new Map<number, Version>();
  readonly #known = new Set<number>();
  readonly #identical = new Set<number>();

  constructor(current: CurrentKeys) {
    this.#current = current;
    this.#sample = new Sample(current.sample.step);
  }

  get count(): number {
    return this.#counter.table.count;
  }

  add(revision: number, event: StoredEvent): void {
    const name = this.#counter.add(revision, event);
    this.#sample.apply(name, event, (put) => {
      const mark = markOf(name, put);
      const hadOverwrite = this.#sample.values.get(name)?.hasOverwrite === true;
      return {
        hasLastValue: this.#current.hasHad(name, mark),
        hasOverwrite: put.version > 1 && (hadOverwrite || this.#current.hasWrite(mark, revision)),
      };
    });
    const own = this.#current.sample.values.get(name);
    this.#latest.delete(name);
    if (own === undefined || event.kind === 'delete') return;
    const version = { createRevision: event.createRevision, revision, mark: markOf(name, event) };
    this.#latest.set(name, version);
    if (version.createRevision === own.createRevision) this.#known.add(name);
    if (version.mark === own.mark) this.#identical.add(name);
  }

  /** `end` is the last revision of the backup. */
  compare(end: number): KeyComparison {
    const { values: stored, step } = this.#sample;
    const { values: current } = this.#current.sample;
    let [hasOtherKey, otherValues, firstUnknown] = [false, 0, Infinity];
    for (const [name, own] of current) {
      const latest = this.#latest.get(name);
      hasOtherKey ||= own.createRevision <= end && latest?.createRevision !== own.createRevision;
      if (own.revision <= end && latest?.mark !== own.mark) otherValues += 1;
      if (!this.#known.has(name)) firstUnknown = Math.min(firstUnknown, own.createRevision);
    }
    const ofValues = otherValues === 1 ? 'one value' : 'none';
    return {
      stored: stored.size === 0 && step > 1 ? null : stored.size,
      surviving: [...stored.values()].filter((one) => one.hasLastValue || one.hasOverwrite).length,
      current: current.size,
      known: this.#known.size,
      firstUnknown,
      identical: this.#identical.size,
      difference: hasOtherKey || otherValues > 1 ? 'more' : ofValues,
    };
  }
}
