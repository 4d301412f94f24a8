import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import {
  type E2dEntry,
  isE2dEntry,
  sortSnapshots,
} from '../../../../machines/backup/snapshot-order.ts';
import type { ListBounds, StoredObject } from '../../../adapters/object-stores/object-store.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { shutdownDirectory } from '../../../cluster/backup/listing/shutdown-log.ts';
import type { SeededRandom } from '../seeded-random.ts';
import { listedBytesOf } from './object-bytes.ts';
import { entriesOf, type Objects, type StoredBody, type StoredSegment } from './stored-snapshot.ts';

interface StoreOptions {
  /** Resolves when this much simulated time has passed. */
  readonly passed: (delayMs: number) => Promise<void>;
  /** Called for every change that e2d makes, with the caller's host. */
  readonly onChange: (change: StoreChange, host?: string) => void;
}

export interface StoreChange {
  readonly kind: 'objectCreated' | 'objectRemoved';
  readonly key: string;
  /** Set if a process removes its own upload, which it never saw succeed. */
  readonly isUndo?: true;
  readonly lineage: string;
}

/** The caller of the backup store, and the lineage that it may write to. */
export interface StoreCaller {
  readonly random: SeededRandom;
  readonly host?: string;
  readonly isUndo?: boolean;
  readonly lineage: string;
}

type KeyedSegment = readonly [key: string, segment: StoredSegment];

const callMs = 15;
/** How long a caller takes to find out that the store is unreachable. */
const unreachableMs = 1_500;

/**
 * The backup store that all machines of a world share. As in a real one, objects are never
 * overwritten, and a directory becomes a snapshot when its record exists. Checkers see the
 * true contents. Nodes go through `#call`, which may fail.
 */
export class SimulatedStore {
  url = 'simulated://backups';
  isDown = false;
  isFull = false;
  hasConditionalWrites = true;
  /** The keys of the segments that a fault has removed, truncated or forged. */
  readonly damagedSegments = new Set<string>();
  /** The extra latency of every call. */
  slowMs = 0;
  /** The fraction of calls that fail. Half fail before the operation, and half after it. */
  failing = 0;
  #objects = new Map<string, StoredBody>();
  /**
   * The objects that are hidden now: those in the mount point while the share is mounted, and those
   * on the share while it is not.
   */
  #hiddenObjects = new Map<string, StoredBody>();
  #unmountCount = 0;
  /** Foreign snapshots of any kind. */
  readonly #foreign: SnapshotEntry[] = [];
  readonly #options: StoreOptions;
  #entries: readonly SnapshotEntry[] | null = null;
  #snapshots: readonly E2dEntry[] | null = null;
  #segments: readonly KeyedSegment[] | null = null;
  #staleKeys: ReadonlySet<string> | null = null;

  constructor(options: StoreOptions) {
    this.#options = options;
  }

  get objects(): Objects {
    return this.#objects;
  }

  /** The snapshots that really exist, newest first. */
  get entries(): readonly SnapshotEntry[] {
    this.#entries ??= sortSnapshots([...entriesOf(this.#objects), ...this.#foreign]);
    return this.#entries;
  }

  /**
   * Makes listings stale, so that they omit anything added later. Does nothing while the store is
   * empty, because a store whose listing stays empty could not be relied on at all.
   */
  freeze(): void {
    if (this.entries.length === 0) return;
    this.#staleKeys = new Set(this.#objects.keys());
  }

  /** True while a fault makes calls fail, wait or show outdated listings. */
  get isFaulty(): boolean {
    const isImpaired = this.isDown || this.isFull || this.slowMs > 0 || this.failing > 0;
    return isImpaired || this.#staleKeys !== null || !this.isMounted;
  }

  /** Undoes `freeze`, so that listings are current again. */
  thaw(): void {
    this.#staleKeys = null;
  }

  /** Unmounts the share until the returned function is called. The mount point shows instead. */
  unmount(): () => void {
    this.#unmountCount += 1;
    if (this.#unmountCount === 1) this.#swap();
    return () => {
      this.#unmountCount -= 1;
      if (this.#unmountCount === 0) this.#swap();
    };
  }

  #swap(): void {
    [this.#objects, this.#hiddenObjects] = [this.#hiddenObjects, this.#objects];
    this.changed();
  }

  /** All snapshots that e2d has finished and not removed, whether the share is mounted or not. */
  get snapshots(): readonly E2dEntry[] {
    this.#snapshots ??= sortSnapshots(
      [this.#objects, this.#hiddenObjects].flatMap(entriesOf),
    ).filter(isE2dEntry);
    return this.#snapshots;
  }

  get isMounted(): boolean {
    return this.#unmountCount === 0;
  }

  /** The single object of the Go e2d, if there is one. */
  get single(): SnapshotEntry | undefined {
    return this.#foreign.find(({ kind }) => kind === 'single');
  }

  list(
    prefix: string,
    { after = '', except }: Omit<ListBounds, 'signal'>,
    caller: StoreCaller,
  ): Promise<readonly StoredObject[]> {
    const operation = () => {
      const found: StoredObject[] = [];
      for (const [key, body] of this.#objects) {
        if (!key.startsWith(prefix) || key <= after || (except && key.startsWith(except))) continue;
        if (this.isListed(key)) found.push({ key, sizeBytes: listedBytesOf(body) });
      }
      return found.sort((a, b) => (a.key < b.key ? -1 : 1));
    };
    // A bare mount point can be listed, and e2d has to notice that it is not the backup store.
    return this.#call(caller, operation, { needsMount: prefix !== '' });
  }

  /** The segments that really exist, in upload order. */
  get segments(): readonly KeyedSegment[] {
    this.#segments ??= [...this.#objects].filter(
      (object): object is [string, StoredSegment] => object[1].kind === 'segment',
    );
    return this.#segments;
  }

  /** The keys of the segments that a listing shows now. */
  get shownSegments(): readonly string[] {
    return this.segments.map(([key]) => key).filter((key) => this.isListed(key));
  }

  /** Tells whether a listing shows this object now; a stale listing lacks the latest ones. */
  isListed(key: string): boolean {
    // The listing of shutdown records is never stale, which S29 relies on.
    return (this.#staleKeys?.has(key) ?? true) || key.startsWith(shutdownDirectory);
  }

  read(key: string, caller: StoreCaller): Promise<StoredBody> {
    return this.#call(caller, () => {
      const body = this.#objects.get(key);
      if (body !== undefined) return body;
      throw new E2dError(`${key} is not in the backup store.`, { code: 'E2D_STORE_MISSING' });
    });
  }

  create(key: string, body: StoredBody, caller: StoreCaller): Promise<void> {
    return this.#call(caller, () => {
      if (this.#objects.has(key)) {
        throw new E2dError(`${key} already exists in the backup store.`, {
          code: 'E2D_STORE_EXISTS',
        });
      }
      if (this.isFull) throw new E2dError('The backup store is full.', { code: 'E2D_STORE_FULL' });
      this.put(key, body);
      this.#options.onChange({ kind: 'objectCreated', key, lineage: caller.lineage }, caller.host);
    });
  }

  remove(key: string, caller: StoreCaller): Promise<void> {
    return this.#call(caller, () => {
      if (!this.#objects.has(key)) return;
      // Notify first, so that checkers can still inspect the object.
      const { lineage, isUndo, host } = caller;
      this.#options.onChange(
        { kind: 'objectRemoved', key, lineage, ...(isUndo && { isUndo }) },
        host,
      );
      this.lose(key);
    });
  }

  /** Writes an object directly, bypassing the rules and faults that apply to callers. */
  put(key: string, body: StoredBody): void {
    this.#objects.set(key, body);
    this.changed();
  }

  /** Like `put`, but reaches the share even while it is unmounted. */
  putOnShare(key: string, body: StoredBody): void {
    (this.isMounted ? this.#objects : this.#hiddenObjects).set(key, body);
    this.changed();
  }

  /** Removes an object directly, like `put`. */
  lose(key: string): void {
    this.#objects.delete(key);
    this.changed();
  }

  /** Models a new backup store URL: from now on, all machines see an empty store. */
  replaceWithEmpty(): void {
    this.url += '-new';
    this.#objects.clear();
    this.#hiddenObjects.clear();
    this.#foreign.length = 0;
    this.damagedSegments.clear();
    this.changed();
  }

  putForeign(entry: SnapshotEntry): void {
    this.#foreign.push(entry);
    this.changed();
  }

  /** Must be called after an object was modified in place. */
  changed(): void {
    this.#entries = null;
    this.#snapshots = null;
    this.#segments = null;
  }

  async #call<T>(
    { random }: StoreCaller,
    operation: () => T,
    { needsMount = true } = {},
  ): Promise<T> {
    const { passed } = this.#options;
    await passed(callMs + this.slowMs);
    if (this.isDown) {
      await passed(unreachableMs);
      throw new E2dError('The backup store is unreachable.', { code: 'E2D_STORE_UNREACHABLE' });
    }
    if (needsMount && !this.isMounted) {
      throw new E2dError('The backup store is not mounted.', { code: 'E2D_STORE_STRANGE' });
    }
    const fails = random.chance(this.failing);
    const failsAfterOperation = fails && random.chance(0.5);
    const result = fails && !failsAfterOperation ? null : { value: operation() };
    if (fails || result === null) {
      throw new E2dError('The backup store returned HTTP 503 (slow down).', {
        code: 'E2D_STORE_FAILED',
      });
    }
    return result.value;
  }
}
