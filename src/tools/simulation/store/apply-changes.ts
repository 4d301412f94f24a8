import type { Segment, StoredRevision } from '../../../../machines/backup/change-log-segments.ts';
import type { ChangeRange } from '../../../../machines/backup/planner/types.ts';
import { DamagedSegmentError } from '../../../cluster/backup/change-log/segments/change-log-errors.ts';
import { eventLine } from '../../../cluster/backup/change-log/segments/event-lines.ts';
import { RunningHash } from '../../../cluster/backup/change-log/segments/running-hash.ts';
import type { BackupReader } from '../../../cluster/backup/listing/backup-reader.ts';
import { type Keyspace, withHash } from '../etcd/keyspace.ts';
import { writeName } from '../etcd/writes.ts';
import type { StoredBody } from './stored-snapshot.ts';

const defaultLeaseSeconds = 60;

/**
 * Reads the changes of one range of a restore plan. Throws `E2D_CHAIN_BROKEN` like the real reader.
 */
export async function readChangeLogRange(
  { snapshotId, chain, first, last }: ChangeRange,
  backup: BackupReader,
  read: (key: string) => Promise<StoredBody>,
): Promise<readonly StoredRevision[]> {
  const start = backup.contents.logs.get(snapshotId)?.start;
  const checksums = new Map(chain.points.map(({ revision, mark }) => [revision, mark]));
  const neededSegments = chain.segments.filter(
    (segment) => segment.last >= first && segment.first <= last,
  );
  let hash =
    start && neededSegments[0]?.first === start.revision + 1 ? RunningHash.from(start, null) : null;
  const damagedSegmentError = ({ key, first: from }: Segment) =>
    new DamagedSegmentError({
      safe: from - 1,
      last: chain.last,
      what: `${key} cannot be used`,
      condition: 'damaged',
    });
  const bodies = await Promise.all(neededSegments.map(({ key }) => read(key)));
  const changes = neededSegments.flatMap((segment, at) => {
    const body = bodies[at];
    if (body?.kind !== 'segment' || body.isCut) throw damagedSegmentError(segment);
    hash ??= new RunningHash({ revision: segment.first - 1, digest: body.before });
    if (body.before !== hash.digest) throw damagedSegmentError(segment);
    for (const { revision, events } of body.changes) {
      for (const event of events) hash.add(revision, eventLine(event));
      hash.seal();
      if ((checksums.get(revision) ?? hash.point.mark) !== hash.point.mark)
        throw damagedSegmentError(segment);
    }
    return body.changes;
  });
  return changes.filter(({ revision }) => revision >= first && revision <= last);
}

/** Replays the changes that a keyspace lacks. The keyspace may be newer than its record says. */
export function applyChanges(base: Keyspace, changes: readonly StoredRevision[]): Keyspace {
  const [keys, leases] = [new Map(base.keys), new Map(base.leases)];
  for (const { id, grantedSeconds } of changes.flatMap((change) => change.leases)) {
    leases.set(id, grantedSeconds ?? defaultLeaseSeconds);
  }
  const missingChanges = changes.filter(({ revision }) => revision > base.revision);
  for (const { revision: modRevision, events } of missingChanges) {
    for (const event of events) {
      const key = textOf(event.key);
      if (event.kind === 'delete') keys.delete(key);
      else {
        const { value, createRevision, version, leaseId = null } = event;
        keys.set(key, { value: textOf(value), createRevision, modRevision, version, leaseId });
      }
    }
  }
  const revision = missingChanges.at(-1)?.revision ?? base.revision;
  const writes = [...base.writes, ...writesOf(missingChanges)];
  // Two copies of a segment may list different leases, so the hash leaves them out.
  const replayed =
    missingChanges.length === 0
      ? base
      : withHash({ ...base, revision, keys: [...keys], leases: [], writes });
  return { ...replayed, leases: [...leases] };
}

/** Returns the writes among these changes, as `writeName` names them. */
export function writesOf(changes: readonly StoredRevision[]): readonly string[] {
  return changes
    .flatMap(({ events }) => events)
    .flatMap((one) => (one.kind === 'put' ? writeName(textOf(one.key), textOf(one.value)) : []));
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}
