import { isE2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import { settledDisputeKey } from '../../../../machines/backup/verdict-records.ts';
import { recordKey } from '../../../cluster/backup/listing/layout.ts';
import type { DamageLedger } from '../damage-ledger.ts';
import type { RaftMember } from '../etcd/member.ts';
import type { SimulatedStore } from '../store/simulated-store.ts';
import { intactSnapshots, segmentsAfterSnapshot } from './change-log.ts';
import { unprovedSegments } from './unproved-segments.ts';

export function damagedSnapshots(store: SimulatedStore, damage: DamageLedger) {
  return intactSnapshots(store).filter(({ keyspace }) => damage.isIn(keyspace));
}

export function hasOpenDispute(store: SimulatedStore): boolean {
  return store.entries
    .filter(isE2dEntry)
    .some(
      ({ record: { contradiction } }) =>
        contradiction?.isDisputed &&
        !store.objects.has(settledDisputeKey(contradiction.snapshotId)),
    );
}

export function hasVerdict(
  store: SimulatedStore,
  { clusterId, id }: Pick<RaftMember, 'clusterId' | 'id'>,
): boolean {
  const prefix = `e2d.verdicts/${clusterId}/${id}/`;
  const last = [...store.objects.keys()].findLast((key) => key.startsWith(prefix));
  return last !== undefined && !last.endsWith('-cleared');
}

/** Tells whether a restore must ask because of damage, or may have to go back to avoid it. */
export function hasUnsettledDamage(store: SimulatedStore, damage: DamageLedger): boolean {
  if (!damage.exists) return false;
  const changes = store.segments.flatMap(([, segment]) => segment.changes);
  const wrong = changes.filter((one) => damage.beginsWith(one));
  // A member that has lost its last writes has given their revisions to others.
  const isForked = changes.some(
    (one) => !wrong.includes(one) && one.revision === wrong[0]?.revision,
  );
  if (isForked) return true;
  const [lastDamaged] = damagedSnapshots(store, damage);
  const [newest] = intactSnapshots(store).filter(
    ({ keyspace }) => keyspace.clusterId === lastDamaged?.keyspace.clusterId,
  );
  return (newest !== undefined && newest.id === lastDamaged?.id) || hasOpenDispute(store);
}

/** Tells whether the backup has a true digest of a revision at which this member is wrong. */
export function contradicts(store: SimulatedStore, member: RaftMember, damage: DamageLedger) {
  const revisions = comparableRevisions(store, member, damage);
  return revisions.some((revision) => revision >= damage.firstWrongRevision(member));
}

/** Returns the revisions whose true digest the backup has, and this member has not compacted. */
export function comparableRevisions(
  store: SimulatedStore,
  member: RaftMember,
  damage: DamageLedger,
) {
  const unproved = unprovedSegments(store);
  const revisions = intactSnapshots(store)
    .filter(({ keyspace }) => keyspace.clusterId === member.clusterId && !damage.isIn(keyspace))
    .filter(({ id }) => store.isListed(recordKey(id)))
    // A later snapshot with a lower revision shows that a revert has undone this one.
    .filter(({ keyspace }, at, all) =>
      all.slice(0, at).every((later) => later.keyspace.revision >= keyspace.revision),
    )
    .flatMap((snapshot) => {
      const isBroken = [...store.damagedSegments].some((key) => key.includes(snapshot.id));
      const changes = (isBroken ? [] : segmentsAfterSnapshot(snapshot, store))
        .filter(([key]) => store.isListed(key) && !unproved.has(key))
        .flatMap(([, segment]) => segment.changes);
      return [snapshot.keyspace, ...changes].map(({ revision }) => revision);
    });
  return revisions.filter((revision) => revision >= member.machine.history.compactedAt);
}
