import { randomBytes } from 'node:crypto';
import { withoutSeries } from '../../../../machines/backup/graph/series.ts';
import { makeSnapshotId, utcSeconds } from '../../../../machines/backup/snapshot-id.ts';
import type { SnapshotRecord, Succession } from '../../../../machines/backup/snapshot-record.ts';
import {
  ordinalAfter,
  type StoredLineageState,
} from '../../../../machines/backup/stored-lineage.ts';
import type { Member } from '../../../../machines/facts.ts';
import type {
  Bounds,
  ObjectStore,
  OpenStore,
} from '../../../adapters/object-stores/object-store.ts';
import { untilAborted } from '../../../adapters/object-stores/retry.ts';
import { jsonBody, textBody } from '../../../adapters/object-stores/source.ts';
import { isAlreadyExistsError } from '../../../adapters/object-stores/store-error.ts';
import type { Timers } from '../../../base/clock/clock.ts';
import { anySignal, deadline } from '../../../base/clock/deadline.ts';
import { corruptError } from '../../../base/errors/format-errors.ts';
import { noteSpentBuffer } from '../../../base/files/spent-buffers.ts';
import type { ScanDatabase } from '../digests/scan-database.ts';
import { sealProof } from '../digests/sealed-proof.ts';
import { ByteCounter } from '../formats/byte-counter.ts';
import type { PackSummary } from '../formats/pack-snapshot.ts';
import type { SnapshotKey } from '../formats/snapshot-key.ts';
import { renderBackupMeta } from '../listing/backup-meta.ts';
import { dataKey, metaKey, recordKey, uploadMarkerKey } from '../listing/layout.ts';
import { readPacked } from './read-packed.ts';
import { type ScanOptions, SnapshotScan } from './snapshot-scan.ts';
import { type OnProgress, type SnapshotSource, withProgress } from './snapshot-source.ts';

/** The part of a snapshot's record that comes neither from etcd nor from the data. */
export type SnapshotDescription = Pick<
  SnapshotRecord,
  | 'lineage'
  | 'parent'
  | 'parentEnd'
  | 'outlived'
  | 'external'
  | 'gossipLabel'
  | 'requiredSize'
  | 'usersMark'
  | 'settings'
  | 'e2dVersion'
  | 'retention'
  | 'trigger'
> & {
  /** Cloud machine IDs by peer URL. An ID is empty if the node does not report one. */
  readonly machines?: Readonly<Record<string, string>>;
};

export interface SaveSnapshotOptions extends SaveEnvironment, ScanOptions {
  readonly source: SnapshotSource;
  readonly store: OpenStore;
  readonly describe: SnapshotDescription;
  /**
   * The lineage's history, used to detect a rollback. It must come from a listing made before a
   * linearizable read from the source.
   */
  readonly past: StoredLineageState;
  /** With a key, Brotli takes the place of gzip. Releases before 0.6.0 cannot read that. */
  readonly compression: 'gzip' | 'none';
  /** Null for a snapshot that is not encrypted. */
  readonly key: SnapshotKey | null;
  /** Called once the ID and the revision are fixed, before anything slow begins. */
  readonly onStarted?: (uploadMarker: { id: string; revision: number; takenAtMs: number }) => void;
  readonly signal: AbortSignal;
  readonly onProgress?: OnProgress;
  /**
   * Called for each object that could not be removed after a failure. Such objects use space, but
   * are listed as a snapshot only if complete. `e2d.begun.json` records their lineage.
   */
  readonly onLeftBehind?: (key: string, problem: unknown) => void;
  readonly wallTime: () => Date;
}

/** What a snapshot needs from its machine. The simulation replaces it. */
export interface SaveEnvironment {
  /** Returns six random hexadecimal digits, which make the ID of the snapshot unique. */
  readonly randomSuffix?: () => string;
  readonly timers?: Timers;
  readonly scan?: ScanDatabase;
  /** Where a snapshot waits for a slow backup store. */
  readonly spoolDir?: string;
}

const cleanupTimeoutMs = 15_000;

/**
 * Takes a snapshot and uploads it. It becomes visible only after it is fully written and verified.
 * After a failure it stays invisible, and its objects are removed if possible. Rejects with the
 * error of the backup store or the source, with `E2D_SNAPSHOT_CORRUPT` if the stored data reads
 * back differently, or with the signal's reason.
 */
export async function saveSnapshot(options: SaveSnapshotOptions): Promise<SnapshotRecord> {
  // Also closes etcd's stream if the backup store fails before reading the first byte.
  const controller = new AbortController();
  const bounds = { signal: anySignal([options.signal, controller.signal]) };
  const cancel = (reason: unknown) => controller.abort(reason);
  try {
    const facts = await gatherFacts(options, bounds);
    const upload = new Upload(options, facts.id);
    const scanning = new SnapshotScan(facts.status.revision, options, bounds);
    try {
      return await uploadAll(upload, facts, { options, bounds, cancel, scanning });
    } catch (failure) {
      const problem = controller.signal.aborted ? controller.signal.reason : failure;
      controller.abort();
      await upload.undo(problem);
      options.signal.throwIfAborted();
      throw problem;
    } finally {
      await scanning.discard();
    }
  } finally {
    controller.abort();
  }
}

type Facts = Awaited<ReturnType<typeof gatherFacts>>;

/** Queries the source before streaming, so that everything it reports is in the snapshot. */
async function gatherFacts(options: SaveSnapshotOptions, bounds: Bounds) {
  const { source, wallTime } = options;
  const takenAtMs = wallTime().getTime();
  const status = await source.status(bounds);
  const members = await source.members(bounds);
  const suffix = options.randomSuffix?.() ?? randomBytes(3).toString('hex');
  const id = makeSnapshotId({ takenAtMs, revision: status.revision, suffix });
  options.onStarted?.({ id, revision: status.revision, takenAtMs });
  return { id, takenAtMs, status, members };
}

interface UploadContext {
  readonly options: SaveSnapshotOptions;
  readonly bounds: Bounds;
  readonly scanning: SnapshotScan;
  /** Cancels the snapshot with this reason. */
  readonly cancel: (reason: unknown) => void;
}

/**
 * Uploads all files of a snapshot. Their order keeps a partial snapshot invisible: the file that
 * makes it visible comes last.
 */
async function uploadAll(
  upload: Upload,
  facts: Facts,
  context: UploadContext,
): Promise<SnapshotRecord> {
  const { options, bounds } = context;
  const { id, takenAtMs, members, status } = facts;
  const uploadMarker = { ...markedLineage(options), begunAt: utcSeconds(takenAtMs) };
  await upload.create(uploadMarkerKey(id), jsonBody(uploadMarker), bounds);
  const { packed, revisionAtMost } = await uploadData(upload, id, context);
  const scanned = await context.scanning.finish(recordOf(facts, packed, options));
  const { proof, isOtherHistory, contradiction, isUnconfirmed, succession, keyCount } = scanned;
  const past = { ...options.past, ...(isOtherHistory && { changes: { upTo: 0, differ: true } }) };
  const { external } = options.describe;
  const record = {
    ...recordOf(facts, packed, { ...options, past }),
    ...(isOtherHistory && external && { external: withoutSeries(external) }),
    ...(contradiction && { contradiction }),
    ...(isUnconfirmed && { isUnconfirmed }),
    ...(succession ?? repeatedSuccession(options.past, keyCount)),
    digests: sealProof(proof, id, options.key),
    ...(revisionAtMost > status.revision && { revisionAtMost }),
  };
  await upload.create(recordKey(id), jsonBody(record), bounds);
  const voters = members.filter(({ learner }) => !learner).length;
  const meta = renderBackupMeta({
    etcdVersion: status.version,
    takenAtSeconds: Math.floor(takenAtMs / 1_000),
    clusterSpec: { memberCount: voters, etcdVersion: status.version },
  });
  await upload.create(metaKey(id), textBody(meta), bounds);
  return record;
}

/** S40: retention may remove the lineage's first snapshot. */
function repeatedSuccession({ newest }: StoredLineageState, keys: number | null): Succession {
  const { dataLoss, replacedClusters, followsRestore } = newest?.record ?? {};
  return {
    ...(dataLoss && { dataLoss: { ...dataLoss, keys } }),
    ...(replacedClusters && { replacedClusters }),
    ...(followsRestore && { followsRestore }),
  };
}

/**
 * S1: 0.5.0 cannot read the parent in a record of version 2, so it could restore that parent and
 * ignore this lineage. It asks instead if it cannot tell a snapshot's lineage. It does need the
 * lineage of a snapshot that follows a readable one, to refuse `ID@latest`.
 */
function markedLineage({ describe, compression, key, past }: SaveSnapshotOptions) {
  const { lineage, parent } = describe;
  const isVersion2 = key !== null && compression !== 'none';
  const isHidden = isVersion2 && parent !== null && past.newest?.record.version !== 1;
  return isHidden ? { version: 2, restoredLineage: lineage } : { lineage };
}

async function uploadData(
  upload: Upload,
  id: string,
  context: UploadContext,
): Promise<{ readonly packed: PackSummary; readonly revisionAtMost: number }> {
  const { options, scanning, cancel, bounds } = context;
  const { source, store } = options;
  const { place } = store.objects;
  const packed = await readPacked({ ...options, ...bounds, scanning, place, cancel });
  // etcd has fixed the content by now. The snapshot is usable even if this query fails.
  const laterStatus = source.status(bounds).catch(() => null);
  const createOptions = { ...bounds, expectedBytes: packed.totalBytes };
  const isVerified = await upload.create(dataKey(id), packed.stored, createOptions);
  const summary = packed.summary();
  if (!isVerified) await readBack(id, summary, context);
  return { packed: summary, revisionAtMost: (await laterStatus)?.revision ?? 0 };
}

/** Throws `E2D_SNAPSHOT_CORRUPT` if the stored data differs from what was written. */
async function readBack(
  id: string,
  { storedBytes, storedSha256 }: PackSummary,
  context: UploadContext,
): Promise<void> {
  const { store, onProgress } = context.options;
  const counter = new ByteCounter();
  const stored = withProgress(await store.objects.read(dataKey(id), context.bounds), (doneBytes) =>
    onProgress?.({ phase: 'checking', doneBytes, totalBytes: storedBytes }),
  );
  for await (const chunk of counter.of(stored)) {
    context.bounds.signal.throwIfAborted();
    noteSpentBuffer(chunk.length);
  }
  if (counter.count !== storedBytes) {
    throw corruptError(`${storedBytes} bytes were written, but ${counter.count} were read back`);
  }
  if (counter.sha256() !== storedSha256) {
    throw corruptError(
      'the data read back from the backup store has a different SHA-256 from what was written',
    );
  }
}

function recordOf(
  { id, takenAtMs, status, members }: Facts,
  packed: PackSummary,
  { describe, past }: SaveSnapshotOptions,
): SnapshotRecord {
  const { revision, raftTerm, raftAppliedIndex: raftIndex } = status;
  const position = { revision, raftTerm, raftIndex };
  const previous = past.newest?.record;
  const { clusterId = previous?.clusterId } = status;
  const { gossipLabel = previous?.gossipLabel } = describe;
  const { parentEnd = previous?.parentEnd, outlived = previous?.outlived } = describe;
  const lineageSinceMs = previous === undefined ? takenAtMs : previous.lineageSinceMs;
  const startsEncryption = previous?.encryptionKeyId === null && packed.encryptionKeyId !== null;
  return {
    version: packed.compression === 'brotli' ? 2 : 1,
    id,
    takenAt: utcSeconds(takenAtMs),
    lineage: describe.lineage,
    parent: describe.parent,
    ...(parentEnd && { parentEnd }),
    ...(outlived && { outlived }),
    ...(lineageSinceMs !== undefined && { lineageSinceMs }),
    ...(clusterId !== undefined && { clusterId }),
    ...(gossipLabel !== undefined && { gossipLabel }),
    ...(describe.external && { external: describe.external }),
    ...position,
    ordinal: ordinalAfter(past, position),
    members: withMachines(members, describe, past),
    requiredSize: describe.requiredSize,
    ...(describe.usersMark === undefined ? {} : { usersMark: describe.usersMark }),
    ...(describe.settings && { settings: describe.settings }),
    etcdVersion: status.version,
    e2dVersion: describe.e2dVersion,
    stored: { sizeBytes: packed.storedBytes, sha256: packed.storedSha256 },
    content: { sizeBytes: packed.contentBytes, sha256: packed.contentSha256 },
    compression: packed.compression,
    encryptionKeyId: packed.encryptionKeyId,
    ...(startsEncryption && { encryptsAfter: previous.id }),
    // Earlier releases require the field.
    hashKv: null,
    retention: describe.retention,
    trigger: describe.trigger,
  };
}

export function withMachines(
  members: readonly Member[],
  describe: Pick<SnapshotDescription, 'machines'>,
  past: StoredLineageState,
): SnapshotRecord['members'] {
  return members.map((member) => ({ ...member, ...machineOf(member, describe, past) }));
}

/**
 * Gossip forgets a dead member's machine long before the member is removed, so fall back to the
 * previous snapshot.
 */
function machineOf(
  { id, peerUrls }: Member,
  { machines }: Pick<SnapshotDescription, 'machines'>,
  { newest }: StoredLineageState,
) {
  // If no node reports a machine, all members may have moved to other machines.
  if (machines === undefined) return {};
  const before = newest?.record.members.find((member) => member.id === id)?.machine;
  const [machine = before] = peerUrls.flatMap((url) => machines[url] ?? []);
  return machine ? { machine } : {};
}

/** Writes objects, and remembers their keys to remove them after a failure. */
class Upload {
  readonly #objects: ObjectStore;
  readonly #timers: Timers | undefined;
  readonly #onLeftBehind: SaveSnapshotOptions['onLeftBehind'];
  /**
   * The keys of all attempted writes, newest first. A failed write may still have created its
   * object.
   */
  readonly #attempted: string[] = [];
  readonly #uploadMarkerKey: string;

  constructor({ store, onLeftBehind, timers }: SaveSnapshotOptions, id: string) {
    this.#objects = store.objects;
    this.#timers = timers;
    this.#onLeftBehind = onLeftBehind;
    this.#uploadMarkerKey = uploadMarkerKey(id);
  }

  async create(key: string, body: AsyncIterable<Uint8Array>, bounds: Bounds): Promise<boolean> {
    bounds.signal.throwIfAborted();
    this.#attempted.unshift(key);
    return this.#objects.create(key, body, bounds);
  }

  /**
   * Removes what was written. The file that makes the snapshot visible goes first. When it cannot
   * be removed, everything stays: a snapshot that may be visible must be complete.
   */
  async undo(problem: unknown): Promise<void> {
    if (this.#belongsToOtherUpload(problem)) return;
    const bounds = { signal: deadline(cleanupTimeoutMs, undefined, this.#timers) };
    for (const [index, key] of this.#attempted.entries()) {
      try {
        // The store may ignore the signal.
        await untilAborted(this.#objects.remove(key, bounds), bounds.signal);
      } catch (failure) {
        for (const leftoverKey of this.#attempted.slice(index))
          this.#onLeftBehind?.(leftoverKey, failure);
        return;
      }
    }
  }

  /**
   * Checks whether the directory belongs to another upload with the same time and random suffix.
   */
  #belongsToOtherUpload(problem: unknown): boolean {
    const [latest] = this.#attempted;
    return isAlreadyExistsError(problem) && latest === this.#uploadMarkerKey;
  }
}
