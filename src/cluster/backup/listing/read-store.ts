import type { Candidates, SkippedSnapshot } from '../../../../machines/backup/candidates.ts';
import { membersIndexOf } from '../../../../machines/backup/later-members.ts';
import { candidatesOf } from '../../../../machines/backup/planner/latest-listing.ts';
import { ambiguous } from '../../../../machines/backup/planner/refusals.ts';
import type { SnapshotEntry, UnknownSnapshot } from '../../../../machines/backup/snapshot-entry.ts';
import type { StoreReading } from '../../../../machines/backup/snapshot-facts.ts';
import { idInSource, isOwnData } from '../../../../machines/backup/snapshot-id.ts';
import { revisionJump } from '../../../../machines/backup/stored-lineage.ts';
import type { BootstrapPlan } from '../../../../machines/facts.ts';
import { digestOf } from '../../../../machines/plain-data.ts';
import { namedPoint, quotedCommand } from '../../../../machines/suggested-command.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { platformOf } from '../../../base/errors/say.ts';
import type { OpenSnapshots } from '../open-snapshots.ts';
import type { RestoreRequester } from './backup-reader.ts';
import type { Listing } from './read-catalogue.ts';

/** Returns what a machine records about a restore, or null if the plan used no backup store. */
export function seenByRestore({ id: lineage, snapshot }: BootstrapPlan) {
  if (snapshot === undefined || isOwnData(snapshot.id)) return null;
  // The cluster's own backup store never has the snapshot of `--restore-from`.
  if (idInSource(snapshot.id) !== null) return null;
  const { id, jumps = 1 } = snapshot;
  return { id, lineage, revision: snapshot.revision + jumps * revisionJump };
}

export function candidatesIn(
  listing: Pick<Listing, 'entries' | 'unknown'>,
  { keys }: Pick<OpenSnapshots, 'keys'>,
  requester: RestoreRequester,
): Candidates {
  return candidatesOf(listing, {
    ...requester,
    keyIds: keys.map(({ id }) => id),
    platform: platformOf(process.env),
  });
}

/**
 * Determines from a listing what a cluster without data can restore. The result is `empty` only if
 * there is nothing at all. A backup store with only unusable snapshots counts as unreadable (S1).
 */
export function toStoreReading(listing: Listing, candidates: Candidates): StoreReading {
  return {
    ...classifyListing(listing, candidates),
    content: digestOf(listing.names.join()).slice(-8),
  };
}

function classifyListing(
  { names, entries, problems, unfinished }: Listing,
  candidates: Candidates,
): StoreReading {
  if (candidates.ambiguous !== null) {
    return { fact: 'ambiguous', sentence: ambiguous(candidates.ambiguous).message };
  }
  const [first] = candidates.candidates;
  if (first !== undefined && candidates.inDoubt.length > 0) {
    return { fact: 'inDoubt', sentence: inDoubtMessage(candidates.inDoubt, first) };
  }
  if (first !== undefined) {
    const reason = candidates.reasons.get(first.id);
    const message = reason ?? `the newest snapshot is ${first.id}`;
    return { fact: 'snapshot', sentence: message, ...originOf(first) };
  }
  if (entries.length === 0 && problems.length === 0) {
    const [upload] = unfinished;
    if (upload === undefined)
      return { fact: 'empty', sentence: 'the backup store has no snapshots' };
    // S1: either a cluster started this upload, or the backup store is still being copied here.
    return {
      fact: 'unreadable',
      sentence:
        `the backup store has only an incomplete upload of snapshot ${upload.id}; remove that ` +
        "directory if that cluster's data is no longer needed",
    };
  }
  const reasons = [
    ...candidates.passedOver.map(({ id, sentence }) => `${id}: ${sentence}`),
    ...problems,
  ];
  const found =
    names.length === 0
      ? 'the backup store is unexpectedly empty'
      : `no snapshot in the backup store is usable (${entries.length + problems.length} found)`;
  return { fact: 'unreadable', sentence: `${found}: ${reasons.slice(0, 3).join('; ')}` };
}

/** Returns the reason why the newest readable snapshot is not restored automatically. */
function inDoubtMessage(inDoubt: readonly UnknownSnapshot[], { id }: SnapshotEntry): string {
  const [first, ...others] = inDoubt;
  const more = others.length === 0 ? '' : ` (and ${others.length} more)`;
  return (
    `a snapshot that may be newer than ${id} cannot be read${more}: ` +
    `${first?.problem.replace(/\.$/, '')}`
  );
}

export interface SnapshotSelection {
  readonly id: string;
  /** The snapshot with the changes to replay on it, as an operator would name it. */
  readonly name?: string;
  /** The preferred snapshots that were skipped, with the reasons. */
  readonly insteadOf: readonly SkippedSnapshot[];
  /**
   * The newest usable snapshot according to each other node, or null if there are no other nodes.
   */
  readonly foundFit: readonly string[] | null;
  /** The newest snapshot that this node has seen intact in the backup store, or null. */
  readonly newestSeen: string | null;
}

/**
 * S4: throws `E2D_SNAPSHOT_UNCONFIRMED` if a newer snapshot would be skipped, unless another node
 * made the same choice. The problem may be this node, its keys or its connection to the backup
 * store. Two nodes can also agree wrongly while a backup store is being copied, so a snapshot that
 * was once intact is never skipped (S1).
 */
export function refuseUnconfirmed({
  id,
  name = id,
  insteadOf,
  foundFit,
  newestSeen,
}: SnapshotSelection): void {
  const [newer] = insteadOf;
  if (newer === undefined) return;
  const onceIntact = insteadOf.find(
    (skipped) => skipped.id === newestSeen || foundFit?.includes(skipped.id),
  );
  if (onceIntact === undefined && (foundFit === null || foundFit.includes(id))) return;
  const reasons =
    onceIntact === undefined
      ? `only this node found the newer snapshot ${newer.id} unusable: ${newer.sentence}`
      : `the newer snapshot ${onceIntact.id} was intact when a node last saw it, and a copy of the ` +
        `backup store may still be in progress: ${onceIntact.sentence}`;
  throw new E2dError(`Not restoring snapshot ${id} yet, because ${reasons}`, {
    code: 'E2D_SNAPSHOT_UNCONFIRMED',
    restorePoints: [name],
    remedy:
      'e2d keeps trying. To restore from the older snapshot now, run ' +
      `${quotedCommand('restore', namedPoint(name))}.`,
  });
}

export function originOf(entry: SnapshotEntry): Pick<StoreReading, 'origin'> {
  if (entry.kind !== 'e2d') return {};
  const { requiredSize, lineage, members, external } = entry.record;
  const raftIndex = membersIndexOf(entry);
  const voters = members.filter(({ learner }) => !learner);
  return {
    origin: { requiredSize, lineage, raftIndex, voters, ...(external && { isExternal: true }) },
  };
}
