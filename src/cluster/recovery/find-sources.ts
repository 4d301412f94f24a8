import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { option } from '../../../machines/advice/wording.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import type { EndpointTls } from '../../adapters/etcd/client/connection.ts';
import { createEndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { readIdentity } from '../../adapters/etcd/data-dir/identity-file.ts';
import { movedAsideAt } from '../../adapters/etcd/data-dir/move-aside.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { deadline } from '../../base/clock/deadline.ts';
import { pause } from '../../base/clock/pause.ts';
import type { EtcdLogin } from '../../base/config/node-config.ts';
import type { Paths } from '../../base/config/paths.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import type { BackupReader } from '../backup/listing/backup-reader.ts';
import type { RecoveryFindings } from './plan-recovery.ts';
import {
  plannedSources,
  type RecoveryQuery,
  type StoredSources,
  withoutStore,
} from './stored-sources.ts';
import { askSurvivors, ownDataEnd, survivorsIn } from './survivors.ts';

const settleTimeoutMs = 8_000;
const pollIntervalMs = 500;

interface SettleOptions {
  readonly signal: AbortSignal;
  /** Called once, with the reason, if the first report is not settled. */
  readonly onWaiting: (message: string) => void;
}

/**
 * Polls until the node reports no quorum and no suspect peers, or for `settleTimeoutMs`, and
 * returns the last report. Until gossip detects that a member died, that member still appears to
 * have quorum or unknown data.
 */
export async function settledReport(
  ask: () => Promise<StatusReport>,
  { signal, onWaiting }: SettleOptions,
): Promise<StatusReport> {
  const endMs = systemClock.nowMs() + settleTimeoutMs;
  for (let isReported = false; ; isReported = true) {
    const report = await ask();
    const { state, witnesses } = report.quorum;
    const hasQuorum = state === 'held' || witnesses.length > 0;
    const isSettled = !hasQuorum && !report.peers.some(({ liveness }) => liveness === 'suspect');
    if (isSettled || systemClock.nowMs() >= endMs) return report;
    const seconds = settleTimeoutMs / 1_000;
    const found = hasQuorum
      ? 'The cluster appears to have quorum'
      : 'Another node may still be running';
    const message = `${found}. Waiting up to ${seconds} s in case it has only just failed.`;
    if (!isReported) onWaiting(message);
    await pause(pollIntervalMs, systemClock, signal);
  }
}

/** Opens the backup store, and keeps it open while `read` runs. */
type WithBackup = (
  read: (backup: BackupReader) => Promise<StoredSources>,
  signal: AbortSignal,
) => Promise<StoredSources>;

interface SourceSearch extends Pick<Paths, 'dataDir' | 'stateDir'>, Pick<RecoveryQuery, 'named'> {
  /** The client certificates for the members' etcd. */
  readonly tls?: EndpointTls | undefined;
  readonly login?: EtcdLogin | undefined;
  readonly dialled?: ReadonlyMap<string, string>;
  /** Null if no backup store is configured. */
  readonly withBackup: WithBackup | null;
  /** The timeout for each member. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** Finds what a cluster can be rebuilt from: surviving members, backups and data moved aside. */
export async function findRecoverySources(
  report: StatusReport,
  search: SourceSearch,
): Promise<RecoveryFindings> {
  const { dataDir, stateDir, named, tls, login, dialled, timeoutMs, signal } = search;
  const pool = createEndpointPool({ login, ...(dialled && { dialled }), ...(tls && { tls }) });
  try {
    // The caller may be allowed to query the node, but not to read its files.
    const identity = await readIdentity(stateDir).catch(() => null);
    const names = await readdir(dataDir).catch(() => []);
    const movedAside = names.filter((name) => movedAsideAt(name) !== null);
    const query = { report, identity, named, nowMs: systemClock.wallTime().getTime() };
    const readOwn = () => ownDataEnd(dataDir, report);
    const [survivors, stored] = await Promise.all([
      askSurvivors(survivorsIn(report), { pool, readOwn, signal, timeoutMs }),
      storedSources(query, search),
    ]);
    const paths = movedAside.map((name) => join(dataDir, name));
    return { survivors, stored, movedAside: paths };
  } finally {
    pool.close();
  }
}

/** Requests to an unreadable or unreachable S3 store are retried, so they need a deadline. */
const storeTimeoutMs = 30_000;

/**
 * Reads the snapshots in the backup store. If that fails, `problem` says why, and only the
 * surviving members are shown.
 */
async function storedSources(
  query: RecoveryQuery,
  { withBackup, signal }: SourceSearch,
): Promise<StoredSources> {
  const unavailable = (problem: string) => withoutStore(problem, query);
  if (withBackup === null) return unavailable(say`${option('snapshot-backup-url')} is not set`);
  const storeDeadline = deadline(storeTimeoutMs, signal);
  try {
    return await withBackup((backup) => plannedSources(backup, query), storeDeadline);
  } catch (problem) {
    signal.throwIfAborted();
    if (storeDeadline.aborted)
      return unavailable(`it did not respond within ${storeTimeoutMs / 1000} s`);
    if (!(problem instanceof E2dError) || problem.exit === 2) throw problem;
    return unavailable(problem.message);
  }
}
