/** Measures `stalledMs`: across repeated probes for status, and at once before a stop. */
import type { MemberStatus } from '../../../../machines/facts.ts';
import { catchUpMs, lacksEntries, type Statuses } from '../../../../machines/member-health.ts';
import { ignoreAuthError } from '../client/etcd-error.ts';
import { clusterRecordKey } from '../e2d-keys/keys.ts';
import type { MemberStatusResults } from './member-statuses.ts';

/** S17: in a longer gap between two probes, this machine may have been the stalled one. */
const maxCountedGapMs = 2_000;

/** Returns a function that compares each probe's statuses with those of the probe before. */
export function stallTracker(): (statuses: Statuses, atMs: number) => Statuses {
  let last: Statuses = {};
  let lastAtMs = 0;
  return (statuses, atMs) => {
    const gapMs = Math.min(atMs - lastAtMs, maxCountedGapMs);
    const tracked = { ...statuses };
    for (const [id, status] of Object.entries(statuses)) {
      const before = last[id];
      if (before?.raftIndex !== status.raftIndex || !lacksEntries(before, last)) continue;
      if (status.leaderId === null) continue;
      tracked[id] = { ...status, stalledMs: (before.stalledMs ?? 0) + gapMs };
    }
    [last, lastAtMs] = [tracked, atMs];
    return tracked;
  };
}

/**
 * S14: waits for each voter that lacks entries, and marks those that receive none. A linearizable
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
      if (later && later.raftIndex > status.raftIndex) return;
      statuses[status.memberId] = { ...status, stalledMs: catchUpMs };
    }
  };
  const behind = Object.values(statuses).filter((status) => lacksEntries(status, statuses));
  await Promise.all(behind.map(check));
  return { ...results, statuses };
}
