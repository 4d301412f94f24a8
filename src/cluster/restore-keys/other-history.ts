import { hash } from 'node:crypto';
import type { StoredEvent } from '../../../machines/backup/change-log-segments.ts';
import type { ChangeRange } from '../../../machines/backup/planner/types.ts';
import type { ExternalOrigin } from '../../../machines/backup/snapshot-record.ts';
import { EtcdError } from '../../adapters/etcd/client/etcd-error.ts';
import { systemClock as clock } from '../../base/clock/clock.ts';
import { anySignal, deadline } from '../../base/clock/deadline.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { eventLine } from '../backup/change-log/segments/event-lines.ts';
import { compareWithStored, type HistoryVerdict } from '../backup/digests/compare-history.ts';
import { DigestReader } from '../backup/digests/digest-reader.ts';
import type { RestoreContext, RestoreRequest } from './request.ts';

const watchTimeoutMs = 5_000;
/** A database up to this size is read in about a second, which needs no notice. */
const smallBytes = 64 * 2 ** 20;
/** How many of the last stored revisions to compare. Fewer are tried if etcd has compacted them. */
const windows = [100, 10, 1];
const causes = {
  undigested: 'the backup has no digest.',
  unknown: 'etcd has compacted the revision to compare, or the backup is unreadable.',
};

/**
 * S22, S26: returns why the cluster is not the one in a lineage of `e2d backup`, or null if nothing
 * shows that. etcd does not know its lineage, and a restore can repeat the cluster ID.
 */
export async function whyOtherHistory(
  { clusterId }: ExternalOrigin,
  { at }: Pick<RestoreRequest, 'at'>,
  context: RestoreContext,
): Promise<string | null> {
  const { etcd, backup, seeker, signal } = context;
  const { clusterId: running, raftTerm, dbSizeBytes } = await etcd.status({ signal });
  if (running !== clusterId)
    return `The backup is of cluster ${clusterId}, but this is ${running}.`;
  // A point in time may well be in a history that the cluster has left.
  if (at !== null) return null;
  const plan = await backup.plan({ kind: 'latest' }, seeker);
  const stored = plan.revision ?? 0;
  const last = Number((await etcd.transact({ conditions: [], success: [] }, { signal })).revision);
  const replaced = 'The cluster was restored or replaced after its last backup';
  if (stored > last) return `${replaced}: it is at revision ${last}, and the backup at ${stored}.`;
  // Restoring a snapshot resets the term, and compaction does not hide that.
  const records = context.lived[0]?.snapshots.map(({ record }) => record) ?? [];
  if (records.some((record) => record.raftTerm > raftTerm))
    return `${replaced}: its Raft term is lower than that of the backup.`;
  const range = plan.kind === 'plan' ? plan.ranges.at(-1) : undefined;
  const endsAlike = range === undefined ? null : await hasSameEnd(range, context);
  if (endsAlike === false) return `${replaced}: it has different changes up to revision ${stored}.`;
  const isLarge = dbSizeBytes > smallBytes;
  const verdict = await compareDigests(stored, isLarge, context);
  if (verdict === 'different') return `${replaced}: it has different keys than the backup.`;
  if (verdict !== 'same' && !endsAlike) {
    const cause = typeof verdict === 'string' ? causes[verdict] : textOf(verdict.error);
    context.warn(`Cannot check that this cluster has the history of the backup: ${cause}`);
  }
  return null;
}

/** S35: an error decides nothing. For example, only root may ask for a snapshot. */
async function compareDigests(
  revision: number,
  isLarge: boolean,
  { etcd, snapshots, lived, inform, signal }: RestoreContext,
): Promise<HistoryVerdict | { readonly error: unknown }> {
  const newest = lived[0]?.snapshots[0]?.record;
  if (newest?.digests === undefined) return 'undigested';
  try {
    // This fails for a compacted revision, whose digest the database cannot give either.
    await etcd.serializableRead({ revision, signal });
    if (isLarge) inform("Reading the cluster's database, to compare it with the backup.");
    const comparison = { endpoint: etcd, reader: new DigestReader({ clock }), clock, signal };
    return await compareWithStored(snapshots, newest.lineage, comparison);
  } catch (error) {
    signal.throwIfAborted();
    return { error };
  }
}

async function hasSameEnd(range: ChangeRange, context: RestoreContext): Promise<boolean | null> {
  for (const size of windows) {
    const first = Math.max(range.first, range.last - size + 1);
    const isSame = await hasSameChanges({ ...range, first }, context);
    if (isSame !== null) return isSame;
  }
  return null;
}

/** Null if etcd cannot tell: the history may be compacted, or this user may not watch all keys. */
async function hasSameChanges(
  range: ChangeRange,
  { etcd, backup, signal }: RestoreContext,
): Promise<boolean | null> {
  const expected: number[] = [];
  for await (const { revision, events } of backup.changes([range], { inParts: true })) {
    for (const event of events) expected.push(fingerprintOf(revision, event));
  }
  const done = new AbortController();
  const bound = deadline(watchTimeoutMs, anySignal([signal, done.signal]));
  let matched = 0;
  try {
    // Some etcd versions omit deletions at the compacted revision, so that one is never compared.
    for await (const { events } of await etcd.watch({ from: range.first - 1, signal: bound })) {
      for (const { revision, event } of events) {
        if (revision < range.first) continue;
        if (fingerprintOf(revision, event) !== expected[matched]) return false;
        if (++matched === expected.length) return true;
      }
    }
  } catch (error) {
    if (signal.aborted || !(bound.aborted || error instanceof EtcdError)) throw error;
  } finally {
    done.abort();
  }
  return null;
}

/** One revision can have millions of events, so only 48 bits of each are kept. */
function fingerprintOf(revision: number, event: StoredEvent): number {
  return Number.parseInt(hash('sha256', `${revision} ${eventLine(event)}`).slice(0, 12), 16);
}
