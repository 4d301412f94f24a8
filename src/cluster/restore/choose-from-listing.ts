import { isBackupDamage } from '../../../machines/backup/defects.ts';
import { isListedAsEncrypted } from '../../../machines/backup/encryption.ts';
import { historyOf } from '../../../machines/backup/graph/histories.ts';
import { undoneHistoryWarnings } from '../../../machines/backup/graph/rollbacks.ts';
import { highestRevision } from '../../../machines/backup/highest-revision.ts';
import { candidatesOf } from '../../../machines/backup/planner/latest-listing.ts';
import type {
  RestorePlan,
  RestorePoint,
  RestoreRequest,
} from '../../../machines/backup/planner/types.ts';
import { parseRestorePointName } from '../../../machines/backup/snapshot-id.ts';
import { discardedByRestore, jumpsBeyond } from '../../../machines/backup/stored-lineage.ts';
import type { OperatorRestoreRequest } from '../../../machines/facts.ts';
import { namedPoint, quotedCommand } from '../../../machines/suggested-command.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { type Query, runWithPlan } from '../backup/change-log/follow-plan.ts';
import { nameOfPlan, nameOfPoint, parseRestoreRequest } from '../backup/change-log/point-names.ts';
import { BrokenChangeLogError } from '../backup/change-log/segments/change-log-errors.ts';
import { DigestError } from '../backup/digests/digest-error.ts';
import {
  anyEtcdVersion,
  type BackupReader,
  type RestoreRequester,
} from '../backup/listing/backup-reader.ts';
import { findEntry } from '../backup/listing/find.ts';
import { listedRevisions } from '../backup/listing/latest-logs.ts';
import { refuseUnconfirmed, type SnapshotSelection } from '../backup/listing/read-store.ts';
import { bestRestorablePoint } from '../backup/listing/restorable-points.ts';
import { newestEncryptedPoint } from '../backup/listing/unencrypted-backups.ts';
import type { ChosenSnapshot } from './host.ts';
import type { RepeatedFailure } from './repeated-failure.ts';
import type { ClusterPeer } from './restore-peers.ts';
import { type AskMember, findRunningOriginal, runningOriginalError } from './running-original.ts';

type Choice = ChosenSnapshot['choice'];

export interface ListingDeps extends Pick<SnapshotSelection, 'newestSeen'> {
  readonly backup: BackupReader;
  /** The node that is looking for a snapshot to restore. */
  readonly seeker: RestoreRequester;
  /** Builds a plan's database and opens it. `passedOver` holds the warnings of the replay. */
  readonly admit: (plan: RestorePlan) => Promise<ChosenSnapshot>;
}

export interface ChooseDeps extends ListingDeps, Pick<SnapshotSelection, 'foundFit'> {
  /** The latest revision in this node's data; 0 if there is none, or it cannot be read. */
  readonly ownRevision: number;
  /** Reads the members from the database of a snapshot that has no record. */
  readonly membersIn: (verified: Choice) => Promise<readonly ClusterPeer[]>;
  /** S2: rejects with `E2D_DATA_AT_STAKE` while one of these members still answers. */
  readonly refuseWhileAnswering: (members: readonly ClusterPeer[]) => Promise<void>;
  readonly askMember: AskMember;
  readonly failure: RepeatedFailure;
  /** S34: `admit` refuses unencrypted backups, so advice prefers encrypted ones. */
  readonly requiresEncryption?: boolean;
}

/**
 * S4: chooses and verifies the restore point that an operator requested. Without a request, chooses
 * the cluster's latest revision.
 */
export async function chooseFromListing(
  restoreRequest: OperatorRestoreRequest | null,
  deps: ChooseDeps,
): Promise<ChosenSnapshot> {
  try {
    const chosen = await chooseAndVerify(restoreRequest, deps);
    deps.failure.forgetDamage();
    return chosen;
  } catch (error) {
    if (!(error instanceof E2dError) || !isBackupDamage(error.code)) throw error;
    // A cluster that serves loses nothing, and an automatic restore already names the best point.
    const isAnswered =
      error.restorePoints.length > 0 &&
      error.restorePoints.every((name) => isTrusted(name, deps)) &&
      (restoreRequest === null ||
        error instanceof DigestError ||
        ['E2D_CHAIN_FORKED', 'E2D_CHAIN_UNVERIFIED'].includes(error.code));
    if (restoreRequest?.kind === 'goBack' || isAnswered) throw error;
    // The advice must not hide the error if the backup store fails too.
    throw await withBestPoint(error, restoreRequest, deps).catch(() => error);
  }
}

function isTrusted(name: string, { backup, requiresEncryption }: ChooseDeps): boolean {
  const entry = backup.listing.entries.find(({ id }) => id === parseRestorePointName(name).id);
  return !requiresEncryption || isListedAsEncrypted(entry);
}

/** S28: adds the best point that is left, given all the damage that this node has found. */
async function withBestPoint(
  error: E2dError,
  restoreRequest: OperatorRestoreRequest | null,
  { backup, seeker, failure, requiresEncryption }: ChooseDeps,
): Promise<E2dError> {
  const name = restoreRequest?.snapshotId ?? 'latest';
  const named = backup.listing.entries.find(({ id }) => id === parseRestorePointName(name).id);
  // An operator who named a snapshot has also chosen its lineage.
  const lineage = named?.kind === 'e2d' && {
    lineages: [named.record.lineage],
    isLineageCertain: true,
  };
  const requester = { ...seeker, ...lineage, ...failure.revealed };
  // S6: the newest point of several lineages may be another cluster's.
  const { ambiguous } = candidatesOf(backup.listing, backup.requester(requester));
  if (ambiguous !== null && !lineage && !requiresEncryption) return error;
  const findPoint = requiresEncryption ? newestEncryptedPoint : bestRestorablePoint;
  const point = await findPoint(backup, requester);
  if (point === null || point.name === name || point.name === error.restorePoints[0]) return error;
  const advice = `The newest ${requiresEncryption ? 'encrypted ' : ''}restore point that is not known to be damaged is ${point.name}.`;
  return new E2dError(error.message, {
    code: error.code,
    remedy: error.remedy === undefined ? advice : `${error.remedy} ${advice}`,
    restorePoints: [point.name],
    cause: error,
  });
}

async function chooseAndVerify(
  restoreRequest: OperatorRestoreRequest | null,
  deps: ChooseDeps,
): Promise<ChosenSnapshot> {
  const { backup } = deps;
  const name = restoreRequest?.snapshotId ?? null;
  const request = parseRestoreRequest(name ?? 'latest', backup.listing.entries);
  const requester = { ...deps.seeker, mayFallBack: name === null };
  let lastPlan: RestorePlan | undefined;
  try {
    return await runWithPlan(
      backup,
      { request, seeker: requester, optionFor: commandFor, revealed: deps.failure.revealed },
      async (plan) => {
        lastPlan = plan;
        if (restoreRequest?.kind === 'approve') {
          const original = await findRunningOriginal(plan.entry, backup.listing.entries, deps);
          if (original !== null) throw runningOriginalError(original);
        }
        const verified = await (restoreRequest === null
          ? verifyAutomaticRestore(plan, deps)
          : deps.admit(plan));
        const { entries } = backup.listing;
        const seenRevisions = [
          highestRevision(listedRevisions(backup)),
          deps.ownRevision,
          requester.lastSeen?.revision ?? 0,
        ];
        const choice = {
          ...verified.choice,
          ...discardedByRestore(plan.entry, entries, {
            ...verified.choice,
            isNamed: name !== null,
          }),
          ...jumpsBeyond(seenRevisions, verified.choice),
        };
        const undone = undoneHistoryWarnings(plan.entry, entries);
        return { choice, passedOver: [...plan.warnings, ...undone, ...verified.passedOver] };
      },
    );
  } catch (error) {
    if (
      restoreRequest !== null ||
      lastPlan === undefined ||
      !(error instanceof BrokenChangeLogError)
    )
      throw error;
    const [{ id }, branch] = [lastPlan.entry, lastPlan.branch];
    throw await deps.failure.explain(error, lastPlan, async (revision) => {
      const earlier: RestoreRequest =
        revision === null
          ? { kind: 'snapshot', id }
          : { kind: 'revision', revision, from: id, branch };
      return runWithPlan(backup, { request: earlier, seeker: requester }, async (plan) => {
        await deps.admit({ ...plan, isPinned: false });
        return nameOfPlan(plan);
      });
    });
  }
}

const commandFor = (point: RestorePoint) =>
  quotedCommand('restore', namedPoint(nameOfPoint(point)));

/** Adds the checks that a restore needs when no operator has asked for it. */
async function verifyAutomaticRestore(
  plan: RestorePlan,
  deps: ChooseDeps,
): Promise<ChosenSnapshot> {
  const { entry, skipped } = plan;
  const { backup, foundFit, newestSeen, refuseWhileAnswering } = deps;
  if (entry.kind === 'e2d') {
    // The newest snapshot may list members that joined after the snapshot being restored.
    const [newest = entry] = historyOf(entry, backup.listing.entries).snapshots;
    for (const { record } of new Set([newest, entry])) await refuseWhileAnswering(record.members);
  }
  const verified = await deps.admit(plan);
  if (entry.kind !== 'e2d') await refuseWhileAnswering(await deps.membersIn(verified.choice));
  refuseUnconfirmed({
    id: entry.id,
    name: nameOfPlan(plan),
    insteadOf: skipped,
    foundFit,
    newestSeen,
  });
  return verified;
}

/**
 * Prefetches the snapshot that the coordinator is likely to choose, and returns its ID. If the
 * newest snapshot is unusable now but was intact when this node last saw it, returns that ID
 * instead.
 */
export async function findUsableSnapshot(deps: ListingDeps): Promise<string | null> {
  const { backup, newestSeen, admit } = deps;
  const requester = { ...deps.seeker, mayFallBack: true };
  const { obstructed } = candidatesOf(backup.listing, backup.requester(requester));
  if (obstructed.some(({ id }) => id === newestSeen)) return newestSeen;
  let hasTriedNewest = false;
  try {
    return await runWithPlan(
      backup,
      { request: { kind: 'latest' }, seeker: requester },
      async (plan) => {
        if (plan.skipped.some(({ id }) => id === newestSeen)) return newestSeen;
        hasTriedNewest ||= plan.entry.id === newestSeen;
        return (await admit(plan)).choice.id;
      },
    );
  } catch (error) {
    if (!(error instanceof E2dError) || !error.code.startsWith('E2D_SNAPSHOT_')) throw error;
    return hasTriedNewest ? newestSeen : null;
  }
}

/**
 * S4: fetches what the coordinator has pinned. If several branches have its revision, the pinned
 * hash tells them apart. The caller compares the hash of the result.
 */
export async function fetchPinned<Fetched extends Pick<Choice, 'sha256'>>(
  pinned: Choice,
  backup: BackupReader,
  fetch: (plan: RestorePlan) => Promise<Fetched>,
): Promise<Fetched> {
  const query = queryForPinned(pinned, backup);
  const outcome = await backup.plan(query.request, query.seeker);
  const isForked = outcome.kind === 'refusal' && outcome.reason === 'forked';
  for (const { revision, branch } of isForked ? outcome.nearest : []) {
    const request = { kind: 'revision', revision, from: pinned.id, branch } as const;
    try {
      const fetched = await runWithPlan(backup, { ...query, request }, fetch);
      if (fetched.sha256 === pinned.sha256) return fetched;
    } catch (error) {
      if (!(error instanceof E2dError) || !isBackupDamage(error.code)) throw error;
    }
  }
  return runWithPlan(backup, query, fetch);
}

function queryForPinned({ id, sha256, revision }: Choice, backup: BackupReader): Query {
  const entry = findEntry(backup.listing.entries, id);
  const isSnapshotOnly = entry.kind !== 'e2d' || entry.record.content.sha256 === sha256;
  const request: RestoreRequest = isSnapshotOnly
    ? { kind: 'snapshot', id }
    : { kind: 'revision', revision, from: id };
  return { request, seeker: { lineages: [], etcdVersion: anyEtcdVersion } };
}
