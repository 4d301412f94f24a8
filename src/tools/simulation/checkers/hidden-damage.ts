import { openDispute } from '../../../../machines/backup/graph/open-dispute.ts';
import { isE2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import { settledDisputeKey } from '../../../../machines/backup/verdict-records.ts';
import { recordKey } from '../../../cluster/backup/listing/layout.ts';
import { hasDamage } from '../etcd/damage.ts';
import type { RaftMember } from '../etcd/member.ts';
import type { KnownRisk } from '../known-risks.ts';
import type { SimulatedStore, StoreChange } from '../store/simulated-store.ts';
import { intactSnapshots, segmentsAfterSnapshot } from './change-log.ts';
import { unprovedSegments } from './unproved-segments.ts';

export function damagedSnapshots(store: SimulatedStore) {
  return intactSnapshots(store).filter(({ keyspace }) => hasDamage(keyspace));
}

/** Tells whether a restore must ask because of damage, or may have to go back to avoid it. */
export function hasUnsettledDamage(store: SimulatedStore): boolean {
  const [lastDamaged] = damagedSnapshots(store);
  if (lastDamaged === undefined) return false;
  const lineages = new Set(store.entries.filter(isE2dEntry).map(({ record }) => record.lineage));
  const [newest] = intactSnapshots(store).filter(
    ({ keyspace }) => keyspace.clusterId === lastDamaged.keyspace.clusterId,
  );
  const isDisputed = [...lineages]
    .flatMap((lineage) => openDispute(store.entries, lineage) ?? [])
    .some(({ snapshotId }) => !store.objects.has(settledDisputeKey(snapshotId)));
  return newest?.id === lastDamaged.id || isDisputed;
}

export function addsData({ kind, key }: StoreChange, store: SimulatedStore): boolean {
  const stored = store.objects.get(key)?.kind;
  return kind === 'objectCreated' && (stored === 'segment' || stored === 'record');
}

/** Tells whether this change completes the only snapshot with a damaged value. */
export function storesDamage({ kind, key }: StoreChange, store: SimulatedStore): boolean {
  if (kind !== 'objectCreated' || store.objects.get(key)?.kind !== 'record') return false;
  const [first, second] = damagedSnapshots(store);
  return first !== undefined && second === undefined && recordKey(first.id) === key;
}

interface Circumstances {
  /** Nothing shows the writer that etcd has kept running since it was last backed up intact. */
  readonly hasRestarted: boolean;
  readonly canAskAnother: boolean;
}

/** Returns the known risk that keeps e2d from recognizing this member's damage now, if any does. */
export function riskOfHiddenDamage(
  { clusterId, machine, data }: RaftMember,
  store: SimulatedStore,
  { hasRestarted, canAskAnother }: Circumstances,
): KnownRisk | null {
  const writtenAt = machine.keys.get(data.damage?.key ?? '')?.modRevision ?? 0;
  const { compactedAt } = machine.history;
  if (lastComparableRevision(store, clusterId) < Math.max(writtenAt, compactedAt))
    return 'uncontradicted-damage';
  const mayBeRollback = hasRestarted && !canAskAnother && writtenAt >= compactedAt;
  return mayBeRollback ? 'damage-like-rollback' : null;
}

/** Returns the last revision whose true digest a writer can find in the backup store. */
function lastComparableRevision(store: SimulatedStore, clusterId: string): number {
  const unproved = unprovedSegments(store);
  const revisions = intactSnapshots(store)
    .filter(({ keyspace }) => keyspace.clusterId === clusterId && !hasDamage(keyspace))
    .filter(({ id }) => store.isListed(recordKey(id)))
    .flatMap((snapshot) => {
      const isBroken = [...store.damagedSegments].some((key) => key.includes(snapshot.id));
      const changes = (isBroken ? [] : segmentsAfterSnapshot(snapshot, store))
        .filter(([key]) => store.isListed(key) && !unproved.has(key))
        .flatMap(([, segment]) => segment.changes);
      return [snapshot.keyspace, ...changes].map(({ revision }) => revision);
    });
  return Math.max(0, ...revisions);
}
