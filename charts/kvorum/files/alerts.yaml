# The alerts of the chart's PrometheusRule. This file is also a plain Prometheus rule file.
# A member's series have the job etcd/NAMESPACE/CLUSTER. Every alert has the labels namespace and cluster.
# The comment after an alert's name goes into the table of docs/operator/monitoring.md#the-alerts.
groups:
  - name: kvorum
    rules:
      - alert: KvorumNoLeader # No running member has a leader
        expr: max by (namespace, job) (etcd_server_has_leader{job=~"etcd/.+/.+"}) == 0
        for: 1m
        labels:
          severity: critical
          cluster: &cluster '{{ reReplaceAll "^etcd/[^/]+/" "" $labels.job }}'
        annotations:
          summary: No member of {{ $labels.job }} has a leader.
          description: The cluster serves no writes and no linearizable reads.
          runbook_url: docs/runbooks/quorum-lost.md#noleader

      # Unlike KvorumNoLeader, this also fires if no member is left to scrape.
      - alert: KvorumQuorumLost # No majority is healthy or ready
        expr: max by (namespace, cluster) (kvorum_cluster_condition_reason{type="QuorumHealthy", reason="QuorumLost"})
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: EtcdCluster {{ $labels.cluster }} has lost its quorum.
          description: The operator finds no healthy majority of the voters, and waits for members to return.
          runbook_url: docs/runbooks/quorum-lost.md#quorumlost

      - alert: KvorumMembersUnreachable # The operator cannot reach members whose pods are ready
        expr: max by (namespace, cluster) (kvorum_cluster_condition_reason{type="Degraded", reason="MembersUnreachable"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The operator cannot reach members of EtcdCluster {{ $labels.cluster }}.
          description: Their pods are ready, so they probably serve. Repairs and backups may have to wait.
          runbook_url: docs/runbooks/members.md#membersunreachable

      # The operator's metric covers members without a pod. The `up` metric also works while the operator is down.
      - alert: KvorumMemberDown # A member is unhealthy or cannot be scraped
        expr: |
          max by (namespace, cluster, pod) (
            label_replace(up{job=~"etcd/.+/.+"} == 0, "cluster", "$1", "job", "etcd/.+/(.+)")
            or label_replace(kvorum_cluster_member_healthy == 0, "pod", "$1", "member", "(.+)")
          )
          unless on (namespace, cluster) kvorum_cluster_wanted_members == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Member {{ $labels.pod }} of EtcdCluster {{ $labels.cluster }} is down.
          description: The member serves no linearizable reads, or Prometheus cannot scrape it.
          runbook_url: docs/operator/monitoring.md#kvorummemberdown

      # KvorumMemberDown covers a target that Prometheus knows and cannot reach.
      - alert: KvorumMembersNotScraped # Members are ready, but are no targets of Prometheus
        expr: |
          max by (namespace, cluster) (kvorum_cluster_ready_members) > 0
          unless on (namespace, cluster) label_replace(up{job=~"etcd/.+/.+"}, "cluster", "$1", "job", "etcd/.+/(.+)")
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Prometheus does not scrape the members of EtcdCluster {{ $labels.cluster }}.
          description: The alerts that use the members' metrics cannot fire.
          runbook_url: docs/operator/monitoring.md#kvorummembersnotscraped

      # The window also catches a member that is impaired again and again. KvorumNoLeader covers a whole cluster.
      - alert: KvorumMemberImpaired # A member is impaired at least every two minutes
        expr: |
          max by (namespace, job, pod) (max_over_time(kvorum_impaired{job=~"etcd/.+/.+"}[2m])) > 0
          and on (namespace, job) max by (namespace, job) (etcd_server_has_leader{job=~"etcd/.+/.+"}) > 0
        for: 5m
        labels:
          severity: warning
          cluster: *cluster
        annotations:
          summary: Member {{ $labels.pod }} of {{ $labels.job }} is impaired.
          description: The member is cut off or its disk stalls, so it sends its clients to the other members.
          runbook_url: docs/runbooks/members.md#memberimpaired

      # The window keeps the alert firing while the member restarts, and after a quick replacement.
      - alert: KvorumDataDamaged # A member has reported damaged data in the last 10 minutes
        expr: max by (namespace, job, pod) (max_over_time(kvorum_damaged_files{job=~"etcd/.+/.+"}[10m])) > 0
        for: 1m
        labels:
          severity: critical
          cluster: *cluster
        annotations:
          summary: Member {{ $labels.pod }} of {{ $labels.job }} has found damaged data.
          description: The member's log and the cluster's condition DataDamaged name the file.
          runbook_url: docs/runbooks/data-damaged.md#datadamaged

      # A rollout moves the leadership once or twice.
      - alert: KvorumFrequentElections # The leader changed more than four times in 15 minutes
        expr: max by (namespace, job) (increase(etcd_server_leader_changes_seen_total{job=~"etcd/.+/.+"}[15m])) > 4
        for: 5m
        labels:
          severity: warning
          cluster: *cluster
        annotations:
          summary: The leader of {{ $labels.job }} changes often.
          description: The cluster had {{ printf "%.0f" $value }} leader changes in 15 minutes. Writes wait during each election.
          runbook_url: docs/operator/monitoring.md#kvorumfrequentelections

      - alert: KvorumSlowSyncs # The p99 of a member's WAL syncs exceeds 250 ms
        expr: |
          histogram_quantile(0.99, sum by (namespace, job, pod, le) (
            rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~"etcd/.+/.+"}[5m])
          )) > 0.25
        for: 10m
        labels:
          severity: warning
          cluster: *cluster
        annotations:
          summary: The disk of member {{ $labels.pod }} is slow.
          description: The 99th percentile of its WAL syncs is {{ humanizeDuration $value }}.
          runbook_url: docs/operator/monitoring.md#kvorumslowsyncs

      - alert: KvorumSpaceLow # The data in use exceeds 80% of the quota
        expr: |
          max by (namespace, job) (
            etcd_mvcc_db_total_size_in_use_in_bytes{job=~"etcd/.+/.+"} / etcd_server_quota_backend_bytes{job=~"etcd/.+/.+"}
          ) > 0.8
        for: 5m
        labels:
          severity: warning
          cluster: *cluster
        annotations:
          summary: The database of {{ $labels.job }} is near its quota.
          description: A member uses {{ humanizePercentage $value }} of its quota. At 100%, the cluster rejects writes.
          runbook_url: docs/operator/monitoring.md#kvorumspacelow

      - alert: KvorumMemoryLow # A key index exceeds 80% of its memory limit
        expr: |
          max by (namespace, job) (
            kvorum_index_memory_bytes{job=~"etcd/.+/.+"} / kvorum_index_memory_limit_bytes{job=~"etcd/.+/.+"}
          ) > 0.8
        for: 5m
        labels:
          severity: warning
          cluster: *cluster
        annotations:
          summary: The key index of {{ $labels.job }} is near its memory limit.
          description: A member's index uses {{ humanizePercentage $value }} of its limit. At 100%, the cluster rejects writes.
          runbook_url: docs/operator/monitoring.md#kvorummemorylow

      - alert: KvorumMainThreadBusy # A member's main thread is busy more than 85% of the time
        expr: |
          max by (namespace, job, pod) (
            rate(kvorum_thread_busy_seconds_total{job=~"etcd/.+/.+", thread="main"}[5m])
          ) > 0.85
        for: 15m
        labels:
          severity: warning
          cluster: *cluster
        annotations:
          summary: The main thread of {{ $labels.pod }} is nearly full.
          description: It is busy {{ humanizePercentage $value }} of the time. At 100%, requests queue up, however many cores the node has.
          runbook_url: docs/operator/monitoring.md#kvorummainthreadbusy

      - alert: KvorumNoSpace # The `NOSPACE` alarm blocks writes
        expr: max by (namespace, cluster) (kvorum_cluster_condition_reason{type="Available", reason="NoSpace"})
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: EtcdCluster {{ $labels.cluster }} rejects writes.
          description: A member has reached its quota, or the memory limit of its key index.
          runbook_url: docs/runbooks/no-space.md#nospace

      # A quota of 0 blocks a prefix on purpose.
      - alert: KvorumTenantSpaceLow # A tenant uses more than 80% of a quota
        expr: |
          max by (namespace, job, prefix, limit) (
            kvorum_tenant_bytes{job=~"etcd/.+/.+"}
              / ignoring (limit) group_right () (kvorum_tenant_limit{job=~"etcd/.+/.+", limit="bytes"} > 0)
            or kvorum_tenant_keys{job=~"etcd/.+/.+"}
              / ignoring (limit) group_right () (kvorum_tenant_limit{job=~"etcd/.+/.+", limit="keys"} > 0)
          ) > 0.8
        for: 5m
        labels:
          severity: warning
          cluster: *cluster
        annotations:
          summary: The prefix "{{ $labels.prefix }}" of {{ $labels.job }} is near its quota.
          description: It uses {{ humanizePercentage $value }} of its quota on {{ $labels.limit }}. At 100%, the tenant cannot create keys.
          runbook_url: docs/operator/monitoring.md#kvorumtenantspacelow

      # This covers a mistake in the spec, a file that a member rejects, and a file that does not arrive.
      - alert: KvorumPolicyNotApplied # The policy is invalid, is rejected or does not arrive
        expr: max by (namespace, cluster) (kvorum_cluster_condition{type="PolicyApplied"}) == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: EtcdCluster {{ $labels.cluster }} does not enforce its current limits and audit rules.
          description: The condition PolicyApplied names the cause.
          runbook_url: docs/operator/monitoring.md#kvorumpolicynotapplied

      - alert: KvorumAuditLinesDropped # A member dropped audit lines in the last 15 minutes
        expr: max by (namespace, job, pod) (increase(kvorum_audit_dropped_lines_total{job=~"etcd/.+/.+"}[15m])) > 0
        for: 1m
        labels:
          severity: warning
          cluster: *cluster
        annotations:
          summary: The audit log of member {{ $labels.pod }} is incomplete.
          description: The member dropped audit lines in the last 15 minutes, because its output was read too slowly.
          runbook_url: docs/operator/monitoring.md#kvorumauditlinesdropped

      - alert: KvorumRolloutStalled # A rollout cannot continue
        expr: |
          max by (namespace, cluster) (
            kvorum_cluster_condition_reason{type="Progressing", reason=~"RolloutStalled|RolloutBlocked"}
          )
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The rollout of EtcdCluster {{ $labels.cluster }} has stopped.
          description: A restarted pod does not become healthy, or the next restart would lose the quorum or a disk.
          runbook_url: docs/operator/monitoring.md#kvorumrolloutstalled

      # The excluded reasons have alerts of their own.
      - alert: KvorumClusterDegraded # `Degraded` is True for a reason that no other alert covers
        expr: |
          max by (namespace, cluster, reason) (
            kvorum_cluster_condition_reason{type="Degraded", reason!~"AllMembersHealthy|DataDamaged|MemberImpaired|MemberUnhealthy|MembersUnreachable|QuorumLost|RolloutStalled"}
          )
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: EtcdCluster {{ $labels.cluster }} needs attention.
          description: Its condition Degraded has the reason {{ $labels.reason }}.
          runbook_url: docs/runbooks/README.md

      - alert: KvorumBackupFailed # The last backup failed, or cannot reach its store
        expr: |
          max by (namespace, cluster) (
            kvorum_cluster_condition_reason{type="BackupReady", reason=~"BackupFailed|StoreUnreachable|StoreRefused"}
          )
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The last backup of EtcdCluster {{ $labels.cluster }} failed.
          description: The condition BackupReady names the backup and the cause.
          runbook_url: docs/runbooks/backups.md#backupfailed

      # Until the first backup has succeeded, the age counts from the creation of the first schedule.
      # The chart's maxBackupAgeHours replaces the line with the due time.
      - alert: KvorumBackupTooOld # A backup has been due for two hours
        expr: |
          time() - max by (namespace, cluster) (
            kvorum_cluster_last_backup_timestamp_seconds
            or kvorum_cluster_backup_schedule_created_timestamp_seconds
          )
          and on (namespace, cluster) kvorum_cluster_backup_due_timestamp_seconds < time() - 2 * 3600
          unless on (namespace, cluster) kvorum_cluster_wanted_members == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: EtcdCluster {{ $labels.cluster }} has no recent backup.
          description: No backup has succeeded for {{ humanizeDuration $value }}.
          runbook_url: docs/operator/monitoring.md#kvorumbackuptooold

      - alert: KvorumArchiveLagging # The archive is more than five minutes behind
        expr: max by (namespace, cluster) (kvorum_cluster_archive_lag_seconds) > 300
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The archive of EtcdCluster {{ $labels.cluster }} is behind.
          description: Recent writes cannot be restored. The condition Archiving of the cluster's EtcdBackupSchedule names the cause.
          runbook_url: docs/operator/point-in-time.md#when-the-archive-is-behind

      - alert: KvorumTwoPrimaries # A primary and its partner both accept writes
        expr: max by (namespace, cluster) (kvorum_cluster_condition_reason{type="StandbyInSync",reason="TwoPrimaries"}) == 1
        labels:
          severity: critical
        annotations:
          summary: EtcdCluster {{ $labels.cluster }} and its partner both accept writes.
          description: Each site lacks the other's writes. Stop one of them now.
          runbook_url: docs/runbooks/two-sites.md#twoprimaries

      - alert: KvorumFailoverImpeded # The standby could not serve writes after a failover
        expr: min by (namespace, cluster) (kvorum_cluster_condition{type="FailoverPossible"}) == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: EtcdCluster {{ $labels.cluster }} and its partner could not fail over.
          description: The condition FailoverPossible names the cause and the remedy.
          runbook_url: docs/operator/standby.md#watch-the-lag

      # A rolling update has another reason.
      - alert: KvorumSwitchoverBlocked # A switchover would be refused
        expr: max by (namespace, cluster) (kvorum_cluster_condition_reason{type="SwitchoverPossible",reason="SwitchoverBlocked"}) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: EtcdCluster {{ $labels.cluster }} and its partner could not switch over.
          description: The condition SwitchoverPossible names the cause and the remedy.
          runbook_url: docs/runbooks/two-sites.md#switchoverblocked

      - alert: KvorumUsersMissing # A user has an EtcdUser in only one site
        expr: max by (namespace, cluster) (kvorum_cluster_condition{type="UsersMissing"}) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: EtcdCluster {{ $labels.cluster }} and its partner have different EtcdUsers.
          description: One site issues no Secret for some users. The condition UsersMissing names them and the remedy.
          runbook_url: docs/runbooks/two-sites.md#usersmissing

      - alert: KvorumStandbyLagging # The standby is not known to be level with its primary
        expr: min by (namespace, cluster) (kvorum_cluster_condition{type="StandbyInSync"}) < 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: EtcdCluster {{ $labels.cluster }} and its partner are not in sync.
          description: A failover could lose recent writes. The condition StandbyInSync names the cause.
          runbook_url: docs/operator/standby.md#watch-the-lag

      - alert: KvorumBackupNotRestorable # A rehearsal has failed
        expr: min by (namespace, cluster) (kvorum_cluster_restorable) == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: A backup of EtcdCluster {{ $labels.cluster }} cannot be restored.
          description: The condition Restorable of the cluster's EtcdBackupSchedule names the backup and the cause.
          runbook_url: docs/operator/backup.md#when-a-rehearsal-fails

      # Until the first rehearsal has passed, the age counts from the creation of the first schedule.
      - alert: KvorumRehearsalOverdue # Rehearsals give no result, and none has passed for 26 hours
        expr: |
          time() - max by (namespace, cluster) (
            kvorum_cluster_last_rehearsal_timestamp_seconds
            or kvorum_cluster_backup_schedule_created_timestamp_seconds
          ) > 26 * 3600
          and min by (namespace, cluster) (kvorum_cluster_restorable) == -1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The backups of EtcdCluster {{ $labels.cluster }} are not being rehearsed.
          description: The condition Restorable of the cluster's EtcdBackupSchedule says why no rehearsal has a result.
          runbook_url: docs/operator/backup.md#when-a-rehearsal-fails

      - alert: KvorumUsersNotEnforced # EtcdUsers have Secrets, but authentication is off
        expr: max by (namespace, cluster) (kvorum_cluster_unenforced_users) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: EtcdCluster {{ $labels.cluster }} does not enforce the permissions of its EtcdUsers.
          description: Authentication is off, so each user's Secret gives access to all keys and to the membership.
          runbook_url: docs/operator/monitoring.md#kvorumusersnotenforced

      # A CA rotation may delay a renewal until 30 days before expiry.
      - alert: KvorumCertificateExpiresSoon # A certificate expires within 28 days
        expr: kvorum_cluster_certificate_expiry_timestamp_seconds - time() < 28 * 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A certificate of EtcdCluster {{ $labels.cluster }} expires within 28 days.
          description: The certificate was not renewed in time. Check that the cluster is not paused, and read its conditions. If you provide the certificate or the CA, renew it.
          runbook_url: docs/operator/monitoring.md#kvorumcertificateexpiressoon

      # The second part finds clusters whose members run while no operator reports on them.
      - alert: KvorumClusterNotObserved # The operator has not observed the cluster for five minutes
        expr: |
          time() - max by (namespace, cluster) (kvorum_cluster_last_look_timestamp_seconds) > 300
          or (
            max by (namespace, cluster) (label_replace(up{job=~"etcd/.+/.+"}, "cluster", "$1", "job", "etcd/.+/(.+)"))
            unless on (namespace, cluster) kvorum_cluster_last_look_timestamp_seconds
          )
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The operator does not observe EtcdCluster {{ $labels.cluster }}.
          description: The operator repairs nothing and starts no backups. The alerts that use its metrics cannot fire.
          runbook_url: docs/operator/monitoring.md#kvorumclusternotobserved
