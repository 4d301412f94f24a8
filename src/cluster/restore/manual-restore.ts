import { basename, join } from 'node:path';
import { words } from '../../../machines/advice/wording.ts';
import type { WriteTimeRange } from '../../../machines/backup/change-log-segments.ts';
import { undoneBy } from '../../../machines/backup/graph/rollbacks.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import type { OwnData } from '../../../machines/disk-facts.ts';
import type { Identity, PinnedSnapshot } from '../../../machines/facts.ts';
import type { RevisionRange } from '../../../machines/recovery/rank-sources.ts';
import type { EtcdBinaries } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import { readDataEnd } from '../../adapters/etcd/data-dir/data-end.ts';
import { assertOwnDirectory, ensureDataDir } from '../../adapters/etcd/data-dir/ensure-data-dir.ts';
import { readIdentity, writeIdentity } from '../../adapters/etcd/data-dir/identity-file.ts';
import { inspectDataDir } from '../../adapters/etcd/data-dir/inspect-data-dir.ts';
import { acquireStateLock } from '../../adapters/etcd/data-dir/state-lock.ts';
import { adoptEtcd } from '../../adapters/etcd/process/adopt.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { e2dVersion } from '../../base/config/e2d-version.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { isKnownToExist } from '../../base/files/exists.ts';
import { countKeys } from '../backup/digests/scan-database.ts';
import type { RestoreProgressCallbacks } from './fetch-plan.ts';
import {
  manualRestorePlanFor,
  type NamedMember,
  withManualRevisionBump,
} from './manual-restore-plan.ts';
import { snapshotTool } from './offline/snapshot-tool.ts';
import { type ManualRestoreReceipt, type SnapshotFacts, writeReceipt } from './receipt.ts';
import {
  type ClusterPeer,
  fetchCurrentMembers,
  peersIfMember,
  peersLeftOut,
  readMembersOrEmpty,
  refuseWhileServing,
} from './restore-peers.ts';
import {
  fetchRestoreSource,
  type ManualRestoreSource,
  recordedMembers,
  restoreSpaceBytes,
  snapshotFactsOf,
} from './restore-source.ts';
import { RestoreStaging } from './staging.ts';

/** The dependencies of a manual restore. */
export interface ManualRestoreDeps {
  readonly config: NodeConfig;
  readonly binaries: EtcdBinaries;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** The data in the data dir, and the identity of this node, before a restore. */
export interface LocalState {
  readonly data: OwnData;
  readonly identity: Identity | null;
  /** The latest revision in the data, or null if there is no data or it is unreadable. */
  readonly revision: number | null;
}

export interface FetchedRestore {
  /** Identifies the exact content to restore. */
  readonly pinned: PinnedSnapshot;
  /** The location of the backup store or file, for display. */
  readonly from: string;
  readonly facts: SnapshotFacts;
  /** When the last change after the snapshot was made, or null if there are no changes. */
  readonly changesUpTo: WriteTimeRange | null;
  readonly verifiedRevision: number | null;
  readonly keys: number | null;
  readonly warnings: readonly string[];
  /** The snapshots in the backup store. Empty when restoring from a file. */
  readonly entries: readonly SnapshotEntry[];
}

/**
 * Runs `work` for a manual restore into this machine's data dir. It holds the state lock so that no
 * e2d can run, and refuses if an etcd is using the data dir. Unused downloads are removed
 * afterwards.
 */
export async function withManualRestore<T>(
  deps: ManualRestoreDeps,
  work: (restore: ManualRestore) => Promise<T>,
): Promise<T> {
  const { dataDir, stateDir } = deps.config;
  await assertOwnDirectory('data', dataDir);
  await ensureDataDir(dataDir);
  const lock = await acquireStateLock(stateDir);
  try {
    const restore = await openRestore(deps);
    try {
      return await work(restore);
    } finally {
      await restore.cleanUp();
    }
  } finally {
    await lock.release();
  }
}

async function openRestore(deps: ManualRestoreDeps): Promise<ManualRestore> {
  const { dataDir, stateDir } = deps.config;
  const identity = await readIdentity(stateDir);
  await refuseWhileEtcdRuns(deps.config, identity?.name ?? '');
  const { data } = await inspectDataDir(dataDir);
  if (data.kind === 'unreadable' && !(await isKnownToExist(join(dataDir, 'member')))) {
    throw new E2dError(`Cannot restore into ${dataDir}: ${data.problem}.`, {
      code: 'E2D_RESTORE_FAILED',
      remedy: 'Use an etcd data directory, an empty directory or a new path.',
    });
  }
  const member = join(dataDir, 'member');
  // Damaged data may be the reason for the restore.
  const end = data.kind === 'readable' ? await readDataEnd(member).catch(() => null) : null;
  const revision = end?.revision ?? null;
  const members = await readMembersOrEmpty(join(member, 'snap', 'db'));
  const peers = peersIfMember(await fetchCurrentMembers(members, deps), { ...deps, identity });
  await refuseWhileServing(peers, deps);
  return new ManualRestore(deps, { data, identity, revision }, peers);
}

async function refuseWhileEtcdRuns({ dataDir, stateDir }: NodeConfig, name: string): Promise<void> {
  const adoption = await adoptEtcd({ stateDir, dataDir, name });
  if (adoption.kind === 'not-running') return;
  if (adoption.kind === 'adopted') adoption.etcd.release();
  const pid = adoption.kind === 'adopted' ? adoption.etcd.pid : adoption.pid;
  throw new E2dError(`Cannot restore: etcd is running on ${dataDir} (process ${pid}).`, {
    code: 'E2D_ALREADY_RUNNING',
    remedy: words`Stop etcd first: ${{ action: 'start-again' }} and then ${{ action: 'stop' }}, or run "kill ${pid}".`,
  });
}

export class ManualRestore {
  /** This node's data and identity before the restore. */
  readonly present: LocalState;
  readonly #deps: ManualRestoreDeps;
  readonly #staging: RestoreStaging;
  /** The members of this node's clusters, according to its data and to the snapshot. */
  #peers: readonly ClusterPeer[];
  #isCommitted = false;

  constructor(deps: ManualRestoreDeps, localState: LocalState, peers: readonly ClusterPeer[]) {
    this.#deps = deps;
    this.present = localState;
    this.#peers = peers;
    const { config, clock, binaries } = deps;
    this.#staging = new RestoreStaging({
      dataDir: config.dataDir,
      clock,
      binaries: async () => binaries,
      etcdArgs: config.etcd.extraArgs,
    });
  }

  /** Downloads, unpacks and opens the snapshot, without changing the node. */
  async fetch(
    requestedSource: ManualRestoreSource,
    progress: RestoreProgressCallbacks,
  ): Promise<FetchedRestore> {
    const { signal, binaries } = this.#deps;
    await this.#discard();
    await this.#staging.requireSpace(await restoreSpaceBytes(requestedSource));
    const to = join(this.#staging.directory, 'fetched');
    const request = { to, workDir: this.#staging.directory, binaries, signal, ...progress };
    const { source, sha256, built, ...changes } = await fetchRestoreSource(
      requestedSource,
      request,
    );
    const { identity } = this.present;
    const members = recordedMembers(source) ?? (await readMembersOrEmpty(to));
    const currentMembers = await fetchCurrentMembers(members, this.#deps);
    this.#peers = [...this.#peers, ...peersIfMember(currentMembers, { ...this.#deps, identity })];
    await refuseWhileServing(this.#peers, this.#deps);
    const tool = snapshotTool(binaries);
    const status = built ?? (await tool.status(to, { signal }));
    const revisionBump = (await tool.canBump({ signal })) ? {} : { jumps: 0 };
    const id = source.kind === 'store' ? source.plan.entry.id : basename(source.path);
    const keys = changes.keys ?? (await countKeys(to, signal));
    await this.#staging.keep(to, sha256);
    const pinned = {
      id,
      sha256,
      revision: status.revision,
      isByHand: true,
      ...revisionBump,
    } as const;
    const from =
      source.kind === 'store' ? source.snapshots.catalogue.store.objects.place : source.path;
    const entries = source.kind === 'store' ? source.backup.listing.entries : [];
    return {
      pinned,
      from,
      facts: snapshotFactsOf(source, pinned, status),
      ...changes,
      keys,
      entries,
    };
  }

  /**
   * S2: lists the members of this node's clusters that are not being restored and may have newer
   * data.
   */
  leftOut(members: readonly NamedMember[]): readonly string[] {
    const { identity } = this.present;
    return peersLeftOut(this.#peers, members, { ...this.#deps, identity });
  }

  /** Returns the revisions after the snapshot that the local data is known to have, or null. */
  leftBehind({
    facts,
    warnings,
  }: Pick<FetchedRestore, 'facts' | 'warnings'>): RevisionRange | null {
    if (undoneBy(warnings) !== null) return null;
    const { lineage, revision } = facts;
    const { identity, revision: to } = this.present;
    const isSame = lineage !== null && lineage === identity?.lineage;
    return isSame && to !== null && to > revision ? { from: revision + 1, to } : null;
  }

  /**
   * Restores into a staging directory, and writes the plan to the node's identity. Only then does
   * it move the old data aside and install the restored data. A crash before the plan is written
   * changes nothing. After that, "e2d run" finishes the restore.
   */
  async carryOut(
    { pinned, from, facts, entries, warnings, verifiedRevision, keys }: FetchedRestore,
    target: {
      readonly token: string;
      readonly name: string;
      readonly members: readonly NamedMember[];
    },
  ): Promise<{ readonly receipt: ManualRestoreReceipt; readonly path: string }> {
    const { config, clock, signal, binaries } = this.#deps;
    // Check again, because the operator may have taken hours to confirm.
    await refuseWhileServing(this.#peers, this.#deps);
    const { dataDir, stateDir, requiredSize } = config;
    const { peerAdvertise: peerUrl } = config.urls;
    const { token, name, members } = target;
    const { data, identity, revision: ownRevision } = this.present;
    const request = { token, members, snapshot: this.#withReplacedLineage(pinned) };
    const snapshot = withManualRevisionBump(request, { ownRevision, entries });
    const plan = manualRestorePlanFor({ ...request, snapshot });
    const now = () => utcSeconds(clock.wallTime().getTime());
    const owner = data.kind === 'readable' ? data.member : null;
    const initialReceipt: ManualRestoreReceipt = {
      version: 1,
      kind: 'byHand',
      writtenAt: now(),
      node: name,
      source: { name: facts.id, revision: facts.revision, lineage: facts.lineage },
      verifiedRevision,
      keys,
      before: { lineage: identity?.lineage ?? null, clusterId: owner?.clusterId ?? null },
      after: { lineage: plan.id, clusterId: null, revision: null },
      leftBehind: this.leftBehind({ facts, warnings }),
      freshSnapshot: null,
      movedAside: [],
      name,
      plan,
      from,
      snapshot: facts,
      dataDir,
      peerUrl,
      etcdVersion: binaries.version,
      e2dVersion: e2dVersion(),
      begunAt: now(),
      installedAt: null,
      movedTo: null,
      replacedIdentity: identity,
      ...(warnings.length > 0 && { warnings: [...warnings] }),
    };
    await this.#staging.stage({ plan, name, peerUrl }, { signal });
    signal.throwIfAborted();
    await writeReceipt(stateDir, initialReceipt);
    this.#isCommitted = true;
    const nodeId = plan.members.find((member) => member.name === name)?.nodeId ?? '';
    await writeIdentity(stateDir, {
      nodeId,
      name,
      peerUrl,
      requiredSize,
      memberId: null,
      clusterId: null,
      lineage: null,
      ...(facts.lineage === null ? {} : { parentLineage: facts.lineage }),
      plan: { stage: 'launched', plan },
    });
    const { movedTo } = await this.#staging.install(plan);
    const movedAside = movedTo === null ? [] : [movedTo];
    const receipt = { ...initialReceipt, movedAside, movedTo, installedAt: now() };
    return { receipt, path: await writeReceipt(stateDir, receipt) };
  }

  /**
   * S2: records the lineage that the snapshot replaces. Without it, "e2d run" would never discard
   * the local data.
   */
  #withReplacedLineage(pinned: PinnedSnapshot): PinnedSnapshot {
    const { data, identity } = this.present;
    if (data.kind === 'none') return pinned;
    return { ...pinned, replaces: identity?.lineage ?? 'unknown' };
  }

  /**
   * Removes the downloads of a restore that was not carried out. Data that an earlier restore
   * staged for "e2d run" is kept.
   */
  async cleanUp(): Promise<void> {
    if (!this.#isCommitted) await this.#discard();
  }

  #discard(): Promise<void> {
    return this.#staging.discard(this.present.identity?.plan?.plan ?? null);
  }
}
