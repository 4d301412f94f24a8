import { changesAreWanted } from '../../../machines/backup/change-log.ts';
import type { NodeContext } from '../../../machines/context.ts';
import { ownStatus, quorumIsHeld } from '../../../machines/member/status.ts';
import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import type { BackupHealthReport } from '../../../machines/status-report.ts';
import type { Clock } from '../../clock/clock.ts';
import type { News } from '../../runtime/news.ts';
import type { RestorePoint, StoreWatch } from '../snapshots/store-watch.ts';
import { behindWarning, snapshotState } from './snapshot-status.ts';

/** A revision, and the monotonic time at which this node first saw it. */
interface Sighting {
  readonly revision: number;
  readonly atMs: number;
}

/** What this node has stored itself, and when, by the monotonic clock. */
type OwnPoint = Sighting & Pick<RestorePoint, 'snapshotId'>;

type Point = Omit<RestorePoint, 'coveredMs'> & Partial<RestorePoint>;

const maxSightings = 4_096;
/** After a takeover, a node needs a moment to learn what its predecessor has stored. */
const takeoverMs = 5_000;
const usualUploadMs = 10_000;

/**
 * Computes the backup lag: the age of the oldest acknowledged write that cannot be restored from
 * the backup store. It compares etcd's revisions with what is stored, so it does not depend on the
 * code that writes backups, or on which node runs it.
 */
export class BackupHealth {
  readonly #clock: Pick<Clock, 'nowMs' | 'wallTime'>;
  readonly #store: Pick<StoreWatch, 'restorePoints' | 'readOften'>;
  #lineage: string | null = null;
  #sightings: Sighting[] = [];
  #followed: OwnPoint | null = null;
  #ownerSinceMs: number | null = null;
  #isLogged = false;

  constructor(
    clock: Pick<Clock, 'nowMs' | 'wallTime'>,
    store: Pick<StoreWatch, 'restorePoints' | 'readOften'>,
  ) {
    this.#clock = clock;
    this.#store = store;
  }

  /** Called on each step of the chart. Returns a log event when the lag crosses its limit. */
  noteStep(snapshot: NodeSnapshot): readonly News[] {
    const { context } = snapshot;
    const nowMs = this.#clock.nowMs();
    if (context.identity.lineage !== this.#lineage) [this.#sightings, this.#followed] = [[], null];
    this.#lineage = context.identity.lineage;
    const isOwner = snapshotState(snapshot) !== 'idle';
    this.#ownerSinceMs = isOwner ? (this.#ownerSinceMs ?? nowMs) : null;
    const { followed } = context.changes ?? {};
    if (followed?.waits === false && followed.revision > 0) {
      this.#followed = {
        snapshotId: followed.snapshotId,
        revision: followed.revision,
        atMs: nowMs,
      };
    }
    this.#noteRevision(context);
    const health = this.report(context);
    const warning = behindWarning(health);
    this.#store.readOften(warning !== null || this.#isInDoubt(context, health));
    if (health.behindMs === null || (warning !== null) === this.#isLogged) return [];
    this.#isLogged = warning !== null;
    return warning === null
      ? [{ level: 'warn', news: 'backup.caughtUp', sentence: 'the backup has caught up' }]
      : [{ level: 'warn', news: 'backup.behind', rule: 'S19', sentence: warning }];
  }

  report(context: NodeContext): BackupHealthReport {
    const nowMs = this.#clock.nowMs();
    const limitMs = limitOf(context);
    const read = this.#read();
    const point = this.#newestPoint(context);
    const known = { limitMs, restorableRevision: point?.revision ?? null, checkedAgoMs: 0 };
    if (this.#sightings.length === 0) return { ...known, behindMs: null };
    const index = this.#sightings.findIndex(({ revision }) => revision > (point?.revision ?? 0));
    const seenMs = this.#sightings[index]?.atMs;
    if (seenMs === undefined) return { ...known, behindMs: 0 };
    // Another node may have stored more since the last read, unless the backup was failing then.
    const isOwner = nowMs - (this.#ownerSinceMs ?? nowMs) >= takeoverMs;
    const isAsRead = !isOwner && read !== null && !read.isOverdue && read.atMs - seenMs <= limitMs;
    const checkedAgoMs = isAsRead ? nowMs - read.atMs : 0;
    const atLeastMs = Math.max(0, nowMs - checkedAgoMs - seenMs);
    if (index > 0 || (point === null && read !== null)) {
      return { ...known, checkedAgoMs, behindMs: atLeastMs };
    }
    // The write happened before this node began to watch, and after what is stored.
    const wallMs = this.#clock.wallTime().getTime() - checkedAgoMs;
    const atMostMs = Math.max(atLeastMs, wallMs - (point?.coveredMs ?? wallMs));
    const isClear = atLeastMs > limitMs || (point?.coveredMs !== undefined && atMostMs <= limitMs);
    return { ...known, checkedAgoMs, behindMs: isClear ? atMostMs : null };
  }

  /** Tells whether continuous backup is further behind than usual, or may be. */
  #isInDoubt(context: NodeContext, { behindMs }: BackupHealthReport): boolean {
    if (!changesAreWanted(context) || this.#sightings.length === 0) return false;
    const usualMs = (context.settings.snapshots?.backupDelayMs ?? 0) + usualUploadMs;
    return behindMs === null || behindMs > usualMs;
  }

  #read() {
    const read = this.#store.restorePoints();
    return read?.lineage === this.#lineage ? read : null;
  }

  /** The newest revision that can be restored. Own uploads count until the next read. */
  #newestPoint({ backup, changes }: NodeContext): Point | null {
    const read = this.#read();
    const { last, proof } = backup;
    const { stored, ended } = changes ?? {};
    const own = [last && { ...last, snapshotId: last.id }, stored, this.#followed]
      .filter((one) => one !== null && one !== undefined)
      .filter(({ atMs }) => read === null || atMs >= read.atMs);
    const limits = new Map(read?.damaged);
    if (proof?.outcome === 'failed' && !limits.has(proof.snapshotId))
      limits.set(proof.snapshotId, 0);
    if (ended?.restorableUpTo !== undefined && !limits.has(ended.snapshotId)) {
      limits.set(ended.snapshotId, ended.restorableUpTo);
    }
    let newest: Point | null = null;
    for (const point of [...(read?.points ?? []), ...own]) {
      const revision = Math.min(point.revision, limits.get(point.snapshotId) ?? point.revision);
      if (revision > (newest?.revision ?? 0)) newest = { ...point, revision };
    }
    return newest;
  }

  #noteRevision(context: NodeContext): void {
    const statuses = [ownStatus(context), ...Object.values(context.observation?.statuses ?? {})];
    const revision = statuses.reduce((most, one) => Math.max(most, one?.revision ?? 0), 0);
    if (revision === 0 || this.#lineage === null) return;
    const last = this.#sightings.at(-1);
    if (last !== undefined && revision <= last.revision) {
      // With quorum, a lower revision means that the cluster was rolled back.
      if (revision === last.revision || !quorumIsHeld(context)) return;
      this.#sightings = this.#sightings.filter((one) => one.revision <= revision);
      return;
    }
    this.#sightings.push({ revision, atMs: this.#clock.nowMs() });
    if (this.#sightings.length <= maxSightings || last === undefined) return;
    const restorable = this.#newestPoint(context)?.revision ?? 0;
    // Merging the newest two can only make a write seem older.
    if ((this.#sightings[1]?.revision ?? 0) <= restorable) this.#sightings.shift();
    else this.#sightings.splice(-2, 2, { revision, atMs: last.atMs });
  }
}

/** The configured delay or interval, plus time for uploads and a takeover. */
function limitOf(context: NodeContext): number {
  const { backupDelayMs = 0, intervalMs = 0 } = context.settings.snapshots ?? {};
  return changesAreWanted(context)
    ? 2 * backupDelayMs + 30_000
    : intervalMs + Math.max(120_000, Math.round(intervalMs / 10));
}
