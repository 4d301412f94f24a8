import { isBackupDamage } from '../../../../machines/backup/defects.ts';
import { lastRevisionOfRange } from '../../../../machines/backup/digests.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { findDigestOfChanges } from '../digests/plan-digests.ts';
import type { BackupReader } from '../listing/backup-reader.ts';
import { restoreTargetFor } from '../listing/restorable-points.ts';

/**
 * S35: returns the revision up to which a restore of a lineage can be verified. Null if it has no
 * digest, its key is missing, or its end is damaged or forked.
 */
export async function readVerifiedRevision(
  lineage: string,
  backup: BackupReader,
): Promise<number | null> {
  const plan = await backup.plan({ kind: 'latest' }, restoreTargetFor(lineage, backup));
  if (plan.kind === 'refusal')
    return plan.reason === 'unverified' ? (plan.nearest[0]?.revision ?? null) : null;
  if (plan.entry.kind !== 'e2d' || plan.entry.record.lineage !== lineage) return null;
  try {
    const { newest } = await findDigestOfChanges(plan, backup.proofs);
    const ofSnapshot = backup.proofs.ofSnapshot(plan.entry);
    return newest?.revision ?? (ofSnapshot && lastRevisionOfRange(ofSnapshot));
  } catch (error) {
    if (error instanceof E2dError && isBackupDamage(error.code)) return null;
    throw error;
  }
}
