import type {
  StoredEvent,
  WriteTimeRange,
} from '../../../../machines/backup/change-log-segments.ts';
import {
  type LastManagers,
  lastManagersOf,
  likelyWriter,
} from '../../../adapters/kubernetes/likely-writer.ts';
import { createsKey } from '../../backup/key-history/before-changes.ts';
import { printableKey } from '../../backup/key-history/key-names.ts';
import { latin1Of } from '../../backup/key-history/key-selection.ts';
import { type Grouping, groupName, groupOf } from '../group-key.ts';
import { HashedKeyMap } from './hashed-key-map.ts';
import type { Activity, UsageOverTime } from './types.ts';

const [maxGroups, maxKeys] = [1_000, 100];
/** Clients choose their names, so there can be any number. A new one replaces the rarest. */
const maxWriters = 50;
/** How many existing keys, and how many deleted ones, have counts of their own. */
const defaultMaxCountedKeys = 100_000;
const unknownSize = -1;

export interface Counts {
  writes: number;
  writtenBytes: number;
  growthBytes: number;
}

interface Tally extends Counts {
  deletions: number;
  writers: { name: string; writes: number }[];
}

interface GroupTally extends Tally {
  readonly name: string;
  readonly kind: Tally | null;
  /** Counts from 1. A group that was forgotten gets a new one when it is written again. */
  readonly id: number;
}

interface KeyTally extends Tally {
  readonly group: GroupTally;
  managers: LastManagers | null;
  /** True if the key was written in this span, and still exists. */
  isLive: boolean;
  /** True while the growth lacks the key's size from before this span. */
  lacksEarlierSize: boolean;
}

/** Counts writes in total, for each group and for the busiest keys. It keeps no values. */
export class WriteCounter {
  readonly #grouping: Grouping;
  readonly #maxCountedKeys: number;
  readonly #total = emptyTally();
  readonly #groups = new Map<string, GroupTally>();
  readonly #kinds = new Map<string, Tally>();
  readonly #keys = new Map<string, KeyTally>();
  /** The sizes of the keys that were written in this span, and still exist. */
  #live = new HashedKeyMap();
  #liveCount = 0;
  /** For each key from before this span: its size then, and its first write's bucket and group. */
  #replaced = new HashedKeyMap();
  #unknownSizes = 0;
  readonly #buckets: Counts[] = [];
  #lastGroupId = 0;
  #hasForgottenKeys = false;

  constructor(grouping: Grouping, maxCountedKeys = defaultMaxCountedKeys) {
    this.#grouping = grouping;
    this.#maxCountedKeys = maxCountedKeys;
  }

  /** Takes every write of a span in order, and also adds it to `bucket`. */
  add(event: StoredEvent, seen: WriteTimeRange, bucket: Counts): void {
    const key = latin1Of(event.key);
    const tally = this.#tallyOf(key);
    if (tally === null) return;
    const before = this.#live.get(key)?.[0];
    const after = event.kind === 'put' ? key.length + event.value.length : null;
    this.#live.set(key, [after ?? 0]);
    tally.isLive = after !== null;
    this.#liveCount += Number(tally.isLive) - Number(before !== undefined);
    const { group } = tally;
    const parents = group.kind === null ? [group, this.#total] : [group, group.kind, this.#total];
    if (before === undefined && !createsKey(event)) {
      if (this.#buckets.at(-1) !== bucket) this.#buckets.push(bucket);
      this.#replaced.set(key, [unknownSize, this.#buckets.length - 1, group.id]);
      this.#unknownSizes += 1;
      tally.lacksEarlierSize = true;
    }
    for (const counts of [tally, bucket, ...parents]) {
      counts.writes += 1;
      counts.writtenBytes += after ?? key.length;
      counts.growthBytes += (after ?? 0) - (before ?? 0);
    }
    const managers = event.kind === 'put' ? lastManagersOf(event.value) : null;
    const writer = likelyWriter(managers, before === undefined ? null : tally.managers, seen);
    tally.managers = managers;
    for (const one of [tally, ...parents]) {
      if (after === null) one.deletions += 1;
      if (writer !== null) addWriter(one, writer);
    }
    const limit = Math.min(this.#liveCount, this.#maxCountedKeys) + this.#maxCountedKeys;
    if (this.#keys.size > limit) this.#forgetQuietKeys();
  }

  get lacksEarlierSizes(): boolean {
    return this.#unknownSizes > 0;
  }

  /**
   * Corrects the growth with a version of any key from before the span. A deletion has no value.
   * `order` compares the version with those that were added before, because only the newest counts.
   */
  addEarlierSize(key: string, valueBytes: number | null, order: 'newer' | 'older'): void {
    const replaced = this.#replaced.get(key);
    const found = replaced && groupOf(key, this.#grouping);
    if (replaced === null || found === null) return;
    const [knownSize, bucket, groupId] = replaced;
    if (knownSize === unknownSize) this.#unknownSizes -= 1;
    else if (order === 'older') return;
    const size = valueBytes === null ? 0 : key.length + valueBytes;
    this.#replaced.set(key, [size, bucket, groupId]);
    const [tally, group] = [this.#keys.get(key), this.#groups.get(found.prefix)];
    const affected = [
      this.#total,
      this.#buckets[bucket],
      found.kind !== null && this.#kinds.get(found.kind),
      group?.id === groupId && group,
      tally?.lacksEarlierSize && tally,
    ];
    for (const counts of affected) if (counts) counts.growthBytes -= size - Math.max(knownSize, 0);
  }

  /** Forgets all sizes, because the writes up to the next span are unknown. */
  endSpan(): void {
    [this.#live, this.#liveCount] = [new HashedKeyMap(), 0];
    [this.#replaced, this.#unknownSizes] = [new HashedKeyMap(), 0];
    for (const tally of this.#keys.values())
      [tally.isLive, tally.lacksEarlierSize] = [false, false];
  }

  result(): Pick<UsageOverTime, 'groups' | 'kinds' | 'busiestKeys' | 'hasForgottenKeys'> & {
    readonly total: Activity;
  } {
    return {
      total: activityOf(this.#total),
      groups: busiest([...this.#groups], maxGroups).map(([, group]) => ({
        name: group.name,
        ...activityOf(group),
      })),
      kinds: busiest([...this.#kinds], maxGroups).map(([kind, tally]) => ({
        name: printableKey(kind),
        ...activityOf(tally),
      })),
      busiestKeys: busiest([...this.#keys], maxKeys).map(([key, tally]) => ({
        key: printableKey(key),
        ...activityOf(tally),
      })),
      hasForgottenKeys: this.#hasForgottenKeys,
    };
  }

  #tallyOf(key: string): KeyTally | null {
    const known = this.#keys.get(key);
    if (known !== undefined) return known;
    const found = groupOf(key, this.#grouping);
    if (found === null) return null;
    const group = this.#groups.get(found.prefix) ?? {
      ...emptyTally(),
      name: groupName(found),
      kind: found.kind === null ? null : this.#kindTally(found.kind),
      id: ++this.#lastGroupId,
    };
    // A literal takes much less memory than a spread, and there is one for each key.
    const tally = {
      writes: 0,
      deletions: 0,
      writtenBytes: 0,
      growthBytes: 0,
      writers: [],
      group,
      managers: null,
      isLive: false,
      lacksEarlierSize: false,
    };
    this.#groups.set(found.prefix, group);
    this.#keys.set(key, tally);
    return tally;
  }

  #kindTally(kind: string): Tally {
    const tally = this.#kinds.get(kind) ?? emptyTally();
    this.#kinds.set(kind, tally);
    return tally;
  }

  /** Keeps deleted keys only up to half of their limit, so that this runs rarely. */
  #forgetQuietKeys(): void {
    const keep = <T extends Tally>(
      count: number,
      all: Map<string, T>,
      isAmong: (entry: [string, T]) => boolean,
    ) => {
      for (const [name] of busiest([...all].filter(isAmong), Infinity).slice(count))
        all.delete(name);
    };
    keep(this.#maxCountedKeys, this.#keys, ([, { isLive }]) => isLive);
    keep(this.#maxCountedKeys / 2, this.#keys, ([, { isLive }]) => !isLive);
    const inUse = new Set([...this.#keys.values()].map(({ group }) => group));
    keep(this.#maxCountedKeys / 2, this.#groups, ([, group]) => !inUse.has(group));
    this.#hasForgottenKeys = true;
  }
}

function emptyTally(): Tally {
  return { writes: 0, deletions: 0, writtenBytes: 0, growthBytes: 0, writers: [] };
}

function addWriter(tally: Tally, name: string): void {
  const { writers } = tally;
  const known = writers.find((one) => one.name === name);
  if (known !== undefined) {
    known.writes += 1;
    return;
  }
  if (writers.length >= maxWriters) writers.sort((a, b) => b.writes - a.writes).pop();
  // `push` would reserve space for 16 more, and most keys have one writer.
  tally.writers = writers.concat({ name, writes: 1 });
}

function busiest<T extends Tally>(entries: [string, T][], count: number): [string, T][] {
  return entries
    .sort(
      ([nameA, a], [nameB, b]) =>
        b.writes - a.writes || b.writtenBytes - a.writtenBytes || (nameA < nameB ? -1 : 1),
    )
    .slice(0, count);
}

function activityOf({ writes, deletions, writtenBytes, growthBytes, writers }: Tally): Activity {
  const likelyWriters = writers.toSorted((a, b) => b.writes - a.writes);
  return { writes, deletions, writtenBytes, growthBytes, likelyWriters };
}
