import {
  entriesBeforeJoin,
  maxEntriesAfterV2,
  mayPanicAfter,
  nextSnapshotStep,
  panicsOnV2Entries,
} from '../../../machines/versions/v2-entries.ts';
import type { CallOptions, EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../adapters/etcd/client/etcd-error.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import type { RaftLogReader } from './host.ts';

type Member = Pick<EtcdEndpoint, 'status' | 'usersMark'>;

interface SnapshotDeps {
  readonly own: Member;
  readonly raftLog: RaftLogReader;
  readonly clock: Pick<Clock, 'nowMs' | 'setTimeout' | 'clearTimeout'>;
}

/** etcd writes concurrent entries with one fsync. More at once would delay clients. */
const entriesPerBatch = 50;
const callTimeoutMs = 10_000;
const retryAfterMs = 1_000;
const snapshotTimeoutMs = 10 * 60_000;

/**
 * S23: makes the running etcd take a Raft snapshot, if `version` would otherwise panic on this
 * member's WAL. It keeps no state, so it can be interrupted and repeated.
 */
export async function snapshotPastV2Entries(
  version: string,
  { own, raftLog, clock }: SnapshotDeps,
  signal: AbortSignal,
): Promise<void> {
  const lastV2Entry = panicsOnV2Entries(version) ? await raftLog.lastV2Entry(signal) : null;
  if (lastV2Entry === null) return;
  const bounds = { signal, timeoutMs: callTimeoutMs };
  const untilMs = clock.nowMs() + snapshotTimeoutMs;
  let cause = 'it is too slow.';
  while (clock.nowMs() < untilMs) {
    try {
      const { raftAppliedIndex: applied, version: running } = await own.status(bounds);
      if (!mayPanicAfter(running, version)) return;
      const snapshot = await raftLog.snapshotIndex();
      const step = nextSnapshotStep({ lastV2Entry, snapshot, applied });
      if (step === 'done') return;
      if (step === 'give-up') throw snapshotCountTooHigh(version, running);
      await addEmptyEntries(own, entriesPerBatch, bounds);
    } catch (error) {
      // An election or the replacement of a member must not fail the upgrade.
      if (!(error instanceof EtcdError)) throw error;
      cause = error.message;
      await pause(retryAfterMs, clock, signal);
    }
  }
  const need = `etcd ${version} needs a new Raft snapshot`;
  throw new EtcdError('deadline', `${need}, but the running etcd has not taken one: ${cause}`);
}

/** S23: makes the cluster of `member` send a snapshot to a new member that runs `version`. */
export async function avoidV2EntriesOnJoin(
  version: string,
  member: Member,
  bounds: CallOptions,
): Promise<void> {
  await addEmptyEntries(member, entriesBeforeJoin(version, await member.status(bounds)), bounds);
}

/** Reading the auth status adds a Raft entry, but no revision. It also works in a full database. */
async function addEmptyEntries(member: Member, count: number, bounds: CallOptions): Promise<void> {
  await Promise.all(Array.from({ length: count }, () => member.usersMark(bounds)));
}

function snapshotCountTooHigh(version: string, running: string): E2dError {
  const step = { action: 'change-etcd', version: running, flag: 'snapshot-count=10000' } as const;
  return new E2dError(
    `etcd ${version} needs a new Raft snapshot, but etcd ${running} took none in ` +
      `${maxEntriesAfterV2} entries, because its --snapshot-count is higher. ` +
      say`To fix this, ${step}, and upgrade again.`,
    { code: 'E2D_ETCD_VERSION' },
  );
}
