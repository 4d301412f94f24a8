import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { BootstrapPlan, OperatorRestoreRequest } from '../../../machines/facts.ts';
import { largest } from '../../../machines/plain-data.ts';
import type { EtcdBinaries } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { readDatabaseEnd } from '../../adapters/etcd/data-dir/database-end.ts';
import {
  blockerToCopy,
  lockClientsOut,
  readmitClients,
} from '../../adapters/etcd/e2d-keys/client-lockout.ts';
import { readClusterRecord } from '../../adapters/etcd/e2d-keys/cluster-record.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { e2dVersion } from '../../base/config/e2d-version.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { noteSpentBuffer } from '../../base/files/spent-buffers.ts';
import { ContentCheck } from '../backup/formats/content-check.ts';
import type { StoreMemory } from '../backup/listing/store-memory.ts';
import { snapshotSourceOf } from '../backup/snapshots/member-snapshot-source.ts';
import { saveToFile } from '../backup/snapshots/save-to-file.ts';
import type { SnapshotSource } from '../backup/snapshots/snapshot-source.ts';
import { storeSnapshot } from '../backup/snapshots/store-snapshot.ts';
import { writesAfterCopyError } from '../backup/snapshots/take-snapshot.ts';
import type { EtcdSelector } from '../local-member/etcd-selector.ts';
import { type ChooseDeps, chooseFromStore } from './choose-snapshot.ts';
import type { ChosenSnapshot } from './host.ts';
import { type CopiedDatabase, copyForVersion } from './offline/copy-for-version.ts';

interface VersionCopyDeps extends ChooseDeps {
  readonly etcd: Pick<EtcdSelector, 'binaries' | 'fetch'>;
  readonly memory: Pick<StoreMemory, 'revisionsSeen'>;
  readonly clock: Pick<Clock, 'wallTime'>;
}

interface CopyDeps extends VersionCopyDeps {
  /** This node's own etcd. */
  readonly own: EtcdEndpoint;
  readonly from: EtcdBinaries;
  readonly to: EtcdBinaries;
}

/** A brief etcd outage must not leave clients blocked. */
const unblockTimeoutMs = 5_000;

/** Chooses the requested snapshot, or the newest. See `chooseFromStore` and `chooseVersionCopy`. */
export function chooseForRequest(
  restoreRequest: OperatorRestoreRequest | null,
  deps: VersionCopyDeps,
): Promise<ChosenSnapshot> {
  return restoreRequest?.etcdVersion === undefined
    ? chooseFromStore(restoreRequest, deps)
    : chooseVersionCopy(restoreRequest, deps);
}

/**
 * S2: blocks client writes, copies all keys for another etcd version, and uploads the copy for all
 * nodes to restore. Writes stay blocked until the copy has replaced the cluster. On failure they
 * are unblocked here or, if this e2d is killed, by the managing node.
 */
async function chooseVersionCopy(
  restoreRequest: OperatorRestoreRequest,
  deps: VersionCopyDeps,
): Promise<ChosenSnapshot> {
  const { etcd, endpoints, clientUrl, signal } = deps;
  const localEtcd = endpoints.at(clientUrl);
  const from = await etcd.binaries(signal);
  const to = await etcd.fetch(restoreRequest.etcdVersion ?? '', signal);
  const blocker = await blockerToCopy(localEtcd, { signal });
  if (blocker !== null) {
    const remedy = 'Nothing was changed. Fix this, then request the version again.';
    throw new E2dError(`${blocker}.`, { code: 'E2D_RESTORE_REFUSED', remedy });
  }
  try {
    await lockClientsOut(localEtcd, { signal });
    const { id, ofRevision } = await storeCopy(restoreRequest.lineage ?? '', {
      ...deps,
      own: localEtcd,
      from,
      to,
    });
    const chosen = await chooseFromStore({ ...restoreRequest, snapshotId: id }, deps);
    const copy = { etcdVersion: to.version, ofRevision };
    return { ...chosen, choice: { ...chosen.choice, jumps: 0, copy } };
  } catch (error) {
    // If this fails, the managing node unblocks them.
    await readmitClients(localEtcd, { timeoutMs: unblockTimeoutMs }).catch(() => null);
    throw error;
  }
}

async function storeCopy(lineage: string, deps: CopyDeps) {
  const { own: localEtcd, staging, memory, signal } = deps;
  const { sizeBytes } = await localEtcd.quotaUsage({ signal });
  await staging.requireSpace(5 * sizeBytes);
  const path = join(staging.directory, 'last');
  const finalSnapshot = await saveToFile({
    source: snapshotSourceOf(localEtcd),
    path,
    compression: 'none',
    signal,
  });
  const seenRevision = largest(await memory.revisionsSeen(signal), finalSnapshot.revision);
  const request = { ...deps, file: path, seenRevision, workDir: staging.directory };
  const id = await copyForVersion(request, (copy) => upload(copy, lineage, deps));
  return { id, ofRevision: finalSnapshot.revision };
}

/**
 * Uploads a copy as the oldest snapshot of its cluster's lineage, so that it is restored only by a
 * plan that names it.
 */
async function upload(
  copy: CopiedDatabase,
  lineage: string,
  { own: localEtcd, snapshots, to, clock, signal }: CopyDeps,
): Promise<string> {
  const cluster = await readClusterRecord(localEtcd, { signal });
  const { id } = await storeSnapshot(snapshots, {
    source: sourceOfCopy(copy, to.version, localEtcd),
    describe: {
      lineage,
      parent: cluster?.parent ?? null,
      requiredSize: cluster?.requiredSize ?? 1,
      e2dVersion: e2dVersion(),
      retention: snapshots.config.retention,
      trigger: 'before-change',
    },
    past: { newest: null, isInDoubt: false },
    signal,
    wallTime: () => clock.wallTime(),
  });
  return id;
}

function sourceOfCopy(
  { file, revision }: CopiedDatabase,
  version: string,
  localEtcd: EtcdEndpoint,
): SnapshotSource {
  return {
    members: snapshotSourceOf(localEtcd).members,
    status: async () => ({ revision, raftTerm: 0, raftAppliedIndex: 0, version }),
    stream: async () => {
      const { size } = await stat(file);
      return { totalBytes: size + trailerBytes, chunks: withTrailer(file) };
    },
    isSilent: async () => false,
  };
}

/** The size of the SHA-256 that etcd appends to a streamed database. */
const trailerBytes = 32;

async function* withTrailer(file: string): AsyncGenerator<Uint8Array> {
  const check = new ContentCheck();
  for await (const chunk of createReadStream(file, { highWaterMark: 2 ** 20 })) {
    check.add(chunk);
    yield chunk;
    noteSpentBuffer(chunk.length);
  }
  yield Buffer.from(check.finish().contentSha256, 'hex');
}

/**
 * S2: throws `E2D_DATA_AT_STAKE` if the local database has writes that the copy lacks, which means
 * that clients were unblocked. Every write is in a majority of databases, and the copy serves only
 * once a majority has installed it. The WAL is not checked, because it also holds rejected writes.
 */
export async function refuseWritesAfterCopy(
  { snapshot }: BootstrapPlan,
  dataDir: string,
): Promise<void> {
  if (snapshot?.copy === undefined) return;
  const { ofRevision } = snapshot.copy;
  const end = await readDatabaseEnd(join(dataDir, 'member', 'snap', 'db')).catch(() => null);
  if (end !== null && end.revision > ofRevision) throw writesAfterCopyError(ofRevision);
}
