import type { StoredRevision } from '../../../machines/backup/chain.ts';
import type { E2dEntry } from '../../../machines/backup/snapshot-order.ts';
import type { ProofRecord, SnapshotRecord } from '../../../machines/backup/snapshot-record.ts';
import { dataKey, metaKey, recordKey } from '../../backup/catalogue/layout.ts';
import type { Keyspace } from '../etcd/keyspace.ts';

export const simulatedEtcdVersion = '3.6.14';

/** The kinds of damage to stored bytes. */
type Damage = 'truncated' | 'flipped' | 'emptied';

/** The data of a snapshot, as it lies in the store. */
interface StoredData {
  readonly keyspace: Keyspace;
  sizeBytes: number;
  damage: Damage | null;
}

/** Changes behind a snapshot, as they lie in the store. */
export interface StoredSegment {
  readonly kind: 'segment';
  /** The running hash that they go on from. */
  readonly before: string;
  readonly changes: readonly StoredRevision[];
  /** By the true time. */
  readonly closedAtMs: number;
  readonly isCut: boolean;
  /** Set where no cluster of this world has made them. */
  readonly isForeign?: true;
}

export const segmentBytes = 512;

export type StoredBody =
  | StoredSegment
  | { readonly kind: 'begun' | 'meta' | 'coverage' }
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'record'; record: SnapshotRecord }
  | { readonly kind: 'proof'; readonly proof: ProofRecord }
  | ({ readonly kind: 'data' } & StoredData);

export type Objects = ReadonlyMap<string, StoredBody>;

/** Returns the snapshots of e2d: only folders that were finished count. */
export function entriesOf(objects: Objects): readonly E2dEntry[] {
  const ids = new Set([...objects.keys()].map(folderOf));
  return [...ids].flatMap((id) => {
    const record = objects.get(recordKey(id));
    const data = objects.get(dataKey(id));
    if (!objects.has(metaKey(id)) || record?.kind !== 'record' || data?.kind !== 'data') return [];
    const proof = latestProof(objects, id);
    const { takenAt } = record.record;
    const stored = { id, takenAt, storedBytes: data.sizeBytes };
    return [{ kind: 'e2d', ...stored, record: record.record, proof }];
  });
}

export function folderOf(key: string): string {
  return key.slice(0, key.indexOf('/'));
}

/** Returns the latest proof of a snapshot; the names of proofs sort by their time. */
function latestProof(objects: Objects, id: string): ProofRecord | null {
  const proofs = [...objects]
    .filter(([key, { kind }]) => kind === 'proof' && folderOf(key) === id)
    .sort(([a], [b]) => (a < b ? 1 : -1));
  const [, body] = proofs[0] ?? [];
  return body?.kind === 'proof' ? body.proof : null;
}

/** A version of etcd whose snapshots no simulated machine can restore. */
export const futureEtcdVersion = '3.99.0';
