import type { RestoreOrder } from '../../../machines/facts.ts';
import type { PassedOver } from '../../../machines/snapshots/candidates.ts';
import { jumpsBeyond, leftBehindBy, revisionsOf } from '../../../machines/snapshots/past.ts';
import type { SnapshotEntry } from '../../../machines/snapshots/snapshot-entry.ts';
import { parseMomentName } from '../../../machines/snapshots/snapshot-id.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { findEntry } from '../../snapshots/catalogue/find.ts';
import type { Listing } from '../../snapshots/catalogue/read-catalogue.ts';
import type { ChosenSnapshot } from '../host.ts';
import type { OpenSnapshots } from '../snapshots/open-snapshots.ts';
import {
  type Chosen,
  candidatesIn,
  doubtOf,
  refuseUnconfirmed,
  type Seeker,
} from '../snapshots/read-store.ts';
import type { Mate } from './living-mates.ts';

type Choice = ChosenSnapshot['choice'];

export interface ListingParts {
  readonly listing: Pick<Listing, 'entries' | 'unknown'>;
  readonly keys: OpenSnapshots['keys'];
  readonly seeker: Seeker;
  /** See `refuseUnconfirmed`. */
  readonly newestSeen: Chosen['newestSeen'];
  /**
   * Puts the snapshot first from which stored changes lead furthest; absent where none are stored.
   */
  readonly byReach?: (candidates: readonly SnapshotEntry[]) => Promise<readonly SnapshotEntry[]>;
  /** Fetches a snapshot and opens it. */
  readonly admit: (entry: SnapshotEntry) => Promise<Choice>;
}

export interface ChoosingParts extends ListingParts {
  /** See `refuseUnconfirmed`. */
  readonly foundFit: Chosen['foundFit'];
  /** The latest revision in the data of this node; 0 where there is none, or it cannot be read. */
  readonly ownRevision: number;
  /** Reads the members in the content of a snapshot that has no record of them. */
  readonly membersIn: (admitted: Choice) => Promise<readonly Mate[]>;
  /** S2: rejects with `E2D_DATA_AT_STAKE` while one of these still answers. */
  readonly refuseWhileAnswering: (members: readonly Mate[]) => Promise<void>;
}

/**
 * The errors that make a snapshot unfit, so that it is passed over. Trouble with the store ends the
 * search instead (S1).
 */
const unfit = new Set([
  'E2D_SNAPSHOT_CORRUPT',
  'E2D_SNAPSHOT_EMPTY',
  'E2D_SNAPSHOT_KEY',
  'E2D_SNAPSHOT_NEWER',
]);

/**
 * S4: chooses the newest snapshot that is whole, sound and of this cluster; with an order, the one
 * that the operator named and no other.
 */
export async function chooseFromListing(
  order: RestoreOrder | null,
  parts: ChoosingParts,
): Promise<ChosenSnapshot> {
  const { listing, seeker, foundFit, newestSeen, admit, refuseWhileAnswering } = parts;
  const wanted = order?.snapshotId ?? null;
  const seen = [parts.ownRevision, seeker.lastSeen?.revision ?? 0];
  const { candidates, passedOver, obstructed, inDoubt } =
    wanted === null ? candidatesIn(listing, parts, seeker) : only(listing, wanted);
  const unused = [...passedOver];
  const insteadOf = [...obstructed];
  const [newest] = candidates;
  if (order === null && newest !== undefined && inDoubt.length > 0) {
    throw unknownOf(`Nothing is restored yet, for ${doubtOf(inDoubt, newest)}.`);
  }
  const inOrder = wanted === null ? await byReach(candidates, parts) : candidates;
  if (order === null && newest?.kind === 'e2d' && newest !== inOrder[0]) {
    // It may name members that are not in the one to restore.
    await refuseWhileAnswering(newest.record.members);
  }
  for (const entry of inOrder) {
    if (order === null && entry.kind === 'e2d') await refuseWhileAnswering(entry.record.members);
    try {
      const admitted = await admit(entry);
      if (order === null && entry.kind !== 'e2d') {
        await refuseWhileAnswering(await parts.membersIn(admitted));
      }
      const choice = {
        ...admitted,
        ...leftBehindBy(entry, listing.entries, { ...admitted, isNamed: wanted !== null }),
        ...jumpsBeyond([...revisionsOf(listing.entries), ...seen], admitted),
      };
      if (order === null) refuseUnconfirmed({ id: entry.id, insteadOf, foundFit, newestSeen });
      const before = new Set([
        ...newerThan(entry, listing.entries),
        ...inOrder.slice(0, inOrder.indexOf(entry)),
      ]);
      const preferred = listing.entries.filter((one) => before.has(one));
      return { choice, passedOver: toldOf(unused, preferred) };
    } catch (problem) {
      // An older snapshot falls short because a newer one was passed over: report that cause.
      if (order === null && problem instanceof E2dError && problem.code === 'E2D_CHAIN_BROKEN') {
        refuseUnconfirmed({ id: entry.id, insteadOf, foundFit, newestSeen });
      }
      if (wanted !== null || !isUnfit(problem)) throw problem;
      unused.push({ id: entry.id, sentence: problem.message });
      insteadOf.push({ id: entry.id, sentence: problem.message });
    }
  }
  const why = toldOf(unused, listing.entries).slice(0, 3).join(' ');
  throw unknownOf(`No snapshot in the store can be restored. ${why}`.trim());
}

/**
 * Finds the snapshot that another node is likely to choose, and returns its id: that of the newest
 * that can be opened here, or was whole when it was last seen. Null when there is none.
 */
export async function findFit(parts: ListingParts): Promise<string | null> {
  const { listing, seeker, newestSeen, admit } = parts;
  const { candidates, obstructed } = candidatesIn(listing, parts, seeker);
  if (obstructed.some(({ id }) => id === newestSeen)) return newestSeen;
  for (const entry of await byReach(candidates, parts)) {
    try {
      return (await admit(entry)).id;
    } catch (problem) {
      if (!isUnfit(problem)) throw problem;
      if (entry.id === newestSeen) return newestSeen;
    }
  }
  return null;
}

async function byReach(candidates: readonly SnapshotEntry[], parts: ListingParts) {
  return parts.byReach === undefined ? candidates : parts.byReach(candidates);
}

function only({ entries }: Pick<Listing, 'entries'>, wanted: string) {
  const candidates = [findEntry(entries, parseMomentName(wanted).id)];
  return { candidates, passedOver: [], obstructed: [], inDoubt: [] };
}

function unknownOf(message: string): E2dError {
  return new E2dError(message, {
    code: 'E2D_SNAPSHOT_UNKNOWN',
    remedy: 'Look at "e2d snapshot list"; nothing was changed.',
  });
}

/** Returns the entries newer than this one; a listing has the latest first. */
function newerThan(entry: SnapshotEntry, entries: readonly SnapshotEntry[]) {
  return entries.slice(0, entries.indexOf(entry));
}

/** Returns a sentence for each of these snapshots that was passed over, in their order. */
function toldOf(unused: readonly PassedOver[], of: readonly SnapshotEntry[]): readonly string[] {
  return of.flatMap(({ id }) =>
    unused
      .filter((one) => one.id === id)
      .map(({ sentence }) => `Snapshot ${id} is passed over: ${sentence}`),
  );
}

function isUnfit(problem: unknown): problem is E2dError {
  return problem instanceof E2dError && unfit.has(problem.code);
}
