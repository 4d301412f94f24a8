import { distrustOf, isListedAsEncrypted } from '../../../../machines/backup/encryption.ts';
import { graphOf } from '../../../../machines/backup/graph/graph.ts';
import { candidatesOf } from '../../../../machines/backup/planner/latest-listing.ts';
import type {
  Refusal,
  RestorePlan,
  RestoreRequest,
} from '../../../../machines/backup/planner/types.ts';
import type { StoreReading } from '../../../../machines/backup/snapshot-facts.ts';
import { restorePointName } from '../../../../machines/backup/snapshot-id.ts';
import { namedPoint, quotedCommand } from '../../../../machines/suggested-command.ts';
import { nameOfPlan, nameOfPoint } from '../change-log/point-names.ts';
import { UnencryptedBackupError } from '../formats/unencrypted-errors.ts';
import type { BackupReader, RestoreRequester } from './backup-reader.ts';
import { originOf } from './read-store.ts';
import { bestRestorablePoint, type RestorablePoint, toOfferedPoint } from './restorable-points.ts';

/**
 * S34: amends the reading of a node that encrypts, so that it waits instead of restoring an
 * unencrypted backup. Skipping that backup would lose writes if it is genuine.
 */
export async function distrustUnencrypted(
  reading: StoreReading,
  backup: BackupReader,
  requester: RestoreRequester,
): Promise<StoreReading> {
  if (backup.listing.entries.every(isListedAsEncrypted)) return reading;
  const { origin, point: offered, ...rest } = reading;
  if (reading.fact === 'unreadable') {
    const earlier = offered && (await bestRestorablePoint(await backup.encryptedOnly(), requester));
    return { ...rest, ...(earlier && { point: toOfferedPoint(earlier) }) };
  }
  const latest = await backup.plan({ kind: 'latest' }, { ...requester, mayFallBack: true });
  const unencrypted = await unencryptedPointOf(latest, backup, requester);
  if (unencrypted === null) return reading;
  const point = await newestEncryptedPoint(backup, requester);
  // S6: the operator has to choose between several clusters in any case.
  if (reading.fact === 'ambiguous' && point === null) return reading;
  // The nodes take the lost cluster's size and members from the origin.
  const offer = point
    ? { point: toOfferedPoint(point), ...originOf(point.entry) }
    : origin && { origin };
  // S1: a newer backup may only lack its key, so that remedy stays.
  if (reading.fact === 'inDoubt') {
    const sentence = `${reading.sentence}. ${distrustOf(`Backup ${unencrypted}`)}`;
    return { ...rest, sentence, ...offer };
  }
  const refusal = latest.kind === 'refusal' ? `. ${latest.message.replace(/\.$/, '')}` : '';
  return {
    ...rest,
    fact: 'inDoubt',
    sentence: `${distrustOf(`backup ${unencrypted}`)}${refusal}`,
    unencrypted,
    ...offer,
  };
}

/** S34: tells whether a request names a snapshot that is not listed as encrypted. */
export function hasUnencryptedId(request: RestoreRequest, { listing }: BackupReader): boolean {
  const id = request.kind === 'snapshot' ? request.id : request.from;
  return listing.entries.some((entry) => entry.id === id && !isListedAsEncrypted(entry));
}

interface PlannedRequest {
  readonly command: 'restore' | 'recover';
  readonly request: RestoreRequest;
  readonly seeker: RestoreRequester;
}

/** S34: returns the error for an unencrypted backup that the operator did not name, if any. */
export async function unnamedBackupError(
  outcome: RestorePlan | Refusal,
  backup: BackupReader,
  { command, request, seeker }: PlannedRequest,
): Promise<UnencryptedBackupError | undefined> {
  if (!backup.requiresEncryption || hasUnencryptedId(request, backup)) return undefined;
  const unencrypted = await unencryptedPointOf(outcome, backup, seeker);
  if (unencrypted === null) return undefined;
  const commandFor = (name: string) =>
    command === 'restore'
      ? quotedCommand('restore', namedPoint(name))
      : quotedCommand('recover', '--source', namedPoint(name));
  const ifTrusted =
    'Only if you know that your cluster wrote the unencrypted backup, run ' +
    `${commandFor(unencrypted)}.`;
  // Do not suggest the newest backup for a rollback: it has the mistake that is being undone.
  if (request.kind !== 'latest')
    return new UnencryptedBackupError(`Backup ${unencrypted}`, ifTrusted);
  const point = await newestEncryptedPoint(backup, seeker);
  const encrypted = point
    ? `To restore the newest encrypted backup, run ${commandFor(point.name)}.`
    : 'No usable encrypted backup of this cluster was found.';
  return new UnencryptedBackupError(`Backup ${unencrypted}`, `${encrypted} ${ifTrusted}`);
}

/** Returns null unless the encrypted backups show which of them are the requester's. */
export async function newestEncryptedPoint(
  backup: BackupReader,
  requester: RestoreRequester,
): Promise<RestorablePoint | null> {
  const encrypted = await backup.encryptedOnly();
  const { candidates } = candidatesOf(encrypted.listing, encrypted.requester(requester));
  return candidates.length === 0 ? null : bestRestorablePoint(encrypted, requester);
}

/** A node accepts unencrypted data only under the ID of an unencrypted snapshot. */
async function unencryptedPointOf(
  plan: RestorePlan | Refusal,
  backup: BackupReader,
  requester: RestoreRequester,
): Promise<string | null> {
  if (plan.kind === 'refusal') return unencryptedChoiceAfter(plan, backup, requester);
  const id = await backup.unencryptedIn(plan);
  if (id === null) return null;
  if (id === plan.entry.id || plan.revision === null) return nameOfPlan(plan);
  return restorePointName(id, plan.revision, plan.branch);
}

/** Finds an unencrypted point among those that an operator would be asked to choose from. */
async function unencryptedChoiceAfter(
  { nearest }: Refusal,
  backup: BackupReader,
  requester: RestoreRequester,
): Promise<string | null> {
  const near = nearest.find(({ entry }) => !isListedAsEncrypted(entry));
  if (near !== undefined) return nameOfPoint(near);
  const { lineages } = graphOf(backup.listing.entries);
  const { ambiguous } = candidatesOf(backup.listing, backup.requester(requester));
  const rival = ambiguous?.find((lineage) => !isListedAsEncrypted(lineages.get(lineage)?.newest));
  const ofRival = rival !== undefined && { lineages: [rival], isLineageCertain: true };
  const best = await bestRestorablePoint(backup, { ...requester, ...ofRival });
  return best && (await backup.unencryptedIn({ ...best, ranges: [] })) ? best.name : null;
}
