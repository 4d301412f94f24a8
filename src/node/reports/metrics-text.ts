import { membersWithoutE2d } from '../../../machines/membership/members-without-e2d.ts';
import { quorumMargin } from '../../../machines/quorum.ts';
import { withoutRegions } from '../../../machines/state-path.ts';
import type {
  MemberReport,
  SnapshotReport,
  StatusReport,
} from '../../../machines/status-report.ts';
import { tlsSteps } from '../../../machines/tls-migration/step.ts';
import { isUnknown } from '../../../machines/verdict.ts';

interface Sample {
  readonly labels?: Readonly<Record<string, string>>;
  readonly value: number;
}

/** A gauge or a counter. It has no samples if its value is unknown. */
interface Gauge {
  readonly name: string;
  readonly help: string;
  readonly samples: readonly Sample[];
  readonly isCounter?: boolean;
}

/** `e2d backup` does not know the cluster's health, and must not trigger or silence its alerts. */
const ofBackupOnly = /^e2d_(info|state.*|waiting|needs_operator|warnings|etcd_access_denied)$/;

const quorumStates = ['held', 'lost', 'unknown'] as const;
const livenesses = ['alive', 'suspect', 'failed', 'left'] as const;
const etcdAlarms = ['nospace', 'corrupt'] as const;
const snapshotStates = ['idle', 'resting', 'taking', 'taken', 'thinning', 'failing'] as const;

/**
 * Formats a node's status as Prometheus text. `report` is null if e2d does not answer. An unknown
 * value has no sample, because an invented one could silence or trigger an alert.
 */
export function metricsText(report: StatusReport | null): string {
  const up = upGauge(report === null ? 0 : 1);
  const gauges =
    report === null
      ? []
      : [
          ...nodeGauges(report).filter(({ name }) => !report.backupOnly || ofBackupOnly.test(name)),
          unknownGauge(report),
          certificateGauge(report),
          ...tlsGauges(report),
          ...lifecycleHookGauges(report),
          ...snapshotGauges(report),
          backupVerdictGauge(report),
          dataLossGauge(report),
        ];
  return [up, ...gauges.map((one) => withClusterLabel(one, report?.cluster.id ?? null))]
    .filter(({ samples }) => samples.length > 0)
    .map(textOf)
    .join('');
}

/** Returns the metrics of a node that is still waiting for its prerequisites. */
export function metricsWhileWaiting(): string {
  return [upGauge(1), waitingGauge(1)].map(textOf).join('');
}

function upGauge(value: number): Gauge {
  return gauge('e2d_up', 'Whether e2d on this machine responds.', value);
}

function waitingGauge(value: number): Gauge {
  return gauge('e2d_waiting', 'Whether the node is waiting for something.', value);
}

/**
 * Adds the cluster label to each sample. A collector may scrape several clusters in one job, and a
 * healthy cluster must not hide another's problems.
 */
function withClusterLabel(one: Gauge, cluster: string | null): Gauge {
  if (cluster === null) return one;
  const labelled = ({ labels, value }: Sample) => ({ labels: { ...labels, cluster }, value });
  return { ...one, samples: one.samples.map(labelled) };
}

function nodeGauges(report: StatusReport): readonly Gauge[] {
  const { node, quorum, cluster, leader, members, safeToStopOne, waitingFor } = report;
  const count = (subset: readonly MemberReport[]) => [
    { labels: { role: 'voter' }, value: subset.filter(({ learner }) => !learner).length },
    { labels: { role: 'learner' }, value: subset.filter(({ learner }) => learner).length },
  ];
  const healthy = members.filter(({ health }) => health === 'healthy');
  const hasMembers = members.length > 0;
  return [
    info('e2d_info', 'Node name, e2d version, cluster ID and lineage.', {
      node: node.name,
      version: node.version,
      cluster: cluster.id ?? '',
      lineage: cluster.lineage ?? '',
    }),
    info('e2d_state', 'Lifecycle state of the node, and the path that led to it.', {
      state: withoutRegions(node.state),
      path: node.path ?? '',
    }),
    gauge(
      'e2d_state_seconds',
      'Time that the node has been in its current state.',
      node.sinceMs / 1000,
    ),
    oneOf('e2d_quorum', 'Quorum state as seen by this node.', [quorumStates, quorum.state]),
    gauge('e2d_leader', 'Whether this node is the leader.', leader === node.name ? 1 : 0),
    gauge('e2d_required_cluster_size', 'Required number of voters.', cluster.requiredSize),
    {
      name: 'e2d_members',
      help: 'Number of members, by role.',
      samples: hasMembers ? count(members) : [],
    },
    {
      name: 'e2d_members_healthy',
      help: 'Number of members that respond, have a leader and are not degraded.',
      samples: hasMembers ? count(healthy) : [],
    },
    gauge(
      'e2d_members_untended',
      'Number of serving members whose e2d is unreachable.',
      hasMembers ? membersWithoutE2d(report).length : null,
    ),
    ...observationGauges(report),
    ...databaseGauges(report),
    ...causeGauges(report),
    gauge(
      'e2d_safe_to_stop_one',
      'Whether one more member can stop safely.',
      safeToStopOne.safe ? 1 : 0,
    ),
    gauge(
      'e2d_paused',
      'Whether a maintenance pause is active.',
      report.pause === undefined ? null : Number(report.pause !== null),
    ),
    waitingGauge(waitingFor === null ? 0 : 1),
    gauge(
      'e2d_needs_operator',
      'Whether an operator is needed, or could unblock the node.',
      report.needsOperator === undefined ? null : Number(report.needsOperator),
    ),
    gauge(
      'e2d_split',
      'Whether another cluster has the same gossip label and shares the address of a member.',
      Number(report.split !== undefined),
    ),
    ...warningGauges(report),
  ];
}

function warningGauges({ warnings, warningKinds }: StatusReport): readonly Gauge[] {
  return [
    gauge('e2d_warnings', 'Number of warnings in the status of this node.', warnings.length),
    gauge(
      'e2d_store_dropped',
      'Whether this node had a backup store, and now has none without a confirmation.',
      Number(warningKinds?.includes('backup-dropped') ?? false),
    ),
  ];
}

/** Returns the gauges for the node's view of the cluster, and how fresh that view is. */
function observationGauges(report: StatusReport): readonly Gauge[] {
  const { node, decision, quorum, members, membersAgeMs, peers } = report;
  const voters = members.filter(({ learner }) => !learner);
  const healthy = voters.filter(({ health }) => health === 'healthy');
  const isHeld = quorum.state === 'held' && voters.length > 0;
  const damaged = report.snapshots?.health?.damagedMembers ?? [];
  const silentMs = members.map((member) => member.silentMs ?? 0);
  return [
    gauge(
      'e2d_quorum_margin',
      'Number of voters that can fail without a loss of quorum.',
      isHeld ? quorumMargin(healthy.length, voters.length) : null,
    ),
    {
      name: 'e2d_member_problem',
      help: 'Why no stop may rely on a member that responds: behind, not-applying, missing-files, wrong-peer-url or damaged.',
      samples: [...members, ...damaged.map((name) => ({ name, problem: 'damaged' }))].flatMap(
        ({ name, problem }) => (problem ? [{ labels: { member: name, problem }, value: 1 }] : []),
      ),
    },
    {
      name: 'e2d_decision',
      help: 'Safety rule behind the latest lifecycle decision.',
      samples: decision?.rule ? [{ labels: { rule: decision.rule }, value: 1 }] : [],
    },
    {
      name: 'e2d_peers',
      help: 'Number of peers, by gossip liveness.',
      samples: livenesses.map((liveness) => ({
        labels: { liveness },
        value: peers.filter((peer) => peer.liveness === liveness).length,
      })),
    },
    gauge(
      'e2d_members_asked_age_seconds',
      'Time since the members were last probed.',
      members.length > 0 ? seconds(membersAgeMs ?? undefined) : null,
    ),
    gauge(
      'e2d_members_silent_seconds',
      'Longest time that any member has been unreachable.',
      members.length > 0 ? Math.max(...silentMs) / 1000 : null,
    ),
    {
      ...gauge(
        'e2d_event_loop_delay_seconds_total',
        'Total event loop delay.',
        seconds(node.loopDelayMs),
      ),
      isCounter: true,
    },
  ];
}

function databaseGauges({
  etcd: { alarms, room: usage },
  diskSpace,
}: StatusReport): readonly Gauge[] {
  return [
    {
      name: 'e2d_etcd_alarm',
      help: 'Active etcd alarms. With nospace, etcd rejects all writes.',
      samples: etcdAlarms.flatMap((alarm) =>
        alarms === null ? [] : { labels: { alarm }, value: Number(alarms.includes(alarm)) },
      ),
    },
    gauge('e2d_database_size_bytes', 'Size of the database on disk.', usage?.sizeBytes),
    gauge('e2d_database_in_use_bytes', 'Size of the database that is in use.', usage?.inUseBytes),
    gauge(
      'e2d_database_quota_bytes',
      'Database size at which etcd rejects writes.',
      usage?.quotaBytes,
    ),
    gauge('e2d_disk_free_bytes', 'Free space on the data disk.', diskSpace?.freeBytes),
    gauge('e2d_disk_needed_bytes', 'Free disk space that etcd needs.', diskSpace?.neededBytes),
  ];
}

/** These describe this node's own etcd only, so that an alert names the right instance. */
function causeGauges({ node, etcd, memberMetrics = [] }: StatusReport): readonly Gauge[] {
  const { crashes, accessDenied = null } = etcd;
  const local = memberMetrics.find(({ memberId }) => memberId === etcd.memberId);
  const meansMs = {
    wal_fsync: local?.walFsync.meanMs,
    backend_commit: local?.backendCommit.meanMs,
  };
  return [
    gauge('e2d_etcd_slow_disk', 'Whether the disk is too slow.', local && Number(local.slowDisk)),
    {
      name: 'e2d_etcd_sync_mean_seconds',
      help: 'Mean duration of disk syncs in the last 2 minutes.',
      samples: Object.entries(meansMs).flatMap(([operation, meanMs]) =>
        typeof meanMs === 'number' ? [{ labels: { operation }, value: meanMs / 1000 }] : [],
      ),
    },
    gauge(
      'e2d_etcd_recent_leader_changes',
      'Leader changes in the last 10 minutes.',
      local?.leaderChanges,
    ),
    {
      ...gauge('e2d_etcd_crashes_total', 'Unplanned exits of etcd.', crashes?.total),
      isCounter: true,
    },
    gauge('e2d_etcd_recent_crashes', 'Unplanned exits in the last 10 minutes.', crashes?.recent),
    gauge(
      'e2d_recent_crashes',
      'Crashes of e2d in its container in the last hour, up to 10. Absent outside the image.',
      node.crashes?.recent,
    ),
    gauge(
      'e2d_etcd_access_denied',
      'Whether etcd rejects the credentials of e2d.',
      accessDenied === null ? null : Number(accessDenied),
    ),
  ];
}

function backupVerdictGauge({ verdicts }: StatusReport): Gauge {
  const verdict = verdicts?.backup;
  return gauge(
    'e2d_backup_unhealthy',
    'Whether status calls the backup unhealthy, for any reason. Absent while that is unknown.',
    !verdict || isUnknown(verdict) ? null : Number(verdict.state === 'unhealthy'),
  );
}

function dataLossGauge({ snapshots }: StatusReport): Gauge {
  return gauge(
    'e2d_backup_source_lost_data',
    'Whether etcd has lost the data that e2d backup had backed up. Always 0 for a cluster that e2d runs.',
    snapshots?.health ? Number(snapshots.health.dataLoss !== undefined) : null,
  );
}

function unknownGauge({ verdicts }: StatusReport): Gauge {
  const subjects = ['etcd', 'quorum', 'backup', 'certificates', 'data'] as const;
  return {
    name: 'e2d_unknown_seconds',
    help: 'Time for which this node has not known the state of a subject. Absent while it knows.',
    samples: subjects.flatMap((subject) => {
      const verdict = verdicts?.[subject];
      if (!isUnknown(verdict)) return [];
      return { labels: { subject, cause: verdict.cause }, value: verdict.sinceMs / 1000 };
    }),
  };
}

function lifecycleHookGauges({ autoScaling }: StatusReport): readonly Gauge[] {
  if (autoScaling === undefined) return [];
  return [
    {
      name: 'e2d_lifecycle_hook_pending',
      help: 'Whether the Auto Scaling group is waiting for this instance.',
      samples: ['launch', 'termination', 'warm-pool'].map((hook) => ({
        labels: { hook },
        value: Number(hook === autoScaling.pendingHook),
      })),
    },
    gauge(
      'e2d_lifecycle_hook_problems',
      'Number of failing Auto Scaling requests and of missing or unsafe hooks, plus one if retained.',
      autoScaling.problems.length,
    ),
  ];
}

function tlsGauges({ security }: StatusReport): readonly Gauge[] {
  if (security === undefined) return [];
  return [
    oneOf('e2d_tls_step', 'Step of this node in the migration to TLS.', [
      tlsSteps,
      security.tlsStep,
    ]),
    gauge(
      'e2d_tls_step_complete',
      'Whether this node has seen every member at its own TLS step.',
      Number(security.isTlsStepComplete),
    ),
  ];
}

function certificateGauge({ certificates }: StatusReport): Gauge {
  return {
    name: 'e2d_certificate_left_seconds',
    help: 'Time until a certificate of this node expires.',
    samples: certificates.map(({ role, leftMs }) => ({ labels: { role }, value: leftMs / 1000 })),
  };
}

/**
 * Returns the snapshot gauges. A node that does not take the snapshots reports only its state and
 * backup health, because its other figures may be stale.
 */
function snapshotGauges({ snapshots, members, etcd }: StatusReport): readonly Gauge[] {
  if (snapshots === null) return [];
  const state = oneOf('e2d_snapshot_state', 'Snapshot activity of this node.', [
    snapshotStates,
    snapshots.state,
  ]);
  if (snapshots.state === 'idle') return [state, ...healthGauges(snapshots)];
  const { last, failures, retention } = snapshots;
  const revision = members.find(({ id }) => id === etcd.memberId)?.revision ?? null;
  const behind = last === null || revision === null ? null : Math.max(0, revision - last.revision);
  const refused = retention === null ? null : Number(retention.refusal !== null);
  return [
    state,
    gauge(
      'e2d_snapshot_interval_seconds',
      'Interval between snapshots while the data changes.',
      seconds(snapshots.intervalMs),
    ),
    gauge('e2d_snapshot_failures', 'Number of consecutive failed snapshots.', failures),
    gauge('e2d_snapshot_last_age_seconds', 'Age of the last snapshot.', seconds(last?.ageMs)),
    gauge('e2d_snapshot_last_revision', 'Revision of the last snapshot.', last?.revision),
    gauge('e2d_snapshot_last_bytes', 'Stored size of the last snapshot.', last?.storedBytes),
    gauge('e2d_snapshot_behind_revisions', 'Number of revisions since the last snapshot.', behind),
    gauge('e2d_snapshot_retention_refused', 'Whether the last pruning was refused.', refused),
    ...restoreTestGauges(snapshots),
    ...restoreTimeGauges(snapshots),
    ...healthGauges(snapshots),
    ...changesGauges(snapshots),
  ];
}

function healthGauges({ health, changes, sharedWith = [] }: SnapshotReport): readonly Gauge[] {
  // The report may come from an earlier version of e2d, which has no `health`.
  const { behindMs } = health ?? changes ?? {};
  // Any write in that time may be missing, so the alert on this metric must fire.
  const unknownMs = health?.isUnknownTooLong ? health.unknown?.sinceMs : undefined;
  return [
    gauge(
      'e2d_changes_behind_seconds',
      'Age of the oldest acknowledged write that cannot be restored from the backup store. If that is unknown for longer than the limit, the time for which it has been unknown.',
      seconds(behindMs ?? unknownMs),
    ),
    gauge(
      'e2d_changes_behind_limit_seconds',
      'The backup is unhealthy above this age. It follows the configured delay or schedule.',
      seconds(health?.limitMs),
    ),
    gauge(
      'e2d_backup_store_other_clusters',
      'Number of other running clusters that write to this backup store.',
      sharedWith.length,
    ),
  ];
}

function changesGauges({ changes }: SnapshotReport): readonly Gauge[] {
  if (changes === undefined) return [];
  const { revision, failures, ended, monthly, reachableFrom } = changes;
  const from = reachableFrom === null ? null : Date.parse(reachableFrom) / 1000;
  return [
    gauge('e2d_changes_stored_revision', 'Latest revision in the change log.', revision),
    gauge('e2d_changes_failures', 'Number of consecutive failed change log uploads.', failures),
    gauge(
      'e2d_changes_ended',
      'Whether continuous backup is waiting for a new snapshot.',
      Number(ended !== null),
    ),
    gauge(
      'e2d_changes_reachable_from_seconds',
      'Unix time since which every revision can be restored.',
      from,
    ),
    gauge(
      'e2d_changes_monthly_requests',
      'Projected upload requests per month for continuous backup.',
      monthly.requests,
    ),
    gauge(
      'e2d_changes_monthly_bytes',
      'Projected bytes uploaded per month for continuous backup.',
      monthly.bytes,
    ),
  ];
}

function restoreTestGauges({ proof, proofOverdue }: SnapshotReport): readonly Gauge[] {
  const isVerified = proof?.outcome === 'proven';
  const rto = isVerified ? proof.rtoSeconds : null;
  return [
    gauge(
      'e2d_snapshot_proven_age_seconds',
      'Age of the last restore test. Absent unless it passed.',
      isVerified ? seconds(proof.ageMs) : null,
    ),
    gauge('e2d_snapshot_proven_rto_seconds', 'Restore duration in the last restore test.', rto),
    gauge(
      'e2d_snapshot_proof_failed',
      'Whether the last restore test failed.',
      proof === null ? null : Number(proof.outcome === 'failed'),
    ),
    gauge('e2d_snapshot_proof_overdue', 'Whether a restore test is overdue.', Number(proofOverdue)),
  ];
}

function restoreTimeGauges({ restoreTime }: SnapshotReport): readonly Gauge[] {
  if (restoreTime === undefined) return [];
  const { estimateMs, targetMs, isCalibrated } = restoreTime;
  return [
    gauge(
      'e2d_restore_time_estimate_seconds',
      'Estimated time to restore the latest revision on one node.',
      seconds(estimateMs),
    ),
    gauge(
      'e2d_restore_time_calibrated',
      'Whether a restore test has calibrated the estimate.',
      Number(isCalibrated),
    ),
    gauge(
      'e2d_restore_time_target_seconds',
      'A snapshot is taken early above this estimate.',
      seconds(targetMs ?? undefined),
    ),
  ];
}

function seconds(durationMs: number | undefined): number | undefined {
  return durationMs === undefined ? undefined : durationMs / 1000;
}

function gauge(name: string, help: string, value: number | null | undefined): Gauge {
  return { name, help, samples: value === null || value === undefined ? [] : [{ value }] };
}

function info(name: string, help: string, labels: Readonly<Record<string, string>>): Gauge {
  return { name, help, samples: [{ labels, value: 1 }] };
}

/** Returns a gauge with a sample for each state: 1 for the current one. */
function oneOf(
  name: string,
  help: string,
  [states, current]: readonly [readonly string[], string],
): Gauge {
  const samples = states.map((state) => ({ labels: { state }, value: Number(state === current) }));
  return { name, help, samples };
}

function textOf({ name, help, samples, isCounter = false }: Gauge): string {
  const lines = samples.map(({ labels = {}, value }) => {
    const pairs = Object.entries(labels).map(([key, text]) => `${key}="${escaped(text)}"`);
    return `${name}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${value}`;
  });
  return `# HELP ${name} ${help}\n# TYPE ${name} ${isCounter ? 'counter' : 'gauge'}\n${lines.join('\n')}\n`;
}

function escaped(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
}
