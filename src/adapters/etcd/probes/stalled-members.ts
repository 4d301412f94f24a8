/** Measures stalls: across repeated probes for status, and at once before a stop. */
import type { ClusterId, MemberId, MemberStatus } from '../../../../machines/facts.ts';
import {
  catchUpMs,
  hasLowerRevision,
  hasUnappliedWrites,
  lacksEntries,
  lacksWrites,
  lowerRevisionProbes,
  type Statuses,
} from '../../../../machines/member-health.ts';
import { ignoreAuthError } from '../client/etcd-error.ts';
import { clusterRecordKey } from '../e2d-keys/keys.ts';
import type { MemberStatusResults } from './member-statuses.ts';

/** S17: in a longer gap between two probes, this machine may have been the stalled one. */
const maxCountedGapMs = 2_000;

/** Returns a function that compares each probe's statuses with those of the probe before. */
export function stallTracker(): (statuses: Statuses, atMs: number) => Statuses {
  let last: Statuses = {};
  let lastAtMs = 0;
  const withSkippedWrites = skippedWritesMemory();
  return (statuses, atMs) => {
    const gapMs = Math.min(atMs - lastAtMs, maxCountedGapMs);
    const tracked = { ...statuses };
    for (const [id, status] of Object.entries(statuses)) {
      const before = last[id];
      if (before === undefined || status.leaderId === null) continue;
      const isStalled = before.raftIndex === status.raftIndex && lacksEntries(before, last);
      const isUnapplied = appliedNothing(before, status) && hasUnappliedWrites(before, last);
      const isLower = hasLowerRevision(status, Object.values(statuses));
      const probes = Math.min((before.lowerRevisionProbes ?? 0) + 1, lowerRevisionProbes);
      tracked[id] = {
        ...status,
        ...(isStalled && { stalledMs: (before.stalledMs ?? 0) + gapMs }),
        ...(isUnapplied && { unappliedMs: (before.unappliedMs ?? 0) + gapMs }),
        ...(isLower && { lowerRevisionProbes: probes }),
      };
    }
    [last, lastAtMs] = [withSkippedWrites(tracked, atMs), atMs];
    return last;
  };
}

/** How long a member still counts as having skipped writes while no probe can tell. */
const skippedWritesMemoryMs = 20_000;

/**
 * S38: a write in flight or a missing answer hides a lower revision from one probe, and can even
 * make the members look level. The finding therefore stays until the time is over.
 */
function skippedWritesMemory(): (statuses: Statuses, atMs: number) => Statuses {
  const found = new Map<MemberId, { readonly clusterId: ClusterId; readonly atMs: number }>();
  return (statuses, atMs) => {
    const all = Object.values(statuses);
    for (const status of all.filter((one) => lacksWrites(one) && hasLowerRevision(one, all))) {
      found.set(status.memberId, { clusterId: status.clusterId, atMs });
    }
    const marked = { ...statuses };
    for (const [id, { clusterId, atMs: foundAtMs }] of found) {
      const status = statuses[id];
      const isOver =
        atMs - foundAtMs > skippedWritesMemoryMs || (status && status.clusterId !== clusterId);
      if (isOver) found.delete(id);
      else if (status) marked[id] = { ...status, lowerRevisionProbes };
    }
    return marked;
  };
}

/**
 * S14: waits for each voter that is behind, and marks those without progress. A linearizable
 * read returns as soon as its member has caught up. Never rejects.
 */
export async function withStalls(
  results: MemberStatusResults,
  signal: AbortSignal,
): Promise<MemberStatusResults> {
  const statuses = { ...results.statuses };
  const check = async (status: MemberStatus) => {
    const endpoint = results.found.get(status.memberId);
    try {
      await endpoint
        ?.get(clusterRecordKey, { signal, timeoutMs: catchUpMs })
        .catch(ignoreAuthError);
    } catch {
      const later = await endpoint?.status({ signal, timeoutMs: 1_000 }).catch(() => null);
      const now = later ?? status;
      if (now.raftIndex <= status.raftIndex && lacksEntries(status, statuses))
        statuses[status.memberId] = { ...status, stalledMs: catchUpMs };
      else if (appliedNothing(status, now) && hasUnappliedWrites(status, statuses))
        statuses[status.memberId] = { ...status, unappliedMs: catchUpMs };
    }
  };
  const behind = Object.values(statuses).filter(
    (status) => lacksEntries(status, statuses) || hasUnappliedWrites(status, statuses),
  );
  await Promise.all(behind.map(check));
  return { ...results, statuses };
}

function appliedNothing(before: MemberStatus, after: MemberStatus): boolean {
  return before.raftAppliedIndex === after.raftAppliedIndex && before.revision === after.revision;
}
