# Prometheus alert rules. They expect the etcd ports to be scraped as job "etcd", and /metrics/problems.
# The annotation `runbook` names a section of the manual in triarch's repository.
groups:
  - name: triarch
    rules:
      - alert: TriarchProblem
        expr: max by (code) (triarch_problems{code!="maintenance"}) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "`triarch status` reports {{ $labels.code }}. Run it for the cause and the remedy."
          runbook: docs/reference/status.md#problem-codes
      - alert: TriarchMaintenanceForgotten
        expr: max(triarch_problems{code="maintenance"}) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "A host has been in maintenance for an hour. Run `triarch status`."
          runbook: docs/guides/upgrades.md#maintenance
      - alert: etcdMemberDown
        expr: up{job="etcd"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is unreachable. Run `triarch status`."
          runbook: docs/guides/troubleshooting.md#a-member-is-down
      - alert: etcdInsufficientMembers
        expr: sum(up{job="etcd"}) <= count(up{job="etcd"}) / 2
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "Quorum is lost. Start the missing servers."
          runbook: docs/guides/troubleshooting.md#a-member-is-down
      - alert: etcdNoLeader
        expr: etcd_server_has_leader == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no leader. Check its peer connections."
          runbook: docs/guides/troubleshooting.md#a-member-is-down
      - alert: etcdHighNumberOfLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total[15m]) > 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Leadership is unstable. Check CPU, disk and network of the servers."
          runbook: docs/guides/troubleshooting.md#the-store-is-full-or-slow
      - alert: etcdHighFsyncDurations
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "WAL syncs of {{ $labels.instance }} are slow. Check its disk."
          runbook: docs/guides/troubleshooting.md#the-store-is-full-or-slow
      - alert: etcdDatabaseQuotaLowSpace
        expr: etcd_mvcc_db_total_size_in_use_in_bytes / etcd_server_quota_backend_bytes > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The database is above 80% of its quota. Delete objects or raise the quota."
          runbook: docs/guides/troubleshooting.md#the-store-is-full-or-slow
      - alert: TriarchDiskFull
        expr: triarch_store_disk_full == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "Free space on the file system of {{ $labels.instance }}."
          runbook: docs/guides/troubleshooting.md#the-store-is-full-or-slow
      - alert: TriarchSnapshotFailing
        expr: triarch_store_snapshot_last_ok == 0 and triarch_store_snapshot_last_attempt_timestamp_seconds > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The last scheduled snapshot failed. Run `triarch snapshot schedule` for the cause."
          runbook: docs/guides/troubleshooting.md#backups-fail
      - alert: TriarchBackupBehind
        expr: triarch_store_backup_lag_seconds > 60 or triarch_store_backup_failing == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot archive its changes. Run `triarch snapshot schedule` for the cause."
          runbook: docs/guides/troubleshooting.md#backups-fail
      - alert: TriarchBackupGap
        expr: time() - max(triarch_store_backup_gap_timestamp_seconds) < 86400
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The backups have a period that cannot be restored. Run `triarch status` for its times."
          runbook: docs/guides/troubleshooting.md#backups-fail
      - alert: TriarchRestoreDrillFailed
        expr: max(triarch_store_backup_drill_failed) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The stored backup failed its restore drill. Run `triarch drill run point-in-time-restore`."
          runbook: docs/guides/troubleshooting.md#backups-fail
      - alert: TriarchVolumeStandbyFailing
        expr: max by (fault) (triarch_volume_standby_faults) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The standby of {{ $value }} claims is {{ $labels.fault }}. Run `triarch volume list` for the cause."
          runbook: docs/guides/volume-moves.md#check-the-standbys
      - alert: TriarchDrillFailed
        expr: max by (drill) (triarch_drill_last_passed) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The last {{ $labels.drill }} drill failed. Run `triarch drill history`."
          runbook: docs/guides/drills.md#schedules-and-history
      - alert: TriarchCertificateExpiring
        expr: triarch_certificate_expiration_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires within 14 days. Run `triarch certs check`."
          runbook: docs/guides/credentials.md#certificates
      - alert: KubeAPIErrorsHigh
        expr: sum(rate(apiserver_request_total{code=~"5.."}[5m])) / sum(rate(apiserver_request_total[5m])) > 0.05
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "More than 5% of API requests fail. Run `triarch status`."
          runbook: docs/guides/troubleshooting.md#the-store-is-full-or-slow
      - alert: KubeComponentHasNoLeader
        expr: sum by (name) (leader_election_master_status) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No {{ $labels.name }} holds its Lease. Read its log on each server."
          runbook: docs/guides/troubleshooting.md#a-host-or-a-component-fails
