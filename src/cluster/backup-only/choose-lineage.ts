import { externalLineages } from '../../../machines/backup/graph/graph.ts';
import { seriesOf } from '../../../machines/backup/graph/series.ts';
import { showsRestore } from '../../../machines/backup/graph/timeline.ts';
import type { Series, SnapshotRecord } from '../../../machines/backup/snapshot-record.ts';
import {
  type Doubt,
  doubtFromStatus,
  isDoubt,
  type LineageEvidence,
  positionOf,
  unproved,
} from '../../../machines/backup-only/continuity.ts';
import type { MemberStatus } from '../../../machines/facts.ts';
import {
  lastRevisionIn,
  listLatestChangeLogs,
} from '../backup/change-log/segments/list-change-logs.ts';
import type { StoreView } from '../backup/open-snapshots.ts';
import { findHandover } from './handover.ts';

/** A new connection, and the backup store. */
export interface Candidate {
  /** Read after a linearizable read. */
  readonly status: MemberStatus;
  readonly store: StoreView;
  readonly signal: AbortSignal;
}

/**
 * S26: returns the lineage to continue, or why there is none. The member's digest must still
 * confirm it. `own` is the lineage that this process wrote last, if any. `crashed` is the lineage
 * of the previous process, if that process has certainly exited without a handover.
 */
export async function lineageToContinue(
  own: LineageEvidence | null,
  { status, store, signal }: Candidate,
  crashed: LineageEvidence | null = null,
): Promise<LineageEvidence | Doubt> {
  const found =
    own === null
      ? await findHandover(store, { signal }, crashed)
      : ({ kind: 'own', evidence: own, claim: null } as const);
  if (found.kind === 'none') return unproved(found.reason);
  const { evidence, claim } = found;
  const { entries } = await store.catalogue.list({ signal });
  const stored = externalLineages(entries).find(({ name }) => name === evidence.lineage);
  const doubt =
    doubtFromStatus(evidence, status) ??
    (stored ? doubtFromRecord(stored.newest.record, store) : unproved('it has no snapshot'));
  if (doubt !== null) {
    return { ...doubt, text: `lineage ${evidence.lineage} cannot be continued: ${doubt.text}` };
  }
  if (claim === null || (await claim())) return evidence;
  return unproved(
    `another e2d has claimed lineage ${evidence.lineage}, or the backup store has no conditional writes`,
  );
}

function doubtFromRecord(
  { encryptionKeyId, dataLoss }: SnapshotRecord,
  { keys }: StoreView,
): Doubt | null {
  // S40: the lost history continues an empty one too. Only a new lineage is compared with it.
  if (dataLoss) return unproved('etcd had lost its data, and may have been restored since');
  // S34: without its key, a lineage cannot be compared with etcd.
  const ids = keys.map(({ id }) => id);
  if (encryptionKeyId === null || ids.includes(encryptionKeyId)) return null;
  const configured = ids.join(', ') || 'none';
  return unproved(`it needs the encryption key ${encryptionKeyId} (configured: ${configured})`);
}

/**
 * Returns the series for a result of `lineageToContinue`, or undefined if the lineage starts one.
 * S6: a cluster that shows signs of a restore starts its own series. So does one whose first
 * snapshot contradicts the last stored digest.
 */
export async function seriesToJoin(
  continued: LineageEvidence | Doubt,
  { status, store: { catalogue }, signal }: Candidate,
): Promise<Series | undefined> {
  const lineages = externalLineages((await catalogue.list({ signal })).entries);
  if (!isDoubt(continued)) {
    return lineages.find(({ name }) => name === continued.lineage)?.newest.record.external?.series;
  }
  const [last] = lineages;
  if (last === undefined || continued.isOtherHistory) return undefined;
  const records = last.snapshots.map(({ record }) => record);
  const logs = await listLatestChangeLogs(catalogue.store.objects, records, { signal });
  const lastRevision = Math.max(
    last.newest.record.revision,
    lastRevisionIn([...logs.values()].flat()),
  );
  const now = { ...positionOf(status), clusterId: status.clusterId };
  if (showsRestore(last.newest, now, { lastRevision })) return undefined;
  return seriesOf(last.newest);
}
