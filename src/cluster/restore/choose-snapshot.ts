import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { RestorePlan } from '../../../machines/backup/planner/types.ts';
import { ownDataId } from '../../../machines/backup/snapshot-id.ts';
import { jumpsBeyond } from '../../../machines/backup/stored-lineage.ts';
import type { BootstrapPlan, OperatorRestoreRequest } from '../../../machines/facts.ts';
import type { EtcdBinaries } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import { readDataEnd } from '../../adapters/etcd/data-dir/data-end.ts';
import { readOwner } from '../../adapters/etcd/data-dir/wal-owner.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { noteSpentBuffer } from '../../base/files/spent-buffers.ts';
import { parseRestoreRequest } from '../backup/change-log/point-names.ts';
import { ByteCounter } from '../backup/formats/byte-counter.ts';
import { BackupReader, type RestoreRequester } from '../backup/listing/backup-reader.ts';
import type { SnapshotSelection } from '../backup/listing/read-store.ts';
import { hasUnencryptedId } from '../backup/listing/unencrypted-backups.ts';
import { chooseFromListing, fetchPinned, findUsableSnapshot } from './choose-from-listing.ts';
import { type FetchDeps, fetchIntoStaging } from './fetch-into-staging.ts';
import type { ChosenSnapshot } from './host.ts';
import { collectSurvivingData } from './offline/surviving-data.ts';
import { type MemberProbeDeps, refuseWhileMembersRespond } from './restore-peers.ts';
import { retryOnCorruptDownload } from './retry-corrupt-download.ts';
import { askAllPorts } from './running-original.ts';

export interface ChooseDeps
  extends FetchDeps,
    MemberProbeDeps,
    Pick<SnapshotSelection, 'foundFit' | 'newestSeen'> {
  readonly dataDir: string;
  /** The node that is looking for a snapshot to restore. */
  readonly seeker: RestoreRequester;
}

/**
 * S4: downloads this cluster's newest complete and valid snapshot to the staging directory. With a
 * restore request, downloads only the snapshot that the operator named. Nothing else changes.
 */
export async function chooseFromStore(
  restoreRequest: OperatorRestoreRequest | null,
  deps: ChooseDeps,
): Promise<ChosenSnapshot> {
  const { dataDir, staging, snapshots, signal } = deps;
  const end = await readDataEnd(join(dataDir, 'member')).catch(() => null);
  const backup = await BackupReader.open(snapshots, { signal });
  const allowsUnencrypted = namesUnencrypted(restoreRequest, backup);
  return chooseFromListing(restoreRequest, {
    ...deps,
    requiresEncryption: snapshots.encryptionKey !== null && !allowsUnencrypted,
    backup,
    ownRevision: end?.revision ?? 0,
    failure: staging.failure,
    admit: (plan) => admit(plan, backup, { ...deps, allowsUnencrypted }),
    membersIn: (verified) => staging.membersIn(verified),
    askMember: askAllPorts(deps),
    refuseWhileAnswering: (members) => refuseWhileMembersRespond(members, deps),
  });
}

/** S34: a request for an encrypted snapshot must not fall back to an unencrypted one. */
function namesUnencrypted(order: OperatorRestoreRequest | null, backup: BackupReader): boolean {
  if (!order?.snapshotId || order.requiresEncryption) return false;
  try {
    return hasUnencryptedId(parseRestoreRequest(order.snapshotId, backup.listing.entries), backup);
  } catch {
    // `chooseFromListing` reports the unknown name, together with a point that works.
    return false;
  }
}

/** Prefetches the snapshot that another node is likely to choose. See `findUsableSnapshot`. */
export async function fetchAhead(
  deps: FetchDeps & Pick<ChooseDeps, 'seeker' | 'newestSeen'>,
): Promise<string | null> {
  const backup = await BackupReader.open(deps.snapshots, deps);
  return findUsableSnapshot({ ...deps, backup, admit: (plan) => admit(plan, backup, deps) });
}

/** Builds a plan's database in the staging directory, and verifies it. */
export function admit(
  plan: RestorePlan,
  backup: BackupReader,
  deps: FetchDeps,
): Promise<ChosenSnapshot> {
  const { staging, signal } = deps;
  const fetchAndOpen = async () => {
    const { sha256, warnings } = await fetchIntoStaging(deps, backup, plan);
    const choice = await staging.admit({ id: plan.entry.id, sha256 }, { signal });
    return { choice, passedOver: warnings };
  };
  return retryOnCorruptDownload(fetchAndOpen, { signal });
}

/** S15: makes a snapshot of this node's own data, from which the cluster is rebuilt. */
export async function chooseOwnData({
  dataDir,
  memberId,
  binaries,
  staging,
  revisionsSeen,
  signal,
}: OwnDataDeps): Promise<ChosenSnapshot> {
  const member = join(dataDir, 'member');
  // A damaged WAL may no longer name its member.
  const owner = await readOwner(join(member, 'wal')).catch(() => null);
  const { size } = await stat(join(member, 'snap', 'db')).catch(throwUnusableData);
  await staging.requireSpace(2 * size);
  const file = join(staging.directory, 'survived');
  await collectSurvivingData({ member, file, workDir: staging.directory, binaries, signal });
  const sha256 = await hashOf(file, signal);
  await staging.keep(file, sha256);
  const choice = await staging.admit(
    { id: ownDataId(owner?.memberId ?? memberId ?? '0'), sha256 },
    { signal },
  );
  const revisionBump = jumpsBeyond(await revisionsSeen(), choice);
  return { choice: { ...choice, ...revisionBump }, passedOver: [] };
}

interface OwnDataDeps extends Pick<ChooseDeps, 'staging' | 'signal'> {
  readonly dataDir: string;
  /** The member id in this node's identity. */
  readonly memberId: string | null;
  readonly binaries: EtcdBinaries;
  /** Returns the later revisions that are known. The data may predate an earlier restore. */
  readonly revisionsSeen: () => Promise<readonly number[]>;
}

function throwUnusableData(cause: unknown): never {
  throw new E2dError(`Cannot use this node's data: ${textOf(cause)}.`, {
    code: 'E2D_RESTORE_FAILED',
    remedy: 'Nothing was changed. Recover from another survivor or from a snapshot.',
    cause,
  });
}

async function hashOf(path: string, signal: AbortSignal): Promise<string> {
  const counter = new ByteCounter();
  for await (const chunk of counter.of(createReadStream(path))) {
    signal.throwIfAborted();
    noteSpentBuffer(chunk.length);
  }
  return counter.sha256();
}

/**
 * S4: downloads the plan's snapshot and replays changes if the plan needs them. Rejects any content
 * that does not match the plan.
 */
export async function fetchPlanned({ snapshot }: BootstrapPlan, deps: FetchDeps): Promise<void> {
  const { staging, snapshots, signal } = deps;
  if (snapshot === undefined || (await staging.hasContent(snapshot.sha256))) return;
  const backup = await BackupReader.open(snapshots, { signal });
  // S34: the coordinator has judged the request, and the hash pins what it accepted.
  const allowsUnencrypted = snapshot.isOrdered === true;
  const { sha256 } = await fetchPinned(snapshot, backup, (plan) =>
    fetchIntoStaging({ ...deps, allowsUnencrypted }, backup, plan),
  );
  if (sha256 !== snapshot.sha256) {
    throw new E2dError(`The content of snapshot ${snapshot.id} does not match the restore plan.`, {
      code: 'E2D_SNAPSHOT_CORRUPT',
      remedy: 'Nothing was changed. Check the snapshot with "e2d snapshot show".',
    });
  }
}
