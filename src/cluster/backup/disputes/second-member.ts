import type { Vote } from '../../../../machines/backup/disputes.ts';
import { loadingMs } from '../../../../machines/database-time.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { untilAborted } from '../../../adapters/object-stores/retry.ts';
import { deadline, linkedTo } from '../../../base/clock/deadline.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { DigestReader } from '../digests/digest-reader.ts';
import type { KeyDigests } from '../digests/key-digests.ts';
import { type OtherMembers, type Seat, seatOf, withOtherVoters } from './other-members.ts';
import type { MemberVerdicts } from './verdict-store.ts';
import type { VoteDeps } from './votes.ts';

/** S30: the snapshot waits meanwhile. It must not count as stalled, which it does after 30 s. */
const baseTimeoutMs = 20_000;

/** A snapshot that has been read, but is not visible yet. */
export interface ScannedSnapshot extends Bounds {
  readonly endpoint: EtcdEndpoint;
  readonly keys: KeyDigests;
  readonly sizeBytes: number;
}

interface SecondMemberDeps extends VoteDeps {
  readonly otherMembers?: OtherMembers | undefined;
  readonly verdicts: MemberVerdicts;
}

/**
 * S38: reads other members, one at a time, until one has the snapshot's keys. Returns their votes,
 * or null if none could be compared in time.
 */
export async function compareWithSecondMember(
  { endpoint: source, keys, sizeBytes, signal: stop }: ScannedSnapshot,
  { otherMembers, verdicts, ...deps }: SecondMemberDeps,
): Promise<{ readonly seat: Seat; readonly votes: readonly Vote[] } | null> {
  const { revision } = keys;
  const link = linkedTo(stop);
  const signal = deadline(baseTimeoutMs + loadingMs(sizeBytes), link.signal, deps.clock);
  const warn = (error: unknown) => {
    stop.throwIfAborted();
    deps.onProblem(`Cannot compare the snapshot with another member (S38): ${textOf(error)}`);
    return null;
  };
  const votes: Vote[] = [];
  const ask = (seat: Seat) =>
    withOtherVoters(otherMembers, { ...seat, signal }, async (reached) => {
      for (const { memberId, endpoint, hasQuorum } of reached) {
        // Without quorum, a member may still have the history from before a revert.
        if (!hasQuorum || verdicts.damagedIn(seat).includes(memberId)) continue;
        const reader = new DigestReader({ ...deps, runOf: undefined });
        const digest = await reader.read(endpoint, { from: revision, upTo: revision, signal }).then(
          (theirs) => theirs.at(revision),
          (error: unknown) => (signal.aborted ? null : warn(error)),
        );
        const agrees = digest === keys.at(revision);
        if (digest !== null) votes.push({ memberId, agrees, digest });
        if (agrees) return;
      }
    });
  try {
    const seat = await untilAborted(seatOf(source, signal), signal).catch(warn);
    if (seat === null) return null;
    await untilAborted(ask(seat), signal).catch(warn);
    return votes.length > 0 ? { seat, votes } : null;
  } finally {
    link.abort(undefined);
    link.release();
  }
}
