# Run "promtool test rules alerts_test.yaml". Checks that each alert fires only on its own
# condition.
rule_files: [alerts.yaml]
evaluation_interval: 1m

tests:
  - name: E2dDown
    interval: 1m
    input_series:
      - { series: "e2d_up{job=\"etcd\",instance=\"n1\"}", values: "0x30" }
    alert_rule_test:
      - eval_time: 10m
        alertname: E2dDown
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd, instance: n1 }
            exp_annotations: { summary: "e2d is down on n1. If its etcd exits, it will not be restarted." }
  - name: E2dDown, scraped over HTTP
    interval: 1m
    input_series:
      - { series: "up{job=\"etcd\",instance=\"n1\"}", values: "1x5 0x30" }
      - { series: "e2d_up{job=\"etcd\",instance=\"n1\"}", values: "1x5 stale" }
      - { series: "up{job=\"web\",instance=\"n1\"}", values: "0x30" }
    alert_rule_test:
      - eval_time: 20m
        alertname: E2dDown
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd, instance: n1 }
            exp_annotations: { summary: "e2d is down on n1. If its etcd exits, it will not be restarted." }
  - name: E2dQuorumLost
    interval: 1m
    input_series:
      - { series: "e2d_quorum{job=\"etcd\",cluster=\"c1\",instance=\"n1\",state=\"held\"}", values: "0x30" }
      - { series: "e2d_quorum{job=\"etcd\",cluster=\"c1\",instance=\"n2\",state=\"held\"}", values: "0x30" }
    alert_rule_test:
      - eval_time: 5m
        alertname: E2dQuorumLost
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd, cluster: c1 }
            exp_annotations: { summary: "No node can confirm quorum, so writes may be failing. e2d status says whether it is lost or unknown." }
  - name: E2dQuorumLost, alongside a healthy cluster in the same job
    interval: 1m
    input_series:
      - { series: "e2d_quorum{job=\"node\",cluster=\"c1\",instance=\"n1\",state=\"held\"}", values: "0x30" }
      - { series: "e2d_quorum{job=\"node\",cluster=\"c2\",instance=\"n4\",state=\"held\"}", values: "1x30" }
      - { series: "e2d_quorum{job=\"node\",instance=\"n7\",state=\"held\"}", values: "0x30" }
    alert_rule_test:
      - eval_time: 5m
        alertname: E2dQuorumLost
        exp_alerts:
          - exp_labels: { severity: critical, job: node, cluster: c1 }
            exp_annotations: { summary: "No node can confirm quorum, so writes may be failing. e2d status says whether it is lost or unknown." }
  - name: E2dQuorumLost, for a cluster that never formed
    interval: 1m
    input_series:
      - { series: "e2d_quorum{job=\"etcd\",instance=\"n1\",state=\"held\"}", values: "0x30" }
    alert_rule_test:
      - eval_time: 5m
        alertname: E2dQuorumLost
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd }
            exp_annotations: { summary: "No node can confirm quorum, so writes may be failing. e2d status says whether it is lost or unknown." }
  - name: E2dSlowDisk
    interval: 1m
    input_series:
      - { series: "e2d_etcd_slow_disk{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "1x30" }
      - { series: "e2d_etcd_slow_disk{job=\"etcd\",cluster=\"c1\",instance=\"n2\"}", values: "0x12 1x17" }
    alert_rule_test:
      - { eval_time: 3m, alertname: E2dSlowDisk, exp_alerts: [] }
      - eval_time: 15m
        alertname: E2dSlowDisk
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1, instance: n1 }
            exp_annotations: { summary: "The disk of n1 is too slow for etcd. Run \"e2d status\" for the sync times." }
  - name: E2dCrashLoop
    interval: 1m
    input_series:
      - { series: "e2d_recent_crashes{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "2x5 3x25" }
      - { series: "e2d_recent_crashes{job=\"etcd\",cluster=\"c1\",instance=\"n2\"}", values: "2x30" }
    alert_rule_test:
      - { eval_time: 3m, alertname: E2dCrashLoop, exp_alerts: [] }
      - eval_time: 15m
        alertname: E2dCrashLoop
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1, instance: n1 }
            exp_annotations: { summary: "e2d on n1 keeps crashing. Run \"e2d status\" there, or read the container's log, for the cause." }
  - name: E2dEtcdCrashLoop
    interval: 1m
    input_series:
      - { series: "e2d_etcd_recent_crashes{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "2x5 3x25" }
      - { series: "e2d_etcd_recent_crashes{job=\"etcd\",cluster=\"c1\",instance=\"n2\"}", values: "2x30" }
    alert_rule_test:
      - { eval_time: 3m, alertname: E2dEtcdCrashLoop, exp_alerts: [] }
      - eval_time: 15m
        alertname: E2dEtcdCrashLoop
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1, instance: n1 }
            exp_annotations: { summary: "etcd on n1 keeps crashing. Run \"e2d status\" there for its last error." }
  - name: E2dFrequentElections
    interval: 1m
    input_series:
      - { series: "e2d_etcd_recent_leader_changes{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "4x5 5x25" }
      - { series: "e2d_etcd_recent_leader_changes{job=\"etcd\",cluster=\"c1\",instance=\"n2\"}", values: "4x30" }
    alert_rule_test:
      - { eval_time: 3m, alertname: E2dFrequentElections, exp_alerts: [] }
      - eval_time: 15m
        alertname: E2dFrequentElections
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1 }
            exp_annotations: { summary: "The leader changed at least 5 times in 10 minutes." }
  - name: E2dLacksCredentials
    interval: 1m
    input_series:
      - { series: "e2d_etcd_access_denied{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "1x30" }
      - { series: "e2d_etcd_access_denied{job=\"etcd\",cluster=\"c1\",instance=\"n2\"}", values: "0x30" }
    alert_rule_test:
      - { eval_time: 3m, alertname: E2dLacksCredentials, exp_alerts: [] }
      - eval_time: 15m
        alertname: E2dLacksCredentials
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd, cluster: c1, instance: n1 }
            exp_annotations: { summary: "etcd rejects the credentials of e2d on n1, which cannot take backups or replace members." }
  - name: E2dLifecycleHookHeld and E2dLifecycleHooksFail
    interval: 1m
    input_series:
      - { series: "e2d_lifecycle_hook_pending{job=\"etcd\",instance=\"n1\",hook=\"termination\"}", values: "1x30" }
      - { series: "e2d_lifecycle_hook_pending{job=\"etcd\",instance=\"n2\",hook=\"launch\"}", values: "1x5 0x25" }
      - { series: "e2d_lifecycle_hook_problems{job=\"etcd\",instance=\"n1\"}", values: "0x30" }
      - { series: "e2d_lifecycle_hook_problems{job=\"etcd\",instance=\"n2\"}", values: "2x30" }
    alert_rule_test:
      - { eval_time: 10m, alertname: E2dLifecycleHookHeld, exp_alerts: [] }
      - eval_time: 20m
        alertname: E2dLifecycleHookHeld
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd, instance: n1, hook: termination }
            exp_annotations: { summary: "The termination hook of n1 is held. At its time limit AWS deletes the disk, unless the group retains instances." }
      - eval_time: 10m
        alertname: E2dLifecycleHooksFail
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: n2 }
            exp_annotations: { summary: "e2d on n2 cannot hold its instance safely, or AWS has retained it. Run \"e2d status\" for the cause." }
  - name: E2dDatabaseFull
    interval: 1m
    input_series:
      - { series: "e2d_etcd_alarm{job=\"etcd\",cluster=\"c1\",instance=\"n1\",alarm=\"nospace\"}", values: "1x30" }
    alert_rule_test:
      - eval_time: 5m
        alertname: E2dDatabaseFull
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd, cluster: c1 }
            exp_annotations: { summary: "The database is full. etcd rejects all writes." }
  - name: E2dDataCorrupt
    interval: 1m
    input_series:
      - { series: "e2d_etcd_alarm{job=\"etcd\",cluster=\"c1\",instance=\"n1\",alarm=\"corrupt\"}", values: "1x30" }
    alert_rule_test:
      - eval_time: 5m
        alertname: E2dDataCorrupt
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd, cluster: c1 }
            exp_annotations: { summary: "Data corruption: one member's data differs from the others'." }
  - name: E2dDatabaseFills
    interval: 1m
    input_series:
      - { series: "e2d_database_size_bytes{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "96x30" }
      - { series: "e2d_database_quota_bytes{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "100x30" }
    alert_rule_test:
      - eval_time: 15m
        alertname: E2dDatabaseFills
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1 }
            exp_annotations: { summary: "The database uses more than 95% of its quota." }
  - name: E2dDiskSpaceLow
    interval: 1m
    input_series:
      - { series: "e2d_disk_free_bytes{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "100x30" }
      - { series: "e2d_disk_needed_bytes{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "400x30" }
      - { series: "e2d_disk_free_bytes{job=\"etcd\",cluster=\"c1\",instance=\"n2\"}", values: "500x30" }
      - { series: "e2d_disk_needed_bytes{job=\"etcd\",cluster=\"c1\",instance=\"n2\"}", values: "400x30" }
    alert_rule_test:
      - eval_time: 10m
        alertname: E2dDiskSpaceLow
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1, instance: n1 }
            exp_annotations: { summary: "Disk space is low on n1. etcd exits when the disk is full." }
  - name: E2dMissing
    interval: 1m
    input_series:
      - { series: "e2d_members_untended{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "1x30" }
    alert_rule_test:
      - eval_time: 10m
        alertname: E2dMissing
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1 }
            exp_annotations: { summary: "An etcd member is running without its e2d." }
  - name: E2dNoMemberToSpare
    interval: 1m
    input_series:
      - { series: "e2d_safe_to_stop_one{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "0x30" }
      - { series: "e2d_required_cluster_size{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "3x30" }
      - { series: "e2d_safe_to_stop_one{job=\"etcd\",cluster=\"alone\",instance=\"n4\"}", values: "0x30" }
      - { series: "e2d_required_cluster_size{job=\"etcd\",cluster=\"alone\",instance=\"n4\"}", values: "1x30" }
    alert_rule_test:
      - eval_time: 20m
        alertname: E2dNoMemberToSpare
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1 }
            exp_annotations: { summary: "If one more member stops, the cluster loses quorum." }
  - name: E2dCertificateRunsOut
    interval: 1m
    input_series:
      - { series: "e2d_certificate_left_seconds{job=\"etcd\",cluster=\"c1\",instance=\"n1\",role=\"server\"}", values: "1000000x30" }
    alert_rule_test:
      - eval_time: 20m
        alertname: E2dCertificateRunsOut
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1, role: server }
            exp_annotations: { summary: "The server certificate expires within two weeks." }
  - name: E2dSnapshotsFail
    interval: 1m
    input_series:
      - { series: "e2d_snapshot_failures{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "3x30" }
      - { series: "e2d_snapshot_proven_age_seconds{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "60x30" }
    alert_rule_test:
      - eval_time: 10m
        alertname: E2dSnapshotsFail
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1 }
            exp_annotations: { summary: "Snapshots are failing repeatedly." }
  - name: E2dSnapshotsBehind
    interval: 1m
    input_series:
      - { series: "e2d_snapshot_last_age_seconds{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "1000x30" }
      - { series: "e2d_snapshot_interval_seconds{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "60x30" }
      - { series: "e2d_snapshot_behind_revisions{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "7x30" }
      - { series: "e2d_snapshot_last_age_seconds{job=\"etcd\",cluster=\"hourly\",instance=\"n4\"}", values: "4000x30" }
      - { series: "e2d_snapshot_interval_seconds{job=\"etcd\",cluster=\"hourly\",instance=\"n4\"}", values: "3600x30" }
      - { series: "e2d_snapshot_behind_revisions{job=\"etcd\",cluster=\"hourly\",instance=\"n4\"}", values: "7x30" }
    alert_rule_test:
      - eval_time: 10m
        alertname: E2dSnapshotsBehind
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1 }
            exp_annotations: { summary: "A snapshot is overdue: the cluster has new writes, and the latest snapshot is much older than --snapshot-interval." }
  - name: E2dChangesBehind
    interval: 1m
    input_series:
      - { series: "e2d_changes_behind_seconds{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "400x30" }
      - { series: "e2d_changes_behind_seconds{job=\"etcd\",cluster=\"fast\",instance=\"n4\"}", values: "99x30" }
      - { series: "e2d_changes_behind_limit_seconds{job=\"etcd\",cluster=\"fast\",instance=\"n4\"}", values: "40x30" }
      - { series: "e2d_changes_behind_seconds{job=\"etcd\",cluster=\"hourly\",instance=\"n7\"}", values: "3000x30" }
      - { series: "e2d_changes_behind_limit_seconds{job=\"etcd\",cluster=\"hourly\",instance=\"n7\"}", values: "3960x30" }
    alert_rule_test:
      - eval_time: 10m
        alertname: E2dChangesBehind
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1 }
            exp_annotations: { summary: "Recent writes cannot be restored from the backup store. Run \"e2d status\" for the cause." }
          - exp_labels: { severity: warning, job: etcd, cluster: fast }
            exp_annotations: { summary: "Recent writes cannot be restored from the backup store. Run \"e2d status\" for the cause." }
  - name: E2dNobodyTakesSnapshots
    interval: 1m
    input_series:
      - { series: "e2d_snapshot_state{job=\"etcd\",cluster=\"c1\",instance=\"n1\",state=\"idle\"}", values: "1x30" }
      - { series: "e2d_snapshot_state{job=\"etcd\",cluster=\"c1\",instance=\"n2\",state=\"idle\"}", values: "1x30" }
    alert_rule_test:
      - eval_time: 15m
        alertname: E2dNobodyTakesSnapshots
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1 }
            exp_annotations: { summary: "No node is taking snapshots." }
  - name: E2dBackupNotProven
    interval: 1m
    input_series:
      - { series: "e2d_snapshot_proof_overdue{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "1x30" }
    alert_rule_test:
      - eval_time: 5m
        alertname: E2dBackupNotProven
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1 }
            exp_annotations: { summary: "The restore test of the latest backup has failed or is overdue." }
  - name: E2dBackupNeverProven
    interval: 1m
    input_series:
      - { series: "e2d_snapshot_failures{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "0x1500" }
    alert_rule_test:
      - eval_time: 1450m
        alertname: E2dBackupNeverProven
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1 }
            exp_annotations: { summary: "No backup has ever passed a restore test." }
  - name: E2dClusterSplit
    interval: 1m
    input_series:
      - { series: "e2d_split{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "1x10" }
      - { series: "e2d_split{job=\"etcd\",cluster=\"c1\",instance=\"n2\"}", values: "0x10" }
      - { series: "e2d_split{job=\"etcd\",cluster=\"c2\",instance=\"n3\"}", values: "0x10" }
    alert_rule_test:
      - eval_time: 2m
        alertname: E2dClusterSplit
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd, cluster: c1 }
            exp_annotations: { summary: "Two clusters have the same gossip label and share an address. Run \"e2d status\", and choose one." }
  - name: E2dNeedsOperator, once for each affected machine
    interval: 1m
    input_series:
      - { series: "e2d_needs_operator{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "1x30" }
      - { series: "e2d_needs_operator{job=\"etcd\",cluster=\"c1\",instance=\"n2\"}", values: "1x30" }
      - { series: "e2d_needs_operator{job=\"etcd\",cluster=\"c1\",instance=\"n3\"}", values: "0x30" }
      - { series: "e2d_waiting{job=\"etcd\",cluster=\"c1\",instance=\"n3\"}", values: "1x30" }
      - { series: "e2d_info{job=\"etcd\",cluster=\"c1\",instance=\"n3\"}", values: "1x30" }
      - { series: "e2d_waiting{job=\"etcd\",instance=\"n4\"}", values: "1x30" }
    alert_rule_test:
      - eval_time: 15m
        alertname: E2dNeedsOperator
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1, instance: n1 }
            exp_annotations: { summary: "The node on n1 needs an operator. Run \"e2d status\" there for the reason." }
          - exp_labels: { severity: warning, job: etcd, cluster: c1, instance: n2 }
            exp_annotations: { summary: "The node on n2 needs an operator. Run \"e2d status\" there for the reason." }
          - exp_labels: { severity: warning, job: etcd, instance: n4 }
            exp_annotations: { summary: "The node on n4 needs an operator. Run \"e2d status\" there for the reason." }
  - name: E2dBackupsTurnedOff
    interval: 1m
    input_series:
      - { series: "e2d_store_dropped{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "1x6 0" }
    alert_rule_test:
      - eval_time: 6m
        alertname: E2dBackupsTurnedOff
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1, instance: n1 }
            exp_annotations: { summary: "This cluster had backups, but they are now off. Run \"e2d status\" on n1." }
      - { eval_time: 7m, alertname: E2dBackupsTurnedOff, exp_alerts: [] }
  - name: E2dBackupUnhealthy
    interval: 1m
    input_series:
      - { series: "e2d_backup_unhealthy{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "1x7" }
      - { series: "e2d_snapshot_proof_failed{job=\"etcd\",cluster=\"c1\",instance=\"n2\"}", values: "0x6 1" }
    alert_rule_test:
      - eval_time: 6m
        alertname: E2dBackupUnhealthy
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1 }
            exp_annotations: { summary: "The backup is unhealthy, although it is not behind. Run \"e2d status\" for the cause." }
      - { eval_time: 7m, alertname: E2dBackupUnhealthy, exp_alerts: [] }
  - name: E2dSourceLostData
    interval: 1m
    input_series:
      - { series: "e2d_backup_source_lost_data{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "0 1x6 0" }
      - { series: "e2d_backup_unhealthy{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "0 1x6 0" }
    alert_rule_test:
      - eval_time: 1m
        alertname: E2dSourceLostData
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd, cluster: c1 }
            exp_annotations: { summary: "etcd has lost its data. Restore it, or accept the new cluster. Run \"e2d status\" for both commands." }
      - { eval_time: 7m, alertname: E2dBackupUnhealthy, exp_alerts: [] }
      - { eval_time: 8m, alertname: E2dSourceLostData, exp_alerts: [] }
  - name: E2dBackupStoreShared
    interval: 1m
    input_series:
      - { series: "e2d_backup_store_other_clusters{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "0 1 1 0" }
    alert_rule_test:
      - eval_time: 2m
        alertname: E2dBackupStoreShared
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1 }
            exp_annotations: { summary: "Another cluster uses this cluster's backup store. Run \"e2d status\" to see which." }
      - { eval_time: 3m, alertname: E2dBackupStoreShared, exp_alerts: [] }
  - name: E2dRetentionRefuses
    interval: 1m
    input_series:
      - { series: "e2d_snapshot_retention_refused{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "1x1500" }
    alert_rule_test:
      - eval_time: 1450m
        alertname: E2dRetentionRefuses
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, cluster: c1 }
            exp_annotations: { summary: "Old snapshots are not being pruned." }
  - name: a healthy cluster fires no alerts
    interval: 1m
    input_series:
      - { series: "e2d_up{job=\"etcd\",instance=\"n1\"}", values: "1x1500" }
      - { series: "e2d_quorum{job=\"etcd\",cluster=\"c1\",instance=\"n1\",state=\"held\"}", values: "1x1500" }
      - { series: "e2d_quorum{job=\"etcd\",cluster=\"c1\",instance=\"n2\",state=\"held\"}", values: "0x1500" }
      - { series: "e2d_etcd_alarm{job=\"etcd\",cluster=\"c1\",instance=\"n1\",alarm=\"nospace\"}", values: "0x1500" }
      - { series: "e2d_etcd_alarm{job=\"etcd\",cluster=\"c1\",instance=\"n1\",alarm=\"corrupt\"}", values: "0x1500" }
      - { series: "e2d_database_size_bytes{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "50x1500" }
      - { series: "e2d_database_quota_bytes{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "100x1500" }
      - { series: "e2d_members_untended{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "0x1500" }
      - { series: "e2d_safe_to_stop_one{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "1x1500" }
      - { series: "e2d_certificate_left_seconds{job=\"etcd\",cluster=\"c1\",instance=\"n1\",role=\"server\"}", values: "9000000x1500" }
      - { series: "e2d_snapshot_failures{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "0x1500" }
      - { series: "e2d_snapshot_proven_age_seconds{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "60x1500" }
      - { series: "e2d_snapshot_last_age_seconds{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "5000x1500" }
      - { series: "e2d_snapshot_interval_seconds{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "60x1500" }
      - { series: "e2d_snapshot_behind_revisions{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "0x1500" }
      - { series: "e2d_snapshot_state{job=\"etcd\",cluster=\"c1\",instance=\"n1\",state=\"idle\"}", values: "0x1500" }
      - { series: "e2d_snapshot_state{job=\"etcd\",cluster=\"c1\",instance=\"n2\",state=\"idle\"}", values: "1x1500" }
      - { series: "e2d_snapshot_proof_overdue{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "0x1500" }
      - { series: "e2d_quorum{job=\"etcd\",instance=\"spare\",state=\"held\"}", values: "0x1500" }
      - { series: "e2d_needs_operator{job=\"etcd\",instance=\"spare\"}", values: "0x1500" }
      - { series: "e2d_waiting{job=\"etcd\",instance=\"spare\"}", values: "1x1500" }
      - { series: "e2d_info{job=\"etcd\",instance=\"spare\"}", values: "1x1500" }
      - { series: "e2d_safe_to_stop_one{job=\"etcd\",instance=\"spare\"}", values: "0x1500" }
      - { series: "e2d_required_cluster_size{job=\"etcd\",instance=\"spare\"}", values: "3x1500" }
      - { series: "e2d_snapshot_state{job=\"etcd\",instance=\"spare\",state=\"idle\"}", values: "1x1500" }
      - { series: "e2d_snapshot_retention_refused{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "0x1500" }
      - { series: "e2d_changes_behind_seconds{job=\"etcd\",cluster=\"c1\",instance=\"n1\"}", values: "4x1500" }
    alert_rule_test:
      - { eval_time: 1450m, alertname: E2dDown, exp_alerts: [] }
      - { eval_time: 1450m, alertname: E2dQuorumLost, exp_alerts: [] }
      - { eval_time: 1450m, alertname: E2dNeedsOperator, exp_alerts: [] }
      - { eval_time: 1450m, alertname: E2dClusterSplit, exp_alerts: [] }
      - { eval_time: 1450m, alertname: E2dDatabaseFull, exp_alerts: [] }
      - { eval_time: 1450m, alertname: E2dDatabaseFills, exp_alerts: [] }
      - { eval_time: 1450m, alertname: E2dDataCorrupt, exp_alerts: [] }
      - { eval_time: 1450m, alertname: E2dMissing, exp_alerts: [] }
      - { eval_time: 1450m, alertname: E2dNoMemberToSpare, exp_alerts: [] }
      - { eval_time: 1450m, alertname: E2dCertificateRunsOut, exp_alerts: [] }
      - { eval_time: 1450m, alertname: E2dSnapshotsFail, exp_alerts: [] }
      - { eval_time: 1450m, alertname: E2dSnapshotsBehind, exp_alerts: [] }
      - { eval_time: 1450m, alertname: E2dChangesBehind, exp_alerts: [] }
      - { eval_time: 1450m, alertname: E2dNobodyTakesSnapshots, exp_alerts: [] }
      - { eval_time: 1450m, alertname: E2dBackupNotProven, exp_alerts: [] }
      - { eval_time: 1450m, alertname: E2dBackupNeverProven, exp_alerts: [] }
      - { eval_time: 1450m, alertname: E2dRetentionRefuses, exp_alerts: [] }
