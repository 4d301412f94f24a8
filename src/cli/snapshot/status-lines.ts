import { option } from '../../../machines/advice/wording.ts';
import { revisions } from '../../../machines/backup/planner/refusals.ts';
import type {
  BackupHealthReport,
  ChangesReport,
  LastSnapshotReport,
  RestoreTestReport,
  RetentionReport,
  SnapshotReport,
  StatusReport,
} from '../../../machines/status-report.ts';
import { describeUnknown, isUnknown } from '../../../machines/verdict.ts';
import { say } from '../../base/errors/say.ts';
import {
  backupVerdict,
  type RestoreTests,
  restoreTestProblem,
} from '../../cluster/backup/reports/backup-verdict.ts';
import { formatAge, formatCount, formatSize } from '../output/amounts.ts';

type BackupStatus = Pick<StatusReport, 'quorum' | 'snapshots'>;

const stateNames: Readonly<Record<Exclude<SnapshotReport['state'], 'idle'>, string>> = {
  resting: 'idle',
  taking: 'taking a snapshot',
  taken: 'checking retention',
  thinning: 'pruning',
  failing: 'failing',
};

/** The backup and snapshot lines of `e2d status`. */
export function snapshotLines(report: BackupStatus): string[] {
  const backup = describeBackup(report);
  return [...(backup === null ? [] : [`Backup: ${backup}`]), ...snapshotDetailLines(report)];
}

/** Like `snapshotLines`, without the verdict. */
export function snapshotDetailLines(report: BackupStatus): string[] {
  const [first, ...others] = describeSnapshots(report);
  return [
    ...(first === undefined ? [] : [`Snapshots: ${first}`]),
    ...others.map((message) => `  ${message}`),
  ];
}

/** Returns the backup verdict, or null for a report from an older e2d. */
export function describeBackup({ snapshots }: Pick<BackupStatus, 'snapshots'>): string | null {
  if (snapshots === null)
    return say`none. No backup store is configured (${option('snapshot-backup-url')}).`;
  return snapshots.health === undefined ? null : describeHealth(snapshots.health, snapshots);
}

function describeHealth(health: BackupHealthReport, tests: RestoreTests): string {
  const { behindMs, limitMs, restorableRevision: revision, checkedAgoMs } = health;
  if (health.dataLoss) return 'UNHEALTHY, etcd has lost its data';
  if (health.lacksKey) return 'UNHEALTHY, stopped because the encryption key is missing';
  if (health.keyChange) return 'UNHEALTHY, the encryption key has changed';
  if (health.isDisputed) return "UNHEALTHY, disputed: etcd's data contradicts the earlier backup";
  if (health.damagedMembers)
    return `UNHEALTHY, the data of ${health.damagedMembers.join(' and ')} ${health.isDamageProvisional ? 'differs from the backup' : 'is damaged'}`;
  const verdict = backupVerdict(health, tests);
  if (isUnknown(verdict)) return describeUnknown(verdict, formatAge);
  const ago = checkedAgoMs < 1_000 ? null : `${formatAge(checkedAgoMs)} ago`;
  if (verdict.state === 'empty') return 'waiting for the first snapshot';
  const verified = describeVerified(health);
  if (verdict.state === 'up-to-date') {
    // S24: the verdict is as old as this node's last check.
    return ago === null
      ? `up to date (revision ${revision}${verified})`
      : `was up to date ${ago}, when this node last checked (revision ${revision}${verified})`;
  }
  const checked = ago === null ? '' : `, checked ${ago}`;
  const problem = (behindMs ?? 0) > limitMs ? null : restoreTestProblem(tests);
  if (problem !== null)
    return `UNHEALTHY, ${problem} (stored up to revision ${revision}${checked})`;
  if (health.isUncompared && verdict.state === 'behind' && (behindMs ?? 0) < 1_000)
    return `not compared with etcd yet (stored up to revision ${revision}${verified}${checked})`;
  const reach =
    revision === null ? 'nothing is restorable' : `restorable up to revision ${revision}`;
  const prefix = verdict.state === 'unhealthy' ? 'UNHEALTHY, ' : '';
  const limit = `allowed lag ${formatAge(limitMs)}`;
  return `${prefix}${formatAge(behindMs ?? 0)} behind (${reach}${verified}, ${limit}${checked})`;
}

function describeVerified({ verifiedRevision, restorableRevision }: BackupHealthReport): string {
  if (verifiedRevision === undefined) return '';
  if (verifiedRevision === null) return ', unverified';
  return verifiedRevision === restorableRevision
    ? ', verified'
    : `, verified at least up to ${verifiedRevision}`;
}

/**
 * A node knows only the start of the oldest change log that it has seen. The backup store may have
 * older change logs and snapshots.
 */
export function describeEarliestPoint(
  changes:
    | Pick<ChangesReport, 'reachableFrom' | 'gaps' | 'followsWrongClock' | 'lineageGap'>
    | undefined,
): string | null {
  const { reachableFrom = null, gaps, lineageGap } = changes ?? {};
  const checked = gaps === undefined ? '' : `checked ${formatAge(gaps.checkedAgoMs)} ago; `;
  const note = `(${checked}see "e2d snapshot list --ranges")`;
  if (changes?.followsWrongClock) {
    const cause = 'timestamps that are out of order, from a delayed backup or a wrong clock';
    return reachableFrom === null
      ? `earlier ranges, if any, before ${cause} ${note}`
      : `${reachableFrom}, after ${cause} ${note}`;
  }
  if (!gaps?.latest && lineageGap && reachableFrom !== null) {
    const { from, to, lastRevision, nextRevision } = lineageGap;
    const span = `from ${from} (revision ${lastRevision}) to ${to} (revision ${nextRevision})`;
    return `${reachableFrom}, after a gap between lineages ${span} ${note}`;
  }
  if (!gaps?.latest) return reachableFrom === null ? null : `${reachableFrom} onward ${note}`;
  const missing = revisions(gaps.latest.from, gaps.latest.to);
  const gap =
    gaps.count === 1 ? `a gap at ${missing}` : `${gaps.count} gaps, the last at ${missing}`;
  return reachableFrom === null
    ? `earlier ranges, if any, with ${gap} ${note}`
    : `${reachableFrom}, after ${gap} ${note}`;
}

/**
 * Describes the cluster's snapshots, starting with who takes them. Empty without a backup store.
 */
export function describeSnapshots({ quorum, snapshots }: BackupStatus): readonly string[] {
  if (snapshots === null) return [];
  const { state, last, failures, fault, proof, provenAgeMs, retention } = snapshots;
  if (state === 'idle') {
    const isLost = quorum.state === 'lost' && quorum.witnesses.length === 0;
    const { writer = 'the leader' } = snapshots;
    const taking = isLost ? 'paused until quorum returns' : `taken by ${writer}`;
    return [
      [taking, ...describeNewest(snapshots)].join('; '),
      ...describeNewestVerified(provenAgeMs),
    ];
  }
  return [
    `${stateNames[state]}; ` +
      `${last === null ? 'this node has not taken a snapshot yet' : describeLastSnapshot(last)}`,
    ...(failures === 0
      ? []
      : [`consecutive failures: ${failures} (${withoutPeriod(fault ?? 'unknown')})`]),
    ...(proof === null
      ? describeNewestVerified(provenAgeMs ?? null)
      : [
          describeRestoreTest(proof, snapshots),
          ...(proof.outcome === 'proven' ? [] : describeNewestVerified(provenAgeMs)),
        ]),
    ...(retention === null ? [] : [describeRetention(retention)]),
    ...describeChangeLog(snapshots.changes),
  ];
}

function describeChangeLog(changes: ChangesReport | undefined): readonly string[] {
  if (changes === undefined) return [];
  const { ended, monthly } = changes;
  const earliest = describeEarliestPoint(changes);
  if (ended !== null) return [`the change log restarts from a new snapshot: ${ended}`];
  const cost = `${formatCount(monthly.requests)} requests and ${formatSize(monthly.bytes)}`;
  return [
    ...(earliest === null ? [] : [`restorable from ${earliest}`]),
    `continuous backup needs ${cost} a month at the rate of the last hour`,
  ];
}

/** A listing of the backup store is overdue after this time. */
const staleListingMs = 180_000;

function describeNewest(snapshots: SnapshotReport): readonly string[] {
  const { newestAgeMs, storedRevision, storeReadMs = 0 } = snapshots;
  if (newestAgeMs === undefined) return [];
  const isOld = storeReadMs >= staleListingMs;
  const read = isOld ? ` (backup store checked ${formatAge(storeReadMs)} ago)` : '';
  if (newestAgeMs === null) return [`none in the backup store yet${read}`];
  const changes =
    storedRevision === undefined ? '' : `, with changes up to revision ${storedRevision}`;
  // A newer snapshot may have been taken since the backup store was read.
  const age = `${isOld ? '' : 'at most '}${formatAge(newestAgeMs)}`;
  return [`the newest was taken ${age} ago${changes}${read}`];
}

function describeNewestVerified(ageMs: number | null | undefined): readonly string[] {
  if (ageMs === undefined) return [];
  return ageMs === null
    ? ['no snapshot is known to have passed a restore test yet']
    : [`the newest restore-tested snapshot was taken ${formatAge(ageMs)} ago`];
}

function describeLastSnapshot({ id, revision, storedBytes, ageMs }: LastSnapshotReport): string {
  const facts = `revision ${revision}, ${formatSize(storedBytes)}, ${formatAge(ageMs)} ago`;
  return `last snapshot: ${id} (${facts})`;
}

function describeRestoreTest(
  { snapshotId, outcome, sentence, ageMs, rtoSeconds }: RestoreTestReport,
  { proofOverdue }: SnapshotReport,
): string {
  const result = {
    proven: 'passed',
    inconclusive: 'was inconclusive',
    failed: 'FAILED',
  }[outcome];
  const rto = rtoSeconds === null ? '' : `; the restore took ${rtoSeconds.toFixed(1)} s`;
  const overdue = proofOverdue ? '; the next restore test is overdue' : '';
  return (
    `restore test of ${snapshotId} ${result} ${formatAge(ageMs)} ago: ` +
    `${withoutPeriod(sentence)}${rto}${overdue}`
  );
}

function describeRetention({ kept, removed, refusal, ageMs }: RetentionReport): string {
  return refusal === null
    ? `last pruned ${formatAge(ageMs)} ago: ${kept} kept, ${removed} removed`
    : `pruning was refused ${formatAge(ageMs)} ago: ${withoutPeriod(refusal)}`;
}

function withoutPeriod(message: string): string {
  return message.replace(/\.$/, '');
}
