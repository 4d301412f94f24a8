import { changeLogIsEnabled } from '../../../machines/backup/change-log.ts';
import type { NodeContext } from '../../../machines/context.ts';
import { ownStatus, quorumIsHeld } from '../../../machines/member/status.ts';
import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import type { BackupHealthReport } from '../../../machines/status-report.ts';
import type { Clock } from '../../clock/clock.ts';
import type { LogEvent } from '../../runtime/log-events.ts';
import type { RestorePoint, StoreWatch } from '../snapshots/store-watch.ts';
import { backupLagWarning, snapshotState } from './snapshot-status.ts';

/** A revision, and the monotonic time at which this node first saw it. */
interface ObservedRevision {
  readonly revision: number;
  readonly atMs: number;
}

/** What this node has stored itself, and when, by the monotonic clock. */
type UploadedPoint = ObservedRevision & Pick<RestorePoint, 'snapshotId'>;

type Point = Omit<RestorePoint, 'coveredMs'> & Partial<RestorePoint>;

const maxObservations = 4_096;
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
  #observations: ObservedRevision[] = [];
  #followed: UploadedPoint | null = null;
  #writerSinceMs: number | null = null;
  #isLagLogged = false;

  constructor(
    clock: Pick<Clock, 'nowMs' | 'wallTime'>,
    store: Pick<StoreWatch, 'restorePoints' | 'readOften'>,
  ) {
    this.#clock = clock;
    this.#store = store;
  }

  /** Called on each step of the chart. Returns a log event when the lag crosses its limit. */
  noteStep(snapshot: NodeSnapshot): readonly LogEvent[] {
    const { context } = snapshot;
    const nowMs = this.#clock.nowMs();
    if (context.identity.lineage !== this.#lineage)
      [this.#observations, this.#followed] = [[], null];
    this.#lineage = context.identity.lineage;
    const isBackupWriter = snapshotState(snapshot) !== 'idle';
    this.#writerSinceMs = isBackupWriter ? (this.#writerSinceMs ?? nowMs) : null;
    const { followed } = context.changes ?? {};
    if (followed?.waits === false && followed.revision > 0) {
      this.#followed = {
        snapshotId: followed.snapshotId,
        revision: followed.revision,
        atMs: nowMs,
      };
    }
    this.#recordRevision(context);
    const health = this.report(context);
    const warning = backupLagWarning(health);
    this.#store.readOften(warning !== null || this.#mayBeLagging(context, health));
    if (health.behindMs === null || (warning !== null) === this.#isLagLogged) return [];
    this.#isLagLogged = warning !== null;
    return warning === null
      ? [{ level: 'warn', news: 'backup.caughtUp', sentence: 'the backup has caught up' }]
      : [{ level: 'warn', news: 'backup.behind', rule: 'S19', sentence: warning }];
  }

  report(context: NodeContext): BackupHealthReport {
    const nowMs = this.#clock.nowMs();
    const limitMs = lagLimitMs(context);
    const read = this.#lastRead();
    const point = this.#newestPoint(context);
    const baseReport = { limitMs, restorableRevision: point?.revision ?? null, checkedAgoMs: 0 };
    if (this.#observations.length === 0) return { ...baseReport, behindMs: null };
    const index = this.#observations.findIndex(({ revision }) => revision > (point?.revision ?? 0));
    const seenMs = this.#observations[index]?.atMs;
    if (seenMs === undefined) return { ...baseReport, behindMs: 0 };
    // Another node may have stored more since the last read, unless the backup was failing then.
    const isBackupWriter = nowMs - (this.#writerSinceMs ?? nowMs) >= takeoverMs;
    const isAsOfLastRead =
      !isBackupWriter && read !== null && !read.isOverdue && read.atMs - seenMs <= limitMs;
    const checkedAgoMs = isAsOfLastRead ? nowMs - read.atMs : 0;
    const atLeastMs = Math.max(0, nowMs - checkedAgoMs - seenMs);
    if (index > 0 || (point === null && read !== null)) {
      return { ...baseReport, checkedAgoMs, behindMs: atLeastMs };
    }
    // The write happened before this node began to watch, and after what is stored.
    const wallMs = this.#clock.wallTime().getTime() - checkedAgoMs;
    const atMostMs = Math.max(atLeastMs, wallMs - (point?.coveredMs ?? wallMs));
    const isConclusive =
      atLeastMs > limitMs || (point?.coveredMs !== undefined && atMostMs <= limitMs);
    return { ...baseReport, checkedAgoMs, behindMs: isConclusive ? atMostMs : null };
  }

  /** Tells whether continuous backup is further behind than usual, or may be. */
  #mayBeLagging(context: NodeContext, { behindMs }: BackupHealthReport): boolean {
    if (!changeLogIsEnabled(context) || this.#observations.length === 0) return false;
    const usualMs = (context.settings.snapshots?.backupDelayMs ?? 0) + usualUploadMs;
    return behindMs === null || behindMs > usualMs;
  }

  #lastRead() {
    const read = this.#store.restorePoints();
    return read?.lineage === this.#lineage ? read : null;
  }

  /** The newest revision that can be restored. This node's uploads count until the next read. */
  #newestPoint({ backup, changes }: NodeContext): Point | null {
    const read = this.#lastRead();
    const { last, proof } = backup;
    const { stored, ended } = changes ?? {};
    const uploaded = [last && { ...last, snapshotId: last.id }, stored, this.#followed]
      .filter((one) => one !== null && one !== undefined)
      .filter(({ atMs }) => read === null || atMs >= read.atMs);
    const limits = new Map(read?.damaged);
    if (proof?.outcome === 'failed' && !limits.has(proof.snapshotId))
      limits.set(proof.snapshotId, 0);
    if (ended?.restorableUpTo !== undefined && !limits.has(ended.snapshotId)) {
      limits.set(ended.snapshotId, ended.restorableUpTo);
    }
    let newest: Point | null = null;
    for (const point of [...(read?.points ?? []), ...uploaded]) {
      const revision = Math.min(point.revision, limits.get(point.snapshotId) ?? point.revision);
      if (revision > (newest?.revision ?? 0)) newest = { ...point, revision };
    }
    return newest;
  }

  #recordRevision(context: NodeContext): void {
    const statuses = [ownStatus(context), ...Object.values(context.observation?.statuses ?? {})];
    const revision = statuses.reduce((highest, one) => Math.max(highest, one?.revision ?? 0), 0);
    if (revision === 0 || this.#lineage === null) return;
    const last = this.#observations.at(-1);
    if (last !== undefined && revision <= last.revision) {
      // With quorum, a lower revision means that the cluster was rolled back.
      if (revision === last.revision || !quorumIsHeld(context)) return;
      this.#observations = this.#observations.filter((one) => one.revision <= revision);
      return;
    }
    this.#observations.push({ revision, atMs: this.#clock.nowMs() });
    if (this.#observations.length <= maxObservations || last === undefined) return;
    const restorable = this.#newestPoint(context)?.revision ?? 0;
    // Merging the newest two can only make a write seem older.
    if ((this.#observations[1]?.revision ?? 0) <= restorable) this.#observations.shift();
    else this.#observations.splice(-2, 2, { revision, atMs: last.atMs });
  }
}

/** The configured delay or interval, plus time for uploads and a takeover. */
function lagLimitMs(context: NodeContext): number {
  const { backupDelayMs = 0, intervalMs = 0 } = context.settings.snapshots ?? {};
  return changeLogIsEnabled(context)
    ? 2 * backupDelayMs + 30_000
    : intervalMs + Math.max(120_000, Math.round(intervalMs / 10));
}
