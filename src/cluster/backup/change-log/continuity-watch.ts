import { isListedAsEncrypted } from '../../../../machines/backup/encryption.ts';
import { latestHistoryOf } from '../../../../machines/backup/graph/graph.ts';
import { continuityOf } from '../../../../machines/backup/planner/ranges.ts';
import { forkMarkerKey } from '../../../../machines/backup/possible-forks.ts';
import { utcSeconds } from '../../../../machines/backup/snapshot-id.ts';
import type { E2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import type { ChangesReport, LineageGapReport } from '../../../../machines/status-report.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { jsonBody } from '../../../adapters/object-stores/source.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import { anyEtcdVersion, BackupReader } from '../listing/backup-reader.ts';
import type { Listing } from '../listing/read-catalogue.ts';
import type { StoreView } from '../open-snapshots.ts';
import type { ChangeLogGap } from './change-log-end.ts';
import type { ForkWatch } from './fork-watch.ts';

export type ContinuityReport = Required<Pick<ChangesReport, 'reachableFrom' | 'gaps'>> &
  Pick<ChangesReport, 'followsWrongClock' | 'lineageGap'>;

export type ReadLineageGap = (
  backup: BackupReader,
  lineage: string,
) => Promise<LineageGapReport | null>;

/** One request lists this many names. Longer logs are listed less often, at the same cost. */
const namesPerMinute = 1_000;
const minuteMs = 60_000;
const longestPauseMs = 60 * minuteMs;

interface Reading extends Pick<ChangesReport, 'followsWrongClock'> {
  readonly followedId: string;
  /** Changes whenever a snapshot is added, removed or tested. */
  readonly snapshotsKey: string;
  readonly atMs: number;
  readonly pauseMs: number;
  readonly reachableFrom: string | null;
  readonly gaps: readonly { readonly from: number; readonly to: number }[];
}

/** Asks the restore planner how far back the cluster can be restored, while this node backs up. */
export class ContinuityWatch {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #followedId: () => string | null;
  readonly #forks: ForkWatch | undefined;
  readonly #readLineageGap: ReadLineageGap | undefined;
  #reading: Reading | null = null;
  #lineageGap: { readonly snapshotsKey: string; readonly gap: LineageGapReport | null } | undefined;

  constructor(
    clock: Pick<Clock, 'nowMs'>,
    followedId: () => string | null,
    forks?: ForkWatch,
    readLineageGap?: ReadLineageGap,
  ) {
    this.#readLineageGap = readLineageGap;
    this.#forks = forks;
    this.#clock = clock;
    this.#followedId = followedId;
  }

  /** True if this node writes a change log that the last reading does not know. */
  get isOutdated(): boolean {
    const followedId = this.#followedId();
    return followedId !== null && followedId !== this.#reading?.followedId;
  }

  /** Returns null if outdated, because a new change log may have begun after a gap. */
  report(): ContinuityReport | null {
    if (this.#reading === null || this.isOutdated) return null;
    const { reachableFrom, gaps, atMs, followsWrongClock } = this.#reading;
    const checkedAgoMs = this.#clock.nowMs() - atMs;
    return {
      reachableFrom,
      ...(followsWrongClock && { followsWrongClock }),
      ...(this.#lineageGap?.gap && { lineageGap: this.#lineageGap.gap }),
      gaps: { count: gaps.length, latest: gaps.at(-1) ?? null, checkedAgoMs },
    };
  }

  /** Lists the change logs again, if that is due. Returns a confirmed gap in the followed one. */
  async refresh(
    store: StoreView,
    listing: Listing,
    { lineage, signal }: Bounds & { readonly lineage: string },
  ): Promise<ChangeLogGap | null> {
    const followedId = this.#followedId();
    const snapshots = latestHistoryOf(listing.entries, lineage);
    if (followedId === null || !snapshots.some(({ id }) => id === followedId)) return null;
    await this.#forks?.confirm(followedId);
    const [atMs, snapshotsKey, last] = [this.#clock.nowMs(), keyOf(snapshots), this.#reading];
    const isCurrent = last?.snapshotsKey === snapshotsKey && atMs < last.atMs + last.pauseMs;
    if (isCurrent && !this.isOutdated) return null;
    const listLogs = async () => {
      const backup = new BackupReader(store, listing, signal, this.#forks?.probed);
      await backup.listLogs(lineage);
      const log = backup.contents.logs.get(followedId);
      const hasGap = log?.breaks.some(({ kind }) => kind === 'missing');
      return { backup, gapAfter: log && hasGap ? log.end.revision : null };
    };
    // A listing that runs during uploads can miss a segment and still show the next one.
    const first = await listLogs();
    const { backup, gapAfter } = first.gapAfter === null ? first : await listLogs();
    if (await this.#forks?.check(followedId, { lineage, snapshots }, backup))
      await markFork(store, snapshots, { signal });
    const continuity = continuityIn(backup, lineage);
    const names = [...backup.contents.logs.values()].reduce(
      (sum, { listed, coverage }) => sum + listed.length + coverage.length,
      0,
    );
    const pauseMs = Math.min(longestPauseMs, minuteMs * Math.max(0.5, names / namesPerMinute));
    await this.#refreshLineageGap(backup, lineage);
    this.#reading = { followedId, snapshotsKey, atMs, pauseMs, ...continuity };
    if (gapAfter === null || gapAfter !== first.gapAfter) return null;
    return { snapshotId: followedId, afterRevision: gapAfter };
  }

  /** Earlier lineages have ended, so their logs are listed again only if the snapshots change. */
  async #refreshLineageGap(backup: BackupReader, lineage: string): Promise<void> {
    if (this.#readLineageGap === undefined) return;
    const snapshotsKey = backup.listing.entries.map(({ id }) => id).join();
    if (snapshotsKey === this.#lineageGap?.snapshotsKey) return;
    this.#lineageGap = { snapshotsKey, gap: await this.#readLineageGap(backup, lineage) };
  }
}

/**
 * Returns the time since which every revision of a lineage can be restored, and the gaps before it.
 * The lineage's change logs must have been listed.
 */
export function continuityIn(backup: BackupReader, lineage: string, contents = backup.contents) {
  const snapshots = latestHistoryOf(contents.entries, lineage);
  const requester = { lineages: [lineage], isLineageCertain: true, etcdVersion: anyEtcdVersion };
  const { unbrokenFromMs, ...rest } = continuityOf(
    { lineage, snapshots },
    contents,
    backup.requester(requester),
  );
  return { reachableFrom: unbrokenFromMs === null ? null : utcSeconds(unbrokenFromMs), ...rest };
}

/** S35: the snapshot with the new ordinal may come late, and a prune may lack the key. */
async function markFork({ catalogue }: StoreView, snapshots: readonly E2dEntry[], bounds: Bounds) {
  const [newest] = snapshots;
  if (newest === undefined || !snapshots.some(isListedAsEncrypted)) return;
  // The marker may exist already. That snapshot reports any other failure of the backup store.
  await catalogue.store.objects
    .create(forkMarkerKey(newest), jsonBody({}), bounds)
    .catch(() => bounds.signal.throwIfAborted());
}

function keyOf(snapshots: readonly E2dEntry[]): string {
  return snapshots.map(({ id, proof }) => `${id} ${proof?.provenAt}`).join();
}
