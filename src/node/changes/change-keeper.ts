import { Observable } from 'rxjs';
import type { FollowedChanges, StoredChanges } from '../../../machines/snapshots/snapshot-facts.ts';
import type { SnapshotRecord } from '../../../machines/snapshots/snapshot-record.ts';
import type { ChangesReport } from '../../../machines/status-report.ts';
import type { Clock } from '../../clock/clock.ts';
import { pause } from '../../clock/pause.ts';
import type { SnapshotConfig } from '../../config/node-config.ts';
import { textOf } from '../../errors/e2d-error.ts';
import type { EtcdEndpoint } from '../../etcd/client/endpoint.ts';
import { RunningHash } from '../../snapshots/chain/running-hash.ts';
import { listChain, type StoredChain } from '../../snapshots/chain/stored-chain.ts';
import type { Bounds, ObjectStore } from '../../snapshots/store/object-store.ts';
import type { StoreView } from '../snapshots/open-snapshots.ts';
import { ChainAbandoned, ChainEnd, whyEnded } from './chain-end.ts';
import { type Anchor, ChangeFollower } from './change-follower.ts';
import { ChangeSpool } from './change-spool.ts';
import type { SegmentFiles } from './segment-files.ts';
import { StoreUse } from './store-use.ts';
import { baseIn, watchChain } from './watch-chain.ts';
import { watchUsers } from './watch-users.ts';

const retryMs = 2_000;
/** Only where nobody asked for changes to be stored, and so none are. */
const defaultDelayMs = 5_000;

interface KeeperParts {
  readonly clock: Clock;
  readonly files: SegmentFiles;
  readonly config: Pick<SnapshotConfig, 'backupDelayMs'>;
  /** Opens the store, or returns the open one. */
  readonly open: () => Promise<StoreView>;
  readonly onProblem: (sentence: string) => void;
}

export type StoringReport = Pick<ChangesReport, 'behindMs' | 'monthly'>;

interface FollowRequest {
  /** The full snapshot that the changes follow. */
  readonly snapshotId: string;
  readonly endpoint: EtcdEndpoint;
}

/** Follows the changes of a cluster since a full snapshot, and brings them into the store. */
export class ChangeKeeper {
  readonly #parts: KeeperParts;
  readonly #spool: ChangeSpool;
  readonly #use: StoreUse;
  /** True once what an earlier run has left on the disk is gone. */
  #isCleared = false;
  #follower: ChangeFollower | null = null;
  #followedId: string | null = null;
  /** Each settles once that work has let go of the spool, however it was ended. */
  #following: Promise<unknown> = Promise.resolve();
  #storing: Promise<unknown> = Promise.resolve();
  #stored: StoredChanges | null = null;
  /** Where the store ended when this node last began to follow. */
  #found: Omit<StoredChanges, 'atMs'> | null = null;
  #abandonedId: string | null = null;
  /** Since when, by the wall clock, nothing is known of the changes; null while followed. */
  #stuckSinceMs: number | null = null;

  constructor(parts: KeeperParts) {
    this.#parts = parts;
    this.#spool = new ChangeSpool(parts.files);
    this.#use = new StoreUse(parts.clock);
  }

  /**
   * Emits once it follows, and whenever more changes lie ready for the store. It never ends by
   * itself: when the changes cannot be followed on, the last emission says why.
   */
  follow(request: FollowRequest): Observable<FollowedChanges> {
    return new Observable((subscriber) => {
      const ending = new AbortController();
      let told: FollowedChanges = { snapshotId: request.snapshotId, revision: 0, waits: false };
      const tell: Tell = (news) => {
        const { isStuck: _, ended: __, ...known } = told;
        this.#stuckSinceMs = news.isStuck ? (this.#stuckSinceMs ?? this.#nowMs()) : null;
        told = { ...known, ...news, waits: this.#spool.waiting.length > 0 };
        subscriber.next(told);
      };
      [this.#follower, this.#followedId] = [null, request.snapshotId];
      this.#following = this.#follow(request, tell, ending.signal).catch((problem) => {
        if (!ending.signal.aborted) subscriber.error(problem);
      });
      return () => {
        this.#followedId = null;
        ending.abort();
      };
    });
  }

  /** Brings all that lies ready into the store, in order. */
  store(signal: AbortSignal): Promise<StoredChanges | null> {
    const storing = this.#store(signal);
    this.#storing = storing.catch(() => undefined);
    return storing;
  }

  /** Once they are not followed any more, stores the changes up to what etcd has now. */
  async storeLast(signal: AbortSignal): Promise<StoredChanges | null> {
    await Promise.all([this.#following, this.#storing]);
    // First what is at hand: etcd may not answer in time.
    await this.store(signal);
    await this.#follower?.catchUp(signal);
    return this.store(signal);
  }

  async #store(signal: AbortSignal): Promise<StoredChanges | null> {
    const { catalogue } = await this.#parts.open();
    const { objects } = catalogue.store;
    for (;;) {
      const segment = await this.#spool.storeFirst(objects, { signal });
      if (segment === null) return this.#furthestStored();
      this.#use.note(segment.sizeBytes);
      const atMs = this.#parts.clock.nowMs();
      const { name, start } = segment;
      this.#stored = { snapshotId: start.snapshotId, revision: name.last, atMs };
    }
  }

  /** Another node may have stored more since than was left here: none of that is still to come. */
  #furthestStored(): StoredChanges | null {
    const [stored, found] = [this.#stored, this.#found];
    if (stored === null || stored.snapshotId !== found?.snapshotId) return stored;
    return { ...stored, revision: Math.max(stored.revision, found.revision) };
  }

  /** The snapshot behind which changes are followed now; null while none are. */
  get followedId(): string | null {
    return this.#followedId;
  }

  /** The snapshot whose stored changes etcd does not go on from; null while none is known. */
  get abandonedId(): string | null {
    return this.#abandonedId;
  }

  /** Tells how far the store is behind, and what it is charged for. */
  report(): StoringReport {
    const sinceMs =
      this.#spool.waiting[0]?.sinceMs ?? this.#follower?.openSinceMs ?? this.#stuckSinceMs;
    const behindMs = sinceMs === null ? 0 : Math.max(0, this.#nowMs() - sinceMs);
    return { behindMs, monthly: this.#use.monthly() };
  }

  #nowMs(): number {
    return this.#parts.clock.wallTime().getTime();
  }

  async #follow(request: FollowRequest, tell: Tell, signal: AbortSignal): Promise<void> {
    const { clock, onProblem } = this.#parts;
    let follower: ChangeFollower | null = null;
    for (;;) {
      try {
        if (!this.#isCleared) await this.#parts.files.clear();
        this.#isCleared = true;
        follower ??= await this.#begin(request, tell, signal);
        this.#follower = follower;
        await follower.follow(signal);
        await this.#spool.emptied({ signal });
      } catch (problem) {
        signal.throwIfAborted();
        if (problem instanceof ChainAbandoned) this.#abandonedId = request.snapshotId;
        const ended = whyEnded(problem);
        if (ended !== null) return tell({ ended });
        tell({ isStuck: true });
        onProblem(`The changes of etcd cannot be followed just now: ${textOf(problem)}`);
        await pause(retryMs, clock, signal);
      }
    }
  }

  /** Finds in the store how far the changes are there, whoever brought them. */
  async #begin(
    { snapshotId, endpoint }: FollowRequest,
    tell: Tell,
    signal: AbortSignal,
  ): Promise<ChangeFollower> {
    const { open, clock, config, files } = this.#parts;
    const { catalogue, keys } = await open();
    const { objects } = catalogue.store;
    const record = baseIn(await catalogue.list({ signal }), snapshotId);
    const chain = await listChain(objects, record, { keys, signal });
    if (chain.breaks.some(({ kind }) => kind === 'forked')) {
      throw new ChainEnd('the store has two histories of them');
    }
    const anchor = await anchorOf(chain, record, { objects, files, signal });
    this.#found = { snapshotId, revision: chain.end.revision };
    const { start, key } = chain;
    let { storedBytes } = chain;
    const storedRevision = () =>
      this.#stored?.snapshotId === snapshotId ? this.#stored.revision : chain.end.revision;
    const onRevision = (revision: number) => this.#follower?.noteRevision(revision);
    const watched = { catalogue, keys, snapshotId, storedRevision, listedMs: clock.nowMs() };
    return new ChangeFollower(
      {
        ...{ endpoint, clock, start, key, spool: this.#spool },
        delayMs: config.backupDelayMs ?? defaultDelayMs,
        watchForEnd: (signal) =>
          Promise.race([
            watchUsers(endpoint, record.usersMark, { clock, signal, onRevision }),
            watchChain(watched, { clock, signal }),
          ]),
        onProgress: (revision, sizeBytes) => {
          storedBytes += sizeBytes;
          tell({ revision, storedBytes });
        },
      },
      anchor,
    );
  }
}

type Tell = (news: Partial<Omit<FollowedChanges, 'snapshotId' | 'waits'>>) => void;

async function anchorOf(
  { segments, start, key, end }: StoredChain,
  { takenAt }: SnapshotRecord,
  {
    objects,
    files,
    signal,
  }: Bounds & { readonly objects: ObjectStore; readonly files: SegmentFiles },
): Promise<Anchor> {
  const last = segments.at(-1);
  if (last === undefined) {
    const { revision, digest } = RunningHash.from(start, key);
    return { before: { revision, digest }, after: end, seenMs: Date.parse(takenAt) };
  }
  const before = await files.pointBefore(last, {
    objects,
    keys: key === null ? [] : [key],
    signal,
  });
  return { before, after: end, seenMs: last.seenMs };
}
