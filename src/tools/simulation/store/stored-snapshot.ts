import type { StoredRevision } from '../../../../machines/backup/change-log-segments.ts';
import type { Proof } from '../../../../machines/backup/digests.ts';
import type { E2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import type {
  RestoreTestRecord,
  SnapshotRecord,
} from '../../../../machines/backup/snapshot-record.ts';
import { dataKey, recordKey } from '../../../cluster/backup/listing/layout.ts';
import type { Keyspace } from '../etcd/keyspace.ts';

export const simulatedEtcdVersion = '3.6.14';

/** The kinds of damage to stored bytes. */
type Damage = 'truncated' | 'flipped' | 'emptied';

/** The data object of a snapshot in the backup store. */
interface StoredData {
  readonly keyspace: Keyspace;
  sizeBytes: number;
  damage: Damage | null;
}

/** A segment of the change log after a snapshot. */
export interface StoredSegment {
  readonly kind: 'segment';
  /** The running hash before these changes. */
  readonly before: string;
  readonly changes: readonly StoredRevision[];
  readonly proof?: Proof | undefined;
  /** When the segment was closed, in true time rather than by a machine's clock. */
  readonly closedAtMs: number;
  /** The managed etcd processes that ran then. */
  readonly etcdPids?: readonly number[] | undefined;
  /** True if a fault truncated the segment. */
  readonly isCut: boolean;
  /** Set if no cluster of this world made these changes. */
  readonly isForeign?: true;
}

export const segmentBytes = 512;

/** The content of an object. `proof` is a restore test result. */
export type StoredBody =
  | StoredSegment
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'record'; record: SnapshotRecord }
  | { readonly kind: 'proof'; readonly proof: RestoreTestRecord }
  | ({ readonly kind: 'data' } & StoredData);

export type Objects = ReadonlyMap<string, StoredBody>;

/** Returns e2d's snapshots. A directory counts once it has its data and its record. */
export function entriesOf(objects: Objects): readonly E2dEntry[] {
  const ids = new Set([...objects.keys()].map(directoryOf));
  const restoreTests = latestRestoreTests(objects);
  return [...ids].flatMap((id) => {
    const record = objects.get(recordKey(id));
    const data = objects.get(dataKey(id));
    if (record?.kind !== 'record' || data?.kind !== 'data') return [];
    const restoreTest = restoreTests.get(id)?.proof ?? null;
    const { takenAt } = record.record;
    const stored = { id, takenAt, storedBytes: data.sizeBytes };
    return [{ kind: 'e2d', ...stored, record: record.record, proof: restoreTest }];
  });
}

export function directoryOf(key: string): string {
  return key.slice(0, key.indexOf('/'));
}

/** Returns the latest restore test of each snapshot. Their names sort by time. */
function latestRestoreTests(objects: Objects) {
  const latest = new Map<string, { readonly key: string; readonly proof: RestoreTestRecord }>();
  for (const [key, body] of objects) {
    if (body.kind !== 'proof') continue;
    const id = directoryOf(key);
    if (key > (latest.get(id)?.key ?? '')) latest.set(id, { key, proof: body.proof });
  }
  return latest;
}

/** A version of etcd whose snapshots no simulated machine can restore. */
export const futureEtcdVersion = '3.99.0';
