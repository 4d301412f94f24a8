# Prometheus alert rules for e2d. The "cluster" label is the cluster ID. A node that has not joined
# a cluster yet has no such label.
groups:
  - name: e2d
    rules:
      - alert: E2dDown
        # A dead e2d serves no metrics over HTTP, so also match a target that is down and reported
        # e2d_up within the last day.
        expr: e2d_up == 0 or (up == 0 and on (job, instance) last_over_time(e2d_up[1d]))
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "e2d is down on {{ $labels.instance }}. If its etcd exits, it will not be restarted." }
      - alert: E2dQuorumLost
        # A node without a cluster ID counts only if no other node of its job has quorum. This
        # ignores joining nodes, but catches a cluster that never formed.
        expr: max by (job, cluster) (e2d_quorum{state="held",cluster!=""}) == 0 or on (job) max by (job) (e2d_quorum{state="held"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "No node can confirm quorum, so writes may be failing. e2d status says whether it is lost or unknown." }
      - alert: E2dNeedsOperator
        # Fires per machine, because each can be blocked for a different reason. A node that cannot
        # start yet has no e2d_info, and is waiting for a disk, an address, a file or its cloud.
        expr: e2d_needs_operator == 1 or (e2d_waiting == 1 unless on (job, instance) e2d_info)
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "The node on {{ $labels.instance }} needs an operator. Run \"e2d status\" there for the reason." }
      - alert: E2dClusterSplit
        expr: max by (job, cluster) (e2d_split) == 1
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "Two clusters have the same gossip label and share an address. Run \"e2d status\", and choose one." }
      - alert: E2dDatabaseFull
        expr: max by (job, cluster) (e2d_etcd_alarm{alarm="nospace"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "The database is full. etcd rejects all writes." }
      - alert: E2dDataCorrupt
        expr: max by (job, cluster) (e2d_etcd_alarm{alarm="corrupt"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "Data corruption: one member's data differs from the others'." }
      - alert: E2dDatabaseFills
        expr: max by (job, cluster) (e2d_database_size_bytes / e2d_database_quota_bytes) > 0.95
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "The database uses more than 95% of its quota." }
      - alert: E2dDiskSpaceLow
        expr: e2d_disk_free_bytes < e2d_disk_needed_bytes
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Disk space is low on {{ $labels.instance }}. etcd exits when the disk is full." }
      - alert: E2dSlowDisk
        expr: e2d_etcd_slow_disk == 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The disk of {{ $labels.instance }} is too slow for etcd. Run \"e2d status\" for the sync times." }
      - alert: E2dCrashLoop
        # Kubernetes does not count these restarts, because the container keeps running.
        expr: e2d_recent_crashes >= 3
        labels: { severity: warning }
        annotations: { summary: "e2d on {{ $labels.instance }} keeps crashing. Run \"e2d status\" there, or read the container's log, for the cause." }
      - alert: E2dEtcdCrashLoop
        expr: e2d_etcd_recent_crashes >= 3
        labels: { severity: warning }
        annotations: { summary: "etcd on {{ $labels.instance }} keeps crashing. Run \"e2d status\" there for its last error." }
      - alert: E2dFrequentElections
        expr: max by (job, cluster) (e2d_etcd_recent_leader_changes) >= 5
        labels: { severity: warning }
        annotations: { summary: "The leader changed at least 5 times in 10 minutes." }
      - alert: E2dLacksCredentials
        expr: e2d_etcd_access_denied == 1
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "etcd rejects the credentials of e2d on {{ $labels.instance }}, which cannot take backups or replace members." }
      - alert: E2dLifecycleHookHeld
        expr: e2d_lifecycle_hook_pending == 1
        for: 15m
        labels: { severity: critical }
        annotations: { summary: "The {{ $labels.hook }} hook of {{ $labels.instance }} is held. At its time limit AWS deletes the disk, unless the group retains instances." }
      - alert: E2dLifecycleHooksFail
        expr: e2d_lifecycle_hook_problems > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "e2d on {{ $labels.instance }} cannot hold its instance safely, or AWS has retained it. Run \"e2d status\" for the cause." }
      - alert: E2dMissing
        expr: max by (job, cluster) (e2d_members_untended) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "An etcd member is running without its e2d." }
      - alert: E2dNoMemberToSpare
        expr: max by (job, cluster) (e2d_safe_to_stop_one{cluster!=""}) == 0 and max by (job, cluster) (e2d_required_cluster_size) > 1
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "If one more member stops, the cluster loses quorum." }
      - alert: E2dCertificateRunsOut
        expr: min by (job, cluster, role) (e2d_certificate_left_seconds) < 14 * 86400
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "The {{ $labels.role }} certificate expires within two weeks." }
      - alert: E2dSnapshotsFail
        expr: max by (job, cluster) (e2d_snapshot_failures) >= 3
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Snapshots are failing repeatedly." }
      - alert: E2dSnapshotsBehind
        expr: max by (job, cluster) (e2d_snapshot_last_age_seconds - 2 * e2d_snapshot_interval_seconds) > 600 and max by (job, cluster) (e2d_snapshot_behind_revisions) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "A snapshot is overdue: the cluster has new writes, and the latest snapshot is much older than --snapshot-interval." }
      - alert: E2dChangesBehind
        # The limit follows --backup-delay or the snapshot schedule. Earlier versions report none.
        expr: max by (job, cluster) (e2d_changes_behind_seconds > e2d_changes_behind_limit_seconds or (e2d_changes_behind_seconds > 300 unless e2d_changes_behind_limit_seconds))
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "Recent writes cannot be restored from the backup store. Run \"e2d status\" for the cause." }
      - alert: E2dSourceLostData
        expr: max by (job, cluster) (e2d_backup_source_lost_data) == 1
        labels: { severity: critical }
        annotations: { summary: "etcd has lost its data. Restore it, or accept the new cluster. Run \"e2d status\" for both commands." }
      - alert: E2dBackupUnhealthy
        # Lag, restore tests and lost data have their own alerts.
        expr: max by (job, cluster) (e2d_backup_unhealthy) == 1 unless on (job, cluster) (e2d_changes_behind_seconds > e2d_changes_behind_limit_seconds or e2d_snapshot_proof_overdue == 1 or e2d_snapshot_proof_failed == 1 or e2d_backup_source_lost_data == 1)
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The backup is unhealthy, although it is not behind. Run \"e2d status\" for the cause." }
      - alert: E2dNobodyTakesSnapshots
        expr: min by (job, cluster) (e2d_snapshot_state{state="idle",cluster!=""}) == 1
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "No node is taking snapshots." }
      - alert: E2dBackupNotProven
        expr: max by (job, cluster) (e2d_snapshot_proof_overdue) == 1 or max by (job, cluster) (e2d_snapshot_proof_failed) == 1
        labels: { severity: warning }
        annotations: { summary: "The restore test of the latest backup has failed or is overdue." }
      - alert: E2dBackupNeverProven
        expr: max by (job, cluster) (e2d_snapshot_failures) >= 0 unless max by (job, cluster) (e2d_snapshot_proven_age_seconds)
        for: 1d
        labels: { severity: warning }
        annotations: { summary: "No backup has ever passed a restore test." }
      - alert: E2dBackupsTurnedOff
        expr: e2d_store_dropped == 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "This cluster had backups, but they are now off. Run \"e2d status\" on {{ $labels.instance }}." }
      - alert: E2dBackupStoreShared
        expr: max by (job, cluster) (e2d_backup_store_other_clusters) > 0
        labels: { severity: warning }
        annotations: { summary: "Another cluster uses this cluster's backup store. Run \"e2d status\" to see which." }
      - alert: E2dRetentionRefuses
        expr: max by (job, cluster) (e2d_snapshot_retention_refused) == 1
        for: 1d
        labels: { severity: warning }
        annotations: { summary: "Old snapshots are not being pruned." }
