import type { ChangeFacts } from '../backup/context.ts';
import type { FollowedChanges, StoredChanges } from '../backup/snapshot-facts.ts';
import type { Fault } from '../facts.ts';
import type { NodeContext, Update } from './context.ts';

/** Returns an update that changes only the given facts about changes. */
function known({ changes }: NodeContext, news: Partial<ChangeFacts>): Update {
  return { changes: { failures: 0, ...changes, ...news } };
}

/** They are not followed any more; the next time that may be from another full snapshot. */
export function forgetFollowed({ changes }: NodeContext): Update {
  if (changes === undefined) return {};
  const { followed: _, ...rest } = changes;
  return { changes: rest };
}

export function takeFollowed(context: NodeContext, followed: FollowedChanges): Update {
  const { snapshotId, ended: sentence, restorableUpTo, isSuperseded } = followed;
  // This node then looks up the newest change log, as when it first takes over.
  if (isSuperseded) return { backup: { ...context.backup, last: null } };
  const loss = restorableUpTo === undefined ? {} : { restorableUpTo };
  const ended = sentence && { snapshotId, sentence, ...loss };
  return known(context, { followed, ...(ended && { ended }) });
}

export function takeStoredChanges(context: NodeContext, stored: StoredChanges | null): Update {
  const { followed, fault: _, ...rest } = { ...context.changes };
  // More may have come to lie ready meanwhile.
  const waits = stored !== null && (followed?.revision ?? 0) > stored.revision;
  const isBehind = waits && stored.snapshotId === followed?.snapshotId;
  return {
    changes: {
      ...rest,
      failures: 0,
      ...(followed && { followed: { ...followed, waits: isBehind } }),
      ...(stored && { stored }),
    },
  };
}

export function takeChangesFault(context: NodeContext, fault: Fault): Update {
  return known(context, { fault, failures: (context.changes?.failures ?? 0) + 1 });
}
