import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { LiveHash } from '../../../machines/snapshots/chain.ts';
import { defectOf, isOfNewerEtcd } from '../../../machines/snapshots/defects.ts';
import type { SnapshotEntry } from '../../../machines/snapshots/snapshot-entry.ts';
import { utcSeconds } from '../../../machines/snapshots/snapshot-id.ts';
import type { ProofRecord } from '../../../machines/snapshots/snapshot-record.ts';
import type { Clock } from '../../clock/clock.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import type { EtcdBinaries } from '../../etcd/binaries/etcd-binaries.ts';
import { proofKey } from '../../snapshots/catalogue/layout.ts';
import { storedProof } from '../../snapshots/catalogue/snapshot-record.ts';
import { listChain } from '../../snapshots/chain/stored-chain.ts';
import { fetchSnapshot } from '../snapshots/fetch-snapshot.ts';
import type { OpenSnapshots } from '../snapshots/open-snapshots.ts';
import { unreachable } from '../snapshots/ways-to-moment.ts';
import { contentBytesOf, requireRoom, roomForChanges } from './disk-room.ts';
import { fetchAlong, type MomentRequest } from './fetch-moment.ts';
import { proveSnapshot } from './offline/prove-snapshot.ts';
import { refuseNewer } from './refuse-newer.ts';
import { blamingOnlySteadyFaults } from './steady-fault.ts';

export interface ProofParts {
  readonly snapshots: OpenSnapshots;
  /** An empty folder, mostly on the disk that etcd writes to. */
  readonly workDir: string;
  readonly clock: Clock;
  readonly binaries: EtcdBinaries;
  readonly signal: AbortSignal;
  readonly onProgress?: (storedBytes: number) => void;
}

/** etcd allots each segment of its log beforehand, and the next one while it fills the last. */
const logBytes = 2 * 64 * 2 ** 20;

/**
 * Proves a snapshot, from its download to a serving etcd, and writes the outcome beside it into the
 * store. Rejects when the proof could not be made, which says nothing about the snapshot: with
 * `E2D_DISK_FULL` before anything is written, when the disk would not have room enough left, and
 * with `E2D_SNAPSHOT_NEWER` when only a newer etcd could tell.
 */
export async function proveEntry(entry: SnapshotEntry, parts: ProofParts): Promise<ProofRecord> {
  const { snapshots, clock, signal } = parts;
  if (isOfNewerEtcd(entry, parts.binaries.version)) refuseNewer(entry, parts.binaries);
  await requireRoomToProve(entry, parts.workDir);
  const begunMs = clock.nowMs();
  const proof = await outcomeOf(entry, parts, begunMs);
  // The latest proof counts, and one that compared nothing must not clear a snapshot that failed.
  const isMoot = proof.outcome === 'inconclusive' && defectOf(entry) !== null;
  if (entry.kind === 'e2d' && !isMoot) {
    const key = proofKey(entry.id, clock.wallTime().getTime());
    const body = Buffer.from(`${JSON.stringify(storedProof(proof), null, 2)}\n`);
    await snapshots.catalogue.store.objects.create(key, one(body), { signal });
  }
  return proof;
}

/**
 * S19: a proof must not take the disk from the cluster's own etcd. That one is left the room to
 * write its database anew, as a defragmentation does, and to go on with its log.
 */
function requireRoomToProve(entry: SnapshotEntry, folder: string): Promise<void> {
  return requireRoom({
    folder,
    // The content, the databases that are made of it, and the log of the scratch etcd.
    bytes: roomForChanges(contentBytesOf(entry)),
    reserveBytes: reserveFor(entry),
    work: 'a proof',
  });
}

function reserveFor(entry: SnapshotEntry): number {
  return contentBytesOf(entry) + logBytes;
}

async function outcomeOf(
  entry: SnapshotEntry,
  { snapshots, workDir, clock, binaries, signal, onProgress }: ProofParts,
  begunMs: number,
): Promise<ProofRecord> {
  const file = join(workDir, 'content');
  const stamp = {
    version: 1 as const,
    provenAt: utcSeconds(clock.wallTime().getTime()),
    etcdVersion: binaries.version,
  };
  try {
    const progress = onProgress === undefined ? {} : { onProgress };
    const request = { to: file, signal, ...progress };
    const fetch = () => fetchToProve(entry, { ...request, snapshots, workDir, binaries });
    const { hasTrailer, hashKv, problem } = await blamingOnlySteadyFaults(fetch, { signal });
    const fetchedMs = clock.nowMs() - begunMs;
    const proof = { file, hasTrailer, hashKv, binaries, workDir, signal, clock };
    const { outcome, sentence, keys, revision, servingMs } = await proveSnapshot(proof);
    const rtoMs = servingMs === null ? null : Math.round(fetchedMs + servingMs);
    const found = { ...stamp, outcome, sentence, keys, revision, rtoMs };
    return problem === null ? found : { ...found, withoutChanges: problem };
  } catch (problem) {
    if (!(problem instanceof E2dError) || !blamed.has(problem.code)) throw problem;
    const sentence = problem.message;
    return { ...stamp, outcome: 'failed', sentence, keys: null, revision: null, rtoMs: null };
  }
}

interface ToProve {
  readonly hasTrailer: boolean;
  /** The latest hash of the live keys that was recorded. */
  readonly hashKv: LiveHash | null;
  /** The reason why the changes after the snapshot are not there; null when they are. */
  readonly problem: string | null;
}

/** Fetches what a lost cluster would go on from: the snapshot, with all changes after it. */
async function fetchToProve(entry: SnapshotEntry, request: MomentRequest): Promise<ToProve> {
  const { snapshots, signal, to: file } = request;
  const record = entry.kind === 'e2d' ? entry.record : null;
  const hashKv = record?.hashKv ? { ...record.hashKv, etcdVersion: record.etcdVersion } : null;
  let problem: string | null = null;
  if (entry.kind === 'e2d') {
    const { keys, catalogue } = snapshots;
    const chain = await listChain(catalogue.store.objects, entry.record, { keys, signal });
    const way = { entry, chain, to: chain.end.revision };
    if (chain.breaks.length > 0) problem = unreachable({ kind: 'latest' }, way).message;
    try {
      const proving = { ...request, isToProve: true, reserveBytes: reserveFor(entry) };
      const { hasTrailer, liveHash } = await fetchAlong(way, proving);
      return { hasTrailer, hashKv: liveHash ?? hashKv, problem };
    } catch (thrown) {
      // It says nothing against the snapshot itself.
      if (!(thrown instanceof E2dError) || thrown.code !== 'E2D_CHAIN_BROKEN') throw thrown;
      problem = thrown.message;
      await rm(file, { force: true });
    }
  }
  const { hasTrailer } = await fetchSnapshot(entry, snapshots, request);
  return { hasTrailer, hashKv, problem };
}

/** The errors that mean that the snapshot itself is bad. */
const blamed = new Set(['E2D_SNAPSHOT_CORRUPT', 'E2D_SNAPSHOT_EMPTY']);

async function* one(body: Uint8Array) {
  yield body;
}
