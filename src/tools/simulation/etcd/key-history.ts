import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import { CompactedError, type EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { WatchedEvent } from '../../../adapters/etcd/client/watch-messages.ts';
import type { Keyspace, StoredValue } from './keyspace.ts';

interface Change {
  readonly revision: number;
  readonly key: string;
  /** Null if the key was deleted. */
  readonly stored: StoredValue | null;
}

/** Every version of a key that a database has at a revision, oldest first. */
export interface KeptHistory {
  readonly changes: readonly Change[];
  readonly compactedAt: number;
  readonly revision: number;
}

/** The changes of keys since the last compaction, for watches and digests. */
export class KeyHistory {
  #changes: Change[] = [];
  #compactedAt = 0;
  /** The keys as they were before the first of the changes. */
  #base = new Map<string, StoredValue>();

  get compactedAt(): number {
    return this.#compactedAt;
  }

  add(change: Change): void {
    this.#changes.push(change);
  }

  replace(key: string, old: StoredValue, stored: StoredValue): void {
    if (this.#base.get(key) === old) this.#base.set(key, stored);
    this.#changes = this.#changes.map((one) => (one.stored === old ? { ...one, stored } : one));
  }

  restore(keys: Keyspace['keys'], revision: number): void {
    this.#base = new Map(keys);
    this.compact(revision);
  }

  keptAt(revision: number): KeptHistory {
    const base = [...this.#base]
      .map(([key, stored]) => ({ revision: stored.modRevision, key, stored }))
      .sort((a, b) => a.revision - b.revision);
    return { changes: [...base, ...this.#changes], compactedAt: this.#compactedAt, revision };
  }

  compact(revision: number): void {
    this.#compactedAt = revision;
    for (const { key, stored } of this.#changes.filter((change) => change.revision < revision)) {
      if (stored === null) this.#base.delete(key);
      else this.#base.set(key, stored);
    }
    this.#changes = this.#changes.filter((change) => change.revision >= revision);
  }

  since(from: number, prefix = ''): readonly WatchedEvent[] | EtcdError {
    if (from < this.#compactedAt) {
      return new CompactedError(this.#compactedAt);
    }
    return this.#changes
      .slice(this.#changes.findLastIndex(({ revision }) => revision < from) + 1)
      .filter(({ key }) => key.startsWith(prefix))
      .map((change) => ({ revision: change.revision, event: eventOf(change) }));
  }
}

export function eventOf({ key: name, stored }: Change): StoredEvent {
  const key = Buffer.from(name);
  if (stored === null) return { kind: 'delete', key };
  const { value, createRevision, version, leaseId } = stored;
  const lease = leaseId === null ? {} : { leaseId };
  return { kind: 'put', key, value: Buffer.from(value), createRevision, version, ...lease };
}
