/**
 * S35: only digests prove a fork, and they are encrypted. Without the key, retention goes by the
 * signs that a fork leaves in plain text.
 */
import { snapshotsOf } from './graph/graph.ts';
import { type History, historiesIn } from './graph/histories.ts';
import { recordsOf } from './planner/doubts.ts';
import { newestIn } from './planner/runs.ts';
import { clockToleranceMs } from './planner/timestamps.ts';
import type { ChangeLog, StoreContents } from './planner/types.ts';
import { type E2dEntry, isBehind, isScheduled, takenAtMs } from './snapshot-order.ts';

type Contents = Pick<StoreContents, 'entries' | 'logs'>;

export const forkMarkerPrefix = 'e2d.fork/';

/** Names the object with which a writer marks a fork. Older releases ignore such nested objects. */
export function forkMarkerKey({ record }: E2dEntry): string {
  return `${forkMarkerPrefix}${record.lineage}/${record.ordinal}`;
}

/** Returns those snapshots without a key that a branch may need, with the reason to keep each. */
export function possiblyForked(
  withoutKey: readonly E2dEntry[],
  contents: Contents,
  forkMarkers: readonly string[] = [],
): ReadonlyMap<string, string> {
  // A key would show nothing more about a snapshot without digests.
  const sealed = new Set(withoutKey.filter(({ record }) => record.digests).map(({ id }) => id));
  const suspects = historiesIn(contents.entries)
    .filter(({ snapshots }) => snapshots.some(({ id }) => sealed.has(id)))
    .flatMap((history) => suspectsIn(history, contents))
    .concat(withoutKey.filter((entry) => forkMarkers.includes(forkMarkerKey(entry))))
    .filter(({ id }) => sealed.has(id));
  return new Map(
    suspects.map(({ id, record }) => [
      id,
      `The backup may have two histories, and only key ${record.encryptionKeyId} can tell (S35).`,
    ]),
  );
}

function suspectsIn({ lineage, snapshots }: History, { entries, logs }: Contents) {
  // A writer that notices a fork also starts a new ordinal.
  if (snapshots[0]?.id !== snapshotsOf(entries, lineage)[0]?.id) return snapshots;
  const suspects: E2dEntry[] = [];
  for (const [at, entry] of snapshots.entries()) {
    const next = snapshots[at - 1] ?? entry;
    if (isBehind(next.record, entry.record) || takenAtMs(next) < takenAtMs(entry)) return snapshots;
    const log = logs.get(entry.id);
    if (log === undefined) continue;
    const end = newestIn(log);
    const passed = snapshots.slice(0, at).filter(({ record }) => record.revision < end);
    const isReverted = passed.some((later) => wasAheadOf(later, log));
    if (isReverted || recordsOf(log, 'diverged').length > 0) return snapshots;
    // A change of writer can look like this too, so the rest of the history is still pruned.
    const outlasts = ({ id }: E2dEntry) => {
      const own = logs.get(id);
      return own === undefined || newestIn(own) < end;
    };
    if (hasRivalEnds(log) || passed.filter(isScheduled).some(outlasts))
      for (const suspect of [entry, ...passed]) suspects.push(suspect);
  }
  return suspects;
}

/** Tells whether a log had a later revision before a snapshot was taken. */
function wasAheadOf(snapshot: E2dEntry, { listed }: ChangeLog): boolean {
  const beforeMs = takenAtMs(snapshot) - clockToleranceMs;
  return listed.some(({ last, seenMs }) => last > snapshot.record.revision && seenMs < beforeMs);
}

/** Tells whether a chain of segments stops at a revision that another chain has too. */
function hasRivalEnds({ listed }: ChangeLog): boolean {
  const continued = new Set(listed.map(({ before }) => before));
  return listed
    .filter(({ after }) => !continued.has(after))
    .some((tip) =>
      listed.some(
        ({ first, last, after }) => after !== tip.after && first <= tip.last && tip.last <= last,
      ),
    );
}
