import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import { CompactedError, type EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { WatchedEvent } from '../../../adapters/etcd/client/watch-messages.ts';
import type { StoredValue } from './keyspace.ts';

interface Change {
  readonly revision: number;
  readonly key: string;
  /** Null if the key was deleted. */
  readonly stored: StoredValue | null;
}

/** The changes of keys since the last compaction, for watches. */
export class KeyHistory {
  #changes: Change[] = [];
  #compactedAt = 0;

  add(change: Change): void {
    this.#changes.push(change);
  }

  compact(revision: number): void {
    this.#compactedAt = revision;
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

function eventOf({ key: name, stored }: Change): StoredEvent {
  const key = Buffer.from(name);
  if (stored === null) return { kind: 'delete', key };
  const { value, createRevision, leaseId } = stored;
  const lease = leaseId === null ? {} : { leaseId };
  // The versions of keys are not modelled.
  return { kind: 'put', key, value: Buffer.from(value), createRevision, version: 1, ...lease };
}
