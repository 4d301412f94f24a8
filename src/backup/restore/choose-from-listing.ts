import { historyOf } from '../../../machines/backup/lived.ts';
import { jumpsBeyond, leftBehindBy, revisionsOf } from '../../../machines/backup/past.ts';
import { candidatesOf } from '../../../machines/backup/planner/latest.ts';
import type {
  RestorePlan,
  RestorePoint,
  RestoreRequest,
} from '../../../machines/backup/planner/types.ts';
import type { OperatorRestoreRequest } from '../../../machines/facts.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import type { ChosenSnapshot } from '../../runtime/host.ts';
import { findEntry } from '../catalogue/find.ts';
import { BrokenChain } from '../chain/broken-chain.ts';
import { anyEtcd, type BackupReader, type Seeker } from '../snapshots/backup-reader.ts';
import {
  followPlan,
  nameOfPlan,
  nameOfPoint,
  type Query,
  requestNamed,
} from '../snapshots/follow-plan.ts';
import { type Chosen, refuseUnconfirmed } from '../snapshots/read-store.ts';
import type { ClusterPeer } from './living-mates.ts';
import type { RepeatedFailure } from './repeated-failure.ts';

type Choice = ChosenSnapshot['choice'];

export interface ListingParts extends Pick<Chosen, 'newestSeen'> {
  readonly backup: BackupReader;
  readonly seeker: Seeker;
  /** Builds a plan's database and opens it. `passedOver` holds the warnings of the replay. */
  readonly admit: (plan: RestorePlan) => Promise<ChosenSnapshot>;
}

export interface ChoosingParts extends ListingParts, Pick<Chosen, 'foundFit'> {
  /** The latest revision in this node's data; 0 if there is none, or it cannot be read. */
  readonly ownRevision: number;
  /** Reads the members from the database of a snapshot that has no record. */
  readonly membersIn: (admitted: Choice) => Promise<readonly ClusterPeer[]>;
  /** S2: rejects with `E2D_DATA_AT_STAKE` while one of these members still answers. */
  readonly refuseWhileAnswering: (members: readonly ClusterPeer[]) => Promise<void>;
  readonly failure: RepeatedFailure;
}

/** S4: pins what an operator's request names or, without one, the cluster's latest revision. */
export async function chooseFromListing(
  order: OperatorRestoreRequest | null,
  parts: ChoosingParts,
): Promise<ChosenSnapshot> {
  const { backup } = parts;
  const name = order?.snapshotId ?? null;
  const request = requestNamed(name ?? 'latest', backup.listing.entries);
  const seeker = { ...parts.seeker, mayFallBack: name === null };
  let tried: RestorePlan | undefined;
  try {
    return await followPlan(backup, { request, seeker, optionFor: commandFor }, async (plan) => {
      tried = plan;
      const admitted = await (order === null
        ? admitAutomaticRestore(plan, parts)
        : parts.admit(plan));
      const { entries } = backup.listing;
      const seen = [...revisionsOf(entries), parts.ownRevision, seeker.lastSeen?.revision ?? 0];
      const choice = {
        ...admitted.choice,
        ...leftBehindBy(plan.entry, entries, { ...admitted.choice, isNamed: name !== null }),
        ...jumpsBeyond(seen, admitted.choice),
      };
      return { choice, passedOver: [...plan.warnings, ...admitted.passedOver] };
    });
  } catch (problem) {
    if (order !== null || tried === undefined || !(problem instanceof BrokenChain)) throw problem;
    const { id } = tried.entry;
    throw await parts.failure.explain(problem, tried, async (revision) => {
      const earlier: RestoreRequest =
        revision === null ? { kind: 'snapshot', id } : { kind: 'revision', revision, from: id };
      return followPlan(backup, { request: earlier, seeker }, async (plan) => {
        await parts.admit({ ...plan, isPinned: false });
        return nameOfPlan(plan);
      });
    });
  }
}

const commandFor = (point: RestorePoint) => `"e2d restore ${nameOfPoint(point)}"`;

/** Adds the checks that a restore needs when no operator has asked for it. */
async function admitAutomaticRestore(
  plan: RestorePlan,
  parts: ChoosingParts,
): Promise<ChosenSnapshot> {
  const { entry, skipped } = plan;
  const { backup, foundFit, newestSeen, refuseWhileAnswering } = parts;
  if (entry.kind === 'e2d') {
    // The newest snapshot may list members that joined after the snapshot being restored.
    const [newest = entry] = historyOf(entry, backup.listing.entries).snapshots;
    for (const { record } of new Set([newest, entry])) await refuseWhileAnswering(record.members);
  }
  const admitted = await parts.admit(plan);
  if (entry.kind !== 'e2d') await refuseWhileAnswering(await parts.membersIn(admitted.choice));
  refuseUnconfirmed({
    id: entry.id,
    name: nameOfPlan(plan),
    insteadOf: skipped,
    foundFit,
    newestSeen,
  });
  return admitted;
}

/**
 * Prefetches the snapshot that the coordinator is likely to choose, and returns its ID. If the
 * newest snapshot is unusable now but was intact when this node last saw it, returns that ID
 * instead.
 */
export async function findUsableSnapshot(parts: ListingParts): Promise<string | null> {
  const { backup, newestSeen, admit } = parts;
  const seeker = { ...parts.seeker, mayFallBack: true };
  const { obstructed } = candidatesOf(backup.listing, backup.requester(seeker));
  if (obstructed.some(({ id }) => id === newestSeen)) return newestSeen;
  let hasTriedNewest = false;
  try {
    return await followPlan(backup, { request: { kind: 'latest' }, seeker }, async (plan) => {
      if (plan.skipped.some(({ id }) => id === newestSeen)) return newestSeen;
      hasTriedNewest ||= plan.entry.id === newestSeen;
      return (await admit(plan)).choice.id;
    });
  } catch (problem) {
    if (!(problem instanceof E2dError) || !problem.code.startsWith('E2D_SNAPSHOT_')) throw problem;
    return hasTriedNewest ? newestSeen : null;
  }
}

/** S4: returns the query for what the coordinator has pinned. The caller compares the hash. */
export function queryForPinned({ id, sha256, revision }: Choice, backup: BackupReader): Query {
  const entry = findEntry(backup.listing.entries, id);
  const isAlone = entry.kind !== 'e2d' || entry.record.content.sha256 === sha256;
  const request: RestoreRequest = isAlone
    ? { kind: 'snapshot', id }
    : { kind: 'revision', revision, from: id };
  return { request, seeker: { lineages: [], etcdVersion: anyEtcd } };
}
