import type { History } from '../../../../machines/backup/graph/histories.ts';
import { isStillUnconfirmed } from '../../../../machines/backup/graph/open-dispute.ts';
import { newestIn } from '../../../../machines/backup/planner/runs.ts';
import type { ProbeResult } from '../../../../machines/backup/planner/types.ts';
import type { E2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import { largest } from '../../../../machines/plain-data.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import { anyEtcdVersion, type BackupReader } from '../listing/backup-reader.ts';

/** A deposed leader can be behind the backup store, but it stops writing the log before this. */
const behindForMs = 20_000;
const maxCachedProbes = 1_000;

interface ForkWatchDeps {
  readonly clock: Pick<Clock, 'nowMs'>;
  /** Returns etcd's revision, or null if etcd does not answer. */
  readonly revision: () => Promise<number | null>;
  /** `hasUnconfirmedBranch`: the newest snapshot of only one branch is unconfirmed (S38). */
  readonly onFork: (followedId: string, hasUnconfirmedBranch: boolean) => void;
}

/**
 * S35: notices the writes that a revert undid, if the listing hid them when this node began to
 * write. Only a snapshot with a new ordinal can then show which history the cluster has.
 */
export class ForkWatch {
  /** The digests that earlier checks have read. */
  readonly probed = new Map<string, ProbeResult>();
  readonly #deps: ForkWatchDeps;
  #behind: {
    readonly followedId: string;
    readonly stored: number;
    readonly sinceMs: number;
  } | null = null;

  constructor(deps: ForkWatchDeps) {
    this.#deps = deps;
  }

  /** The change logs of the history must have been listed. Returns true if it has branches. */
  async check(followedId: string, whole: History, backup: BackupReader): Promise<boolean> {
    const { clock, onFork } = this.#deps;
    // A later ordinal has already settled any difference from the earlier ones.
    const ordinal = whole.snapshots[0]?.record.ordinal;
    const snapshots = whole.snapshots.filter(({ record }) => record.ordinal === ordinal);
    const history = { ...whole, snapshots };
    for (const [name, result] of this.probed) {
      if (result === 'unverified' || this.probed.size > maxCachedProbes) this.probed.delete(name);
    }
    const branches = await backup.branches(history, { lineages: [], etcdVersion: anyEtcdVersion });
    if (branches.length > 1) {
      const isShared = (entry: E2dEntry) =>
        branches.every((branch) => branch.history.snapshots.includes(entry));
      // A confirmed snapshot also confirms the earlier ones of its branch.
      const newest = branches.flatMap((branch) => branch.history.snapshots.slice(0, 1));
      onFork(followedId, !newest.filter(isStillUnconfirmed).every(isShared));
      return true;
    }
    const logs = history.snapshots.flatMap(({ id }) => backup.contents.logs.get(id) ?? []);
    const stored = largest(logs.flatMap((log) => [log.start.revision, newestIn(log)]));
    if (await this.#isBehind(stored))
      this.#behind ??= { followedId, stored, sinceMs: clock.nowMs() };
    return false;
  }

  /** Reports a fork if etcd is still behind what an earlier check found in the backup store. */
  async confirm(followedId: string): Promise<void> {
    const behind = this.#behind;
    if (behind === null || this.#deps.clock.nowMs() < behind.sinceMs + behindForMs) return;
    this.#behind = null;
    if (behind.followedId === followedId && (await this.#isBehind(behind.stored)))
      this.#deps.onFork(followedId, false);
  }

  async #isBehind(stored: number): Promise<boolean> {
    return ((await this.#deps.revision()) ?? stored) < stored;
  }
}
