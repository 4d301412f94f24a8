import { join } from 'node:path';
import { roundDatabaseBytes } from '../../../machines/database-time.ts';
import { compareVersions, type EtcdVersion } from '../../adapters/etcd/binaries/etcd-version.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { readDatabaseEnd } from '../../adapters/etcd/data-dir/database-end.ts';
import { databaseBytesIn } from '../../adapters/etcd/data-dir/database-size.ts';
import { minorNumber } from '../../adapters/etcd/flags/known-flags.ts';
import type { StartedFlags } from '../../adapters/etcd/process/started-flags.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';
import { say } from '../../base/errors/say.ts';
import type { Log } from '../../base/log/create-log.ts';

const setting = 'snapshot-catchup-entries';
const etcdDefaultEntries = 5_000;
/** A longer absence is an outage, for which no Raft log should be sized. */
const maxMissedEntries = 100_000;
const roundedToEntries = 10_000;
const pollEveryMs = 2_000;
const timeoutMs = 5_000;
const shownForMs = 3_600_000;

interface Deps {
  readonly own: () => Pick<EtcdEndpoint, 'status' | 'wasSentDatabase'>;
  readonly clock: Clock;
  readonly log: Pick<Log, 'warn'>;
}

interface Restart {
  /** The result of `endOfLargeDatabase` before etcd started. */
  readonly fromIndex: number | null;
  readonly version: EtcdVersion;
  /** The flags that an operator gave. */
  readonly flags: StartedFlags;
  /** Aborts when etcd exits. */
  readonly signal: AbortSignal;
}

/** Returns where the database of a stopped member ends. Null if it is small, and so cheap to send. */
export async function endOfLargeDatabase(dataDir: string): Promise<number | null> {
  if (roundDatabaseBytes(await databaseBytesIn(dataDir)) === 0) return null;
  const end = await readDatabaseEnd(join(dataDir, 'member', 'snap', 'db')).catch(() => null);
  return end?.index ?? null;
}

/**
 * Suggests a longer Raft log after a restarted member needed the leader's whole database. e2d sets
 * no default: etcd limits the log by entries and not by bytes, so a later burst of large values
 * could exhaust the memory of all members at once.
 */
export class CatchUpAdvice {
  readonly #deps: Deps;
  #shown: { readonly warning: string; readonly untilMs: number } | null = null;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Warnings for `e2d status`. */
  warnings(): readonly string[] {
    const shown = this.#shown;
    return shown !== null && this.#deps.clock.nowMs() < shown.untilMs ? [shown.warning] : [];
  }

  /** Follows a restarted etcd until it serves or exits. Never rejects. */
  async watch({ fromIndex, version, flags, signal }: Restart): Promise<void> {
    const { clock, log } = this.#deps;
    this.#shown = null;
    // Earlier versions do not have the setting.
    if (fromIndex === null || compareVersions(version, '3.5.14') < 0) return;
    if (flags.has(setting) || flags.has(`experimental-${setting}`)) return;
    const index = await this.#indexAfterTransfer(signal).catch(() => null);
    const missed = (index ?? fromIndex) - fromIndex;
    if (missed <= etcdDefaultEntries || missed > maxMissedEntries) return;
    const trimsAtSnapshots = minorNumber(version) < 6;
    const name = trimsAtSnapshots ? `experimental-${setting}` : setting;
    const value = Math.ceil((2 * missed) / roundedToEntries) * roundedToEntries;
    const warning =
      `this member missed about ${missed} Raft entries while it restarted, so the leader had to ` +
      say`send its whole database. To keep more entries, run "${{ action: 'etcd-flag-command', name, value }}". ` +
      `Check the memory first: each member then holds its last ${value} writes, which is ` +
      `${value / 1_000} MB at 1 kB each, and ${value / 1_000} GB at 1 MB each` +
      (trimsAtSnapshots ? '. etcd 3.5 holds up to --snapshot-count writes more' : '');
    this.#shown = { warning, untilMs: clock.nowMs() + shownForMs };
    log.warn(`${warning.replace(/^this/, 'This')}.`);
  }

  /** Resolves to null if etcd caught up from the log. It answers only once it has caught up. */
  async #indexAfterTransfer(signal: AbortSignal): Promise<number | null> {
    const { own, clock } = this.#deps;
    const bounds = { signal, timeoutMs };
    for (;;) {
      await pause(pollEveryMs, clock, signal);
      const status = await own()
        .status(bounds)
        .catch(() => null);
      if (status !== null) return (await own().wasSentDatabase(bounds)) ? status.raftIndex : null;
    }
  }
}
