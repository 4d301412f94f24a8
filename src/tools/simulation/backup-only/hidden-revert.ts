import { seriesUpTo } from '../../../../machines/backup/graph/series.ts';
import { isE2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import { recordKey } from '../../../cluster/backup/listing/layout.ts';
import { hasVerdict } from '../checkers/hidden-damage.ts';
import type { RaftMember } from '../etcd/member.ts';
import type { StoreChange } from '../store/simulated-store.ts';
import { eventsText } from './history.ts';
import type { BackupWorld } from './world.ts';

/**
 * S38: notes a dispute that is right although nothing is damaged. The only member was reverted, and
 * has every stored change that it has not compacted. Or a member that was found damaged has the same
 * keys as the others after a revert, which could all be copies of it.
 */
export function noteHiddenRevert({ kind, key }: StoreChange, world: BackupWorld): void {
  const { store, lineages, settings, original } = world;
  if (kind !== 'objectCreated' || store.objects.get(key)?.kind !== 'record') return;
  const entries = store.entries.filter(isE2dEntry);
  const since = entries.find(({ id }) => recordKey(id) === key);
  const before = entries.find(({ id }) => id === since?.record.contradiction?.snapshotId);
  if (!since || !before || since.record.revision < before.record.revision) return;
  const [source] = lineages.get(before.record.lineage)?.clusters ?? [];
  if (source === original.cluster) return;
  if (settings.size > 1) {
    const wasDamaged = (member: RaftMember) =>
      !member.data.damage && world.damage.hasHit(member.id) && hasVerdict(store, member);
    if (original.cluster.runningMembers.some(wasDamaged)) world.hiddenReverts.add(since.id);
    return;
  }
  const { compactedAt, states } = original.cluster.history;
  const series = seriesUpTo(entries, before.record.lineage);
  const hasSameChanges = [...store.objects]
    .filter(([stored]) => series.some(({ name }) => stored.includes(name)))
    .flatMap(([, body]) => (body.kind === 'segment' ? body.changes : []))
    .filter(({ revision }) => revision > compactedAt)
    .every(({ revision, events }) => states.get(revision)?.events === eventsText(events));
  if (hasSameChanges) world.hiddenReverts.add(since.id);
}
