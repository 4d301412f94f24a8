import { randomUUID } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { RestorePlan } from '../../../machines/backup/planner/types.ts';
import { nameOfPlan } from '../backup/change-log/point-names.ts';
import { countKeys } from '../backup/digests/scan-database.ts';
import type { BackupReader } from '../backup/listing/backup-reader.ts';
import type { OpenSnapshots } from '../backup/open-snapshots.ts';
import { restoreSpaceForEntry } from '../backup/snapshots/disk-space.ts';
import { fetchPlan } from './fetch-plan.ts';
import { refuseNewerSnapshot } from './refuse-newer.ts';
import type { RestoreStaging, StagedContent } from './staging.ts';

export interface FetchDeps {
  readonly staging: RestoreStaging;
  readonly snapshots: OpenSnapshots;
  readonly signal: AbortSignal;
  /** S34: an operator chose this backup. Otherwise it must be encrypted if the node encrypts. */
  readonly allowsUnencrypted?: boolean;
}

/** Builds a plan's database in the staging directory, unless it is there already. */
export async function fetchIntoStaging(
  { staging, snapshots, signal, allowsUnencrypted }: FetchDeps,
  backup: BackupReader,
  plan: RestorePlan,
): Promise<StagedContent> {
  const requiresEncryption = snapshots.encryptionKey !== null && !allowsUnencrypted;
  const checks = `${plan.isPinned ? ' exactly' : ''}${requiresEncryption ? ' encrypted' : ''}`;
  const name = `${nameOfPlan(plan)}${checks}`;
  const staged = await staging.contentFromSource(name);
  if (staged !== null) return staged;
  await staging.requireSpace(
    restoreSpaceForEntry(plan.entry, { withChanges: plan.ranges.length > 0 }),
  );
  const workDir = staging.directory;
  // A cancelled attempt may still be writing its own file.
  const to = join(workDir, `fetched-${randomUUID()}`);
  const binaries = () => staging.binaries(signal);
  if (plan.ranges.length > 0) refuseNewerSnapshot(plan.entry, await binaries());
  const request = { to, isScratch: true, signal, snapshots, backup, binaries, workDir };
  try {
    const { sha256, warnings, verifiedRevision, built, ...fetched } = await staging.withProgress(
      plan.entry.storedBytes,
      (progress) => fetchPlan(plan, { ...request, ...progress, requiresEncryption }),
    );
    const keys = fetched.keys ?? (await countKeys(to, signal));
    await staging.keep(to, sha256, {
      name,
      warnings,
      verifiedRevision,
      keys,
      isBuilt: Boolean(built),
    });
    return { sha256, warnings };
  } finally {
    await rm(to, { force: true });
  }
}
