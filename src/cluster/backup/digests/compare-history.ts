import {
  digestAt,
  lastRevisionOfRange,
  type VerifiedPoint,
} from '../../../../machines/backup/digests.ts';
import { snapshotsOf } from '../../../../machines/backup/graph/graph.ts';
import {
  type LineageOrCluster,
  lineageNamed,
} from '../../../../machines/backup/graph/open-dispute.ts';
import { latestHistory } from '../../../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import { CompactedError } from '../../../adapters/etcd/client/etcd-error.ts';
import { InvalidDatabase } from '../../../adapters/etcd/data-dir/bolt-tree.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import { deadline, linkedTo } from '../../../base/clock/deadline.ts';
import type { LogSource } from '../change-log/log-source.ts';
import { buildChangeLog } from '../change-log/segments/change-log-layout.ts';
import { eventLine } from '../change-log/segments/event-lines.ts';
import { listLatestChangeLogs } from '../change-log/segments/list-change-logs.ts';
import { RunningHash } from '../change-log/segments/running-hash.ts';
import type { SegmentSource } from '../change-log/unpacked-size.ts';
import type { StoreView } from '../open-snapshots.ts';
import type { DigestReader } from './digest-reader.ts';
import { continuesRun } from './etcd-run.ts';
import type { KeyChanges, KeyDigests } from './key-digests.ts';
import { storedDigestAt } from './proof-reader.ts';
import { nullIfDamaged, readHistoryEnd, type StoredEnd } from './stored-end.ts';
import { proofOfSnapshot } from './stored-proofs.ts';

const rereadTimeoutMs = 300_000;

/**
 * Whether etcd has the stored history.
 * - `unknown`: etcd has compacted the revision to compare, or its stored digest is unavailable.
 * - `undigested`: the backup has no digest, and its last changes show no difference.
 */
export type HistoryVerdict = 'same' | 'different' | 'unknown' | 'undigested';

export interface Comparison extends Bounds {
  readonly endpoint: LogSource;
  readonly reader: DigestReader;
  readonly clock: Clock;
  /** S38: it is told of each difference, and rejects if that is only one member's damage. */
  readonly arbiter?: { ask(objection: Objection): Promise<unknown> } | undefined;
}

/** A member whose data does not continue the backup. */
export interface Objection extends Bounds {
  readonly endpoint: LogSource | EtcdEndpoint;
  readonly end: StoredEnd;
  /** Null if its revision is below the end of the backup, or its database is malformed. */
  readonly keys: KeyDigests | null;
  readonly isMalformed?: true;
}

/** Compares etcd with the end of a stored lineage. */
export async function compareWithStored(
  view: StoreView,
  lineage: string,
  comparison: Comparison,
): Promise<HistoryVerdict> {
  const { endpoint, reader, signal } = comparison;
  const { end } = await readLineage(view, lineage, signal);
  if (end === null) return 'unknown';
  if (continuesRun(reader.runOf(endpoint), end.run)) return 'same';
  // A lagging member would otherwise appear to have been rolled back.
  await endpoint.linearizableRead({ signal });
  return (await compareWithEnd(end, comparison)).verdict;
}

/** A member that is behind the backup may only be lagging, so it is compared at its revision. */
export async function compareWithoutQuorum(
  view: StoreView,
  lineage: string,
  comparison: Comparison,
): Promise<HistoryVerdict> {
  const { endpoint, reader, signal } = comparison;
  const { end, records, source } = await readLineage(view, lineage, signal);
  if (end === null) return 'unknown';
  if (continuesRun(reader.runOf(endpoint), end.run)) return 'same';
  if (end.verified.digest === null) return 'undigested';
  const { revision } = await endpoint.status({ signal });
  if (revision >= Math.max(end.point.revision, end.ahead ? lastRevisionOfRange(end.ahead) : 0))
    return (await compareWithEnd(end, comparison)).verdict;
  const stored = await findDigest(records, revision, source).catch(nullIfDamaged);
  if (stored === null) return 'unknown';
  const keys = await reader.read(endpoint, { from: revision, upTo: revision, signal });
  const own = keys.at(revision);
  if (own === null) return 'unknown';
  return own === stored ? 'same' : 'different';
}

export async function findDigest(
  newestFirst: readonly SnapshotRecord[],
  revision: number,
  source: SegmentSource,
): Promise<string | null> {
  const earlier = newestFirst.filter((record) => record.revision <= revision);
  const proof = earlier[0] && proofOfSnapshot(earlier[0], source.keys);
  const digest = proof && digestAt(proof, revision);
  if (digest) return digest;
  const logs = await listLatestChangeLogs(source.objects, earlier, source);
  const base = earlier.find(({ id }) => logs.has(id));
  const log = base && buildChangeLog(base, logs.get(base.id) ?? [], source.keys);
  return log ? storedDigestAt(log, log, revision, source) : null;
}

/**
 * Tells whether a snapshot has the keys that lead to `end`, which may be in an older one's log.
 * Null if a digest is missing.
 */
export async function leadsToEnd(
  record: SnapshotRecord,
  { snapshot, point }: StoredEnd,
  source: SegmentSource,
): Promise<boolean | null> {
  if (snapshot?.id === record.id) return true;
  const compare = async () => {
    const own = proofOfSnapshot(record, source.keys);
    if (own === null || snapshot === undefined) return null;
    // A snapshot that was taken during writes has revisions after that of its record.
    const last = lastRevisionOfRange(own);
    const revision = Math.max(record.revision, Math.min(last, point.revision));
    const digest = digestAt(own, revision);
    const stored = await findDigest([snapshot], revision, source);
    if (digest === null || stored === null) return null;
    if (digest !== stored) return false;
    return revision === last ? true : null;
  };
  return compare().catch(nullIfDamaged);
}

export async function readLineage(
  { catalogue, keys }: StoreView,
  lineage: LineageOrCluster,
  signal: AbortSignal,
) {
  const source = { objects: catalogue.store.objects, keys, signal };
  const { entries } = await catalogue.list({ signal });
  const snapshots = snapshotsOf(entries, lineageNamed(entries, lineage));
  const records = latestHistory(snapshots).map(({ record }) => record);
  const logs = await listLatestChangeLogs(source.objects, records, { signal });
  return { end: await readHistoryEnd(records, logs, source), records, source, entries };
}

/**
 * S35: the one proof that etcd continues a stored history. `received` has the changes that this
 * etcd process has sent after a revision, so a read that began back then is recent enough.
 */
export async function compareWithEnd(
  end: StoredEnd,
  comparison: Comparison,
  received?: { readonly after: number; readonly changes: KeyChanges },
): Promise<{ readonly verdict: HistoryVerdict; readonly keys: KeyDigests }> {
  const { endpoint, reader, signal } = comparison;
  const last = Math.max(
    received?.after ?? end.point.revision,
    end.ahead ? lastRevisionOfRange(end.ahead) : 0,
  );
  const link = linkedTo(signal);
  // This starts first, because etcd may compact these changes during a long read.
  const hasChanges = continuesRun(reader.runOf(endpoint), end.run)
    ? undefined
    : matchesUnverifiedChanges(end, { ...comparison, signal: link.signal });
  // Its failure counts only if the verdict depends on it.
  hasChanges?.catch(() => undefined);
  try {
    const keys = await reader
      .read(endpoint, { from: end.verified.revision, upTo: last, signal })
      .catch(async (problem: unknown) => {
        if (problem instanceof InvalidDatabase)
          await comparison.arbiter?.ask({ endpoint, end, keys: null, isMalformed: true, signal });
        throw problem;
      });
    if (received) keys.apply(received.changes);
    const verdict = await judge(end, keys, hasChanges, comparison);
    if (verdict === 'different') await comparison.arbiter?.ask({ endpoint, end, keys, signal });
    return { verdict, keys };
  } finally {
    link.abort(undefined);
    link.release();
  }
}

/** Tells whether the digests alone show that etcd has another history. */
export function contradicts(keys: KeyDigests, end: StoredEnd): boolean {
  return digestsIn(end).some(
    ({ revision, digest }) => digest !== null && digest !== (keys.at(revision) ?? digest),
  );
}

export function digestsIn({ verified, ahead }: StoredEnd): Omit<VerifiedPoint, 'hash'>[] {
  if (ahead === undefined) return [verified];
  const revision = lastRevisionOfRange(ahead);
  return [verified, { revision, digest: digestAt(ahead, revision) }];
}

async function judge(
  end: StoredEnd,
  keys: KeyDigests,
  hasChanges: Promise<boolean> | undefined,
  comparison: Comparison,
): Promise<HistoryVerdict> {
  const { endpoint, reader } = comparison;
  if (keys.revision < end.point.revision || contradicts(keys, end)) return 'different';
  if (continuesRun(reader.runOf(endpoint), end.run)) return 'same';
  if (digestsIn(end).some(({ revision }) => keys.at(revision) === null)) return 'unknown';
  try {
    if (!(await (hasChanges ?? matchesUnverifiedChanges(end, comparison)))) return 'different';
  } catch (error) {
    if (error instanceof CompactedError) return 'unknown';
    throw error;
  }
  return end.verified.digest === null ? 'undigested' : 'same';
}

/** Checks that etcd has the changes that were stored after the last verified point. */
async function matchesUnverifiedChanges(
  { verified, point }: StoredEnd,
  { endpoint, clock, signal: stop }: Comparison,
): Promise<boolean> {
  if (verified.revision === point.revision) return true;
  const hash = new RunningHash({ revision: verified.revision, digest: verified.hash });
  const link = linkedTo(stop);
  try {
    const signal = deadline(rereadTimeoutMs, link.signal, clock);
    const responses = await endpoint.watch({ from: verified.revision + 1, signal });
    let received = 0;
    for await (const { events, isPartial } of responses) {
      for (const { revision, event } of events) {
        if (revision <= point.revision) hash.add(revision, eventLine(event));
        received = revision;
      }
      if (!isPartial && received >= point.revision) break;
    }
  } finally {
    link.abort(undefined);
    link.release();
  }
  hash.seal();
  return hash.point.mark === point.mark;
}
