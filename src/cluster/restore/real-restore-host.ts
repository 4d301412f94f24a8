import { join } from 'node:path';
import { option } from '../../../machines/advice/wording.ts';
import { idInSource } from '../../../machines/backup/snapshot-id.ts';
import type { DataOwner, HostCheck } from '../../../machines/disk-facts.ts';
import type { BootstrapPlan } from '../../../machines/facts.ts';
import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { readDatabaseEnd } from '../../adapters/etcd/data-dir/database-end.ts';
import { recordTrustedData } from '../../adapters/etcd/data-dir/trusted-data.ts';
import { readLoggedRevision } from '../../adapters/etcd/data-dir/unapplied-writes.ts';
import type { Clock } from '../../base/clock/clock.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import type { Log } from '../../base/log/create-log.ts';
import type { StoreManager } from '../backup/manager.ts';
import { requireBackupStore } from '../backup/require-backup-store.ts';
import type { DiskHost } from '../disk/host.ts';
import type { EtcdSelector } from '../local-member/etcd-selector.ts';
import type { CopySource } from './copy-source.ts';
import type { ChosenSnapshot, RestoreHost, SnapshotChoiceRequest } from './host.ts';
import { refuseFetchOfOwnData } from './own-data-gone.ts';
import type { Installed, ReceiptManager } from './receipt-manager.ts';
import { peerProbeOf } from './restore-peers.ts';
import type { RestoreStaging } from './staging.ts';
import { resumeTakingBack, takeDataBack } from './undo-data-swap.ts';

interface RestoreHostDeps {
  readonly config: NodeConfig;
  readonly clock: Clock;
  readonly log: Log;
  readonly endpoints: EndpointPool;
  /** Selects the etcd version and its binaries. */
  readonly chosen: EtcdSelector;
  readonly disk: Pick<DiskHost, 'readIdentity' | 'inspectData' | 'rememberMember'>;
  readonly staging: RestoreStaging;
  readonly receipts: ReceiptManager;
  readonly snapshots: StoreManager | null;
  /** Absent without `--restore-from`. */
  readonly source?: CopySource | undefined;
}

/** The part of the host that downloads, stages and installs a snapshot, and undoes a restore. */
export function realRestoreHost(deps: RestoreHostDeps) {
  const { config, clock, chosen: etcdSelector, disk, staging, receipts } = deps;
  const recordUndo = async (owner: DataOwner) => {
    await etcdSelector.followData();
    await disk.rememberMember(owner);
    return owner;
  };
  return {
    chooseSnapshot: (request, signal) => choose(deps, request, signal),
    async fetchAhead(lineages, signal, nodes) {
      await cleanStaging(deps, null);
      const { fetchAhead } = await import('./choose-snapshot.ts');
      return fetchAhead({
        ...(await requireBackupStore(deps).openForRestore(lineages, signal, nodes)),
        staging,
        signal,
      });
    },
    async stageSnapshot(plan, signal) {
      await stage(deps, plan, signal);
      return staging.settingsOf(plan, signal).catch((error: unknown) => {
        signal.throwIfAborted();
        deps.log.warn(
          { rule: 'S4' },
          `Cannot read the etcd settings in the restored database (${textOf(error)}). e2d applies them once etcd serves.`,
        );
        return undefined;
      });
    },
    hasStaged: (plan) => staging.hasStaged(plan),
    discardStaged: (keep) => staging.discard(keep),
    installSnapshot: (plan) => install(deps, plan),
    async concludeRestore(record, restored, etcd) {
      await deps.snapshots?.noteQuorumAfterRestore(record.lineage, restored);
      // The cluster does not depend on the receipt, so an unresponsive etcd is not an error.
      const status = await etcd.status().catch(() => null);
      if (status !== null) await receipts.conclude(record, status);
    },
    takeDataBack: async () => recordUndo(await takeDataBack(config.dataDir, clock.wallTime())),
    async resumeTakingBack() {
      const owner = await resumeTakingBack(config.dataDir);
      return owner && recordUndo(owner);
    },
  } satisfies RestoreHost & Partial<DiskHost>;
}

async function choose(
  deps: RestoreHostDeps,
  { order: restoreRequest, lineages, foundFit, isFromSource, nodes }: SnapshotChoiceRequest,
  signal: AbortSignal,
): Promise<ChosenSnapshot> {
  const { config, clock, log, endpoints, chosen: etcd, disk, staging, receipts } = deps;
  await cleanStaging(deps, null);
  const local = { dataDir: config.dataDir, staging, signal };
  if (restoreRequest?.kind === 'rebuild' && restoreRequest.snapshotId === null) {
    const binaries = await etcd.binaries(signal);
    const revisionsSeen = async () => (await deps.snapshots?.memory.revisionsSeen(signal)) ?? [];
    const memberId = (await disk.readIdentity())?.memberId ?? null;
    const { chooseOwnData } = await import('./choose-snapshot.ts');
    return chooseOwnData({ ...local, memberId, binaries, revisionsSeen });
  }
  const { chooseForRequest } = await import('./version-copy.ts');
  const choice = isFromSource
    ? await requireSource(deps).choose(local)
    : await chooseForRequest(restoreRequest, {
        ...local,
        ...(await requireBackupStore(deps).openForRestore(lineages, signal, nodes)),
        memory: requireBackupStore(deps).memory,
        clientUrl: config.urls.clientAdvertise,
        endpoints,
        probePeer: peerProbeOf(config),
        foundFit,
        etcd,
        clock,
      });
  for (const message of choice.passedOver) log.warn({ rule: 'S4' }, message);
  receipts.warn(choice.passedOver);
  return choice;
}

async function stage(
  deps: RestoreHostDeps,
  plan: BootstrapPlan,
  signal: AbortSignal,
): Promise<void> {
  const { config, disk, staging } = deps;
  const peerUrl = config.urls.peerAdvertise;
  const name = plan.members.find((member) => member.peerUrl === peerUrl)?.name ?? '';
  refuseDataInPlace(await disk.inspectData(), plan, config.dataDir);
  if (await staging.hasStaged(plan)) return;
  await cleanStaging(deps, plan);
  const { id = '', sha256 = '' } = plan.snapshot ?? {};
  if (idInSource(id) !== null) await requireSource(deps).fetch(plan, { staging, signal });
  else if (!(await staging.hasContent(sha256))) {
    refuseFetchOfOwnData(plan);
    const { fetchPlanned } = await import('./choose-snapshot.ts');
    await fetchPlanned(plan, {
      staging,
      snapshots: await requireBackupStore(deps).open(),
      signal,
    });
  }
  await staging.stage({ plan, name, peerUrl }, { signal });
}

function requireSource({ source }: RestoreHostDeps): CopySource {
  if (source !== undefined) return source;
  throw new E2dError(
    say`This node agreed to a restore, but no longer has its ${option('restore-from')}.`,
    {
      code: 'E2D_RESTORE_SOURCE',
    },
  );
}

/**
 * S4: removes staged files, except those of `plan` and of the plan that this node is committed to.
 */
async function cleanStaging(
  { disk, staging }: RestoreHostDeps,
  plan: BootstrapPlan | null,
): Promise<void> {
  const committedPlan = (await disk.readIdentity())?.plan?.plan ?? null;
  await staging.removeAllExcept([plan, committedPlan], plan?.snapshot?.sha256);
}

/** Checks the disk once more before data is moved, and does not rely on the state of the chart. */
async function install(
  { config, disk, staging, receipts, snapshots }: RestoreHostDeps,
  plan: BootstrapPlan,
): Promise<{ readonly movedTo: string | null }> {
  const [identity, hostCheck] = await Promise.all([disk.readIdentity(), disk.inspectData()]);
  if (identity?.plan?.stage !== 'launched' || identity.plan.plan.id !== plan.id) {
    throw new E2dError(
      `Cannot install the restored data: this node is not committed to plan ${plan.id} (S4).`,
      {
        code: 'E2D_RESTORE_FAILED',
      },
    );
  }
  refuseDataInPlace(hostCheck, plan, config.dataDir);
  const { refuseWritesAfterCopy } = await import('./version-copy.ts');
  await refuseWritesAfterCopy(plan, config.dataDir);
  const { data } = hostCheck;
  const installed = {
    plan,
    node: identity.name,
    nodeId: identity.nodeId,
    clusterId: data.kind === 'readable' ? (data.member?.clusterId ?? null) : null,
    verifiedRevision: await staging.factOf(plan, 'verifiedRevision'),
    keys: await staging.factOf(plan, 'keys'),
    secured: snapshots?.secured ?? null,
    ...(plan.snapshot?.replaces !== undefined && (await revisionsIn(config.dataDir))),
  };
  await snapshots?.noteRestored(plan);
  const { movedTo } = await staging.install(plan);
  // S36: all nodes restore the same pinned content, and one that cannot verify it compares all.
  const isVerified = (installed.verifiedRevision ?? 0) >= (plan.snapshot?.revision ?? Infinity);
  if (isVerified && !plan.snapshot?.isByHand) await recordTrustedData(config, null);
  await receipts.begin({ ...installed, movedTo });
  return { movedTo };
}

/** Omits what is missing or damaged, which must not block a restore. */
async function revisionsIn(
  dataDir: string,
): Promise<Pick<Installed, 'lastRevision' | 'loggedRevision'>> {
  const end = await readDatabaseEnd(join(dataDir, 'member', 'snap', 'db')).catch(() => null);
  if (end === null) return {};
  const logged = readLoggedRevision(join(dataDir, 'member', 'wal'), end);
  return { lastRevision: end.revision, loggedRevision: await logged.catch(() => undefined) };
}

/**
 * S2: throws `E2D_DATA_AT_STAKE` if there is data that the plan does not discard. A lost disk may
 * have come back since the restore was decided.
 */
function refuseDataInPlace({ data }: HostCheck, plan: BootstrapPlan, dataDir: string) {
  if (data.kind === 'none' || plan.snapshot?.replaces !== undefined) return;
  throw new E2dError(
    `Cannot restore: ${dataDir} has data that no operator has agreed to discard (S2).`,
    {
      code: 'E2D_DATA_AT_STAKE',
      remedy: 'Nothing was moved. To discard it, run "e2d restore" and confirm its lineage.',
    },
  );
}
