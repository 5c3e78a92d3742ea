/**
 * The values of each series at each minute, in promtool's notation. A value of undefined removes that series from
 * `HEALTHY`.
 */
export type Series = Readonly<Record<string, string | undefined>>;

export interface RuleCase {
  readonly name: string;
  readonly series: Series;
  /** Chart values other than the defaults. */
  readonly values?: string;
  /** The alerts that fire after half an hour, each with its labels other than namespace, cluster and severity. */
  readonly firing: readonly {
    readonly alert: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly summary: string;
    /** Set only if the rule's description is a template. */
    readonly description?: string;
  }[];
}

export const MINUTES = 30;
const HOUR = 3600;
const DAY = 24 * HOUR;
const PODS = ["db-0", "db-1", "db-2"];
const job = "etcd/shop/db";

const rising = (start: number, step: number): string => `${String(start)}+${String(step)}x${String(MINUTES)}`;
const constant = (value: number): string => rising(value, 0);
const podSeries = (metric: string, pod: string, extraLabels = ""): string =>
  `${metric}{namespace="shop",job="${job}",pod="${pod}"${extraLabels}}`;
const clusterSeries = (metric: string, extraLabels = ""): string =>
  `kvorum_cluster_${metric}{namespace="shop",cluster="db"${extraLabels}}`;
const reasonSeries = (type: string, name: string): string =>
  clusterSeries("condition_reason", `,type="${type}",reason="${name}"`);
const healthSeries = (pod: string): string => clusterSeries("member_healthy", `,member="${pod}"`);
const impairedSeries = (pod: string): string => podSeries("kvorum_impaired", pod, ',cause="no-leader"');
const fsyncSeries = (pod: string, le: string): string =>
  podSeries("etcd_disk_wal_fsync_duration_seconds_bucket", pod, `,le="${le}"`);
const tenantSeries = (metric: string, pod: string, prefix: string, limit?: string): string =>
  podSeries(`kvorum_tenant_${metric}`, pod, `,prefix="${prefix}"${limit === undefined ? "" : `,limit="${limit}"`}`);
const BACKUP_DUE = clusterSeries("backup_due_timestamp_seconds");
const POLICY_APPLIED = clusterSeries("condition", ',type="PolicyApplied"');
const STANDBY_IN_SYNC = clusterSeries("condition", ',type="StandbyInSync"');
const eachPod = (series: (pod: string) => Series): Series => Object.assign({}, ...PODS.map(series)) as Series;
const without = (series: Series): Series => Object.fromEntries(Object.keys(series).map((name) => [name, undefined]));

const MEMBER_SERIES = eachPod((pod) => ({
  [podSeries("up", pod)]: constant(1),
  [podSeries("etcd_server_has_leader", pod)]: constant(1),
  [podSeries("etcd_server_leader_changes_seen_total", pod)]: constant(1),
  [impairedSeries(pod)]: constant(0),
  [podSeries("kvorum_damaged_files", pod)]: constant(0),
  [podSeries("kvorum_thread_busy_seconds_total", pod, ',thread="main"')]: rising(0, 50),
  [podSeries("kvorum_thread_busy_seconds_total", pod, ',thread="io-0"')]: rising(0, 60),
  [fsyncSeries(pod, "0.008")]: rising(0, 600),
  [fsyncSeries(pod, "0.512")]: rising(0, 600),
  [fsyncSeries(pod, "+Inf")]: rising(0, 600),
  [podSeries("etcd_mvcc_db_total_size_in_use_in_bytes", pod)]: constant(790),
  [podSeries("etcd_server_quota_backend_bytes", pod)]: constant(1000),
  [podSeries("kvorum_index_memory_bytes", pod)]: constant(790),
  [podSeries("kvorum_index_memory_limit_bytes", pod)]: constant(1000),
  [tenantSeries("bytes", pod, "/a/")]: constant(790),
  [tenantSeries("keys", pod, "/a/")]: constant(79),
  [tenantSeries("limit", pod, "/a/", "bytes")]: constant(1000),
  [tenantSeries("limit", pod, "/a/", "keys")]: constant(100),
  [tenantSeries("limit", pod, "/a/", "watches")]: constant(1),
  [tenantSeries("keys", pod, "/frozen/")]: constant(5),
  [tenantSeries("limit", pod, "/frozen/", "keys")]: constant(0),
  [podSeries("kvorum_tenant_limit", pod, ',user="shop",limit="watches"')]: constant(1),
  [podSeries("kvorum_audit_dropped_lines_total", pod)]: constant(3),
}));

const OPERATOR_SERIES: Series = {
  ...eachPod((pod) => ({ [healthSeries(pod)]: constant(1) })),
  [clusterSeries("wanted_members")]: constant(3),
  [clusterSeries("last_look_timestamp_seconds")]: rising(0, 60),
  [clusterSeries("last_backup_timestamp_seconds")]: constant(-DAY),
  [BACKUP_DUE]: constant(0),
  [clusterSeries("backup_schedule_created_timestamp_seconds")]: constant(-100 * DAY),
  [clusterSeries("archive_lag_seconds")]: constant(300),
  [clusterSeries("restorable")]: constant(1),
  [clusterSeries("last_rehearsal_timestamp_seconds")]: constant(-31 * DAY),
  [clusterSeries("certificate_expiry_timestamp_seconds")]: constant(29 * DAY),
  [clusterSeries("unenforced_users")]: constant(0),
  [POLICY_APPLIED]: constant(1),
  [STANDBY_IN_SYNC]: constant(1),
  [reasonSeries("Degraded", "AllMembersHealthy")]: constant(1),
};

/** The series of a healthy cluster. Each case overrides some of them. */
export const HEALTHY: Series = { ...MEMBER_SERIES, ...OPERATOR_SERIES };

const memberDown = (pod: string) => ({
  alert: "KvorumMemberDown",
  labels: { pod },
  summary: `Member ${pod} of EtcdCluster db is down.`,
});
const memberImpaired = (pod: string) => ({
  alert: "KvorumMemberImpaired",
  labels: { job, pod },
  summary: `Member ${pod} of ${job} is impaired.`,
});
const backupTooOld = (age: string) => ({
  alert: "KvorumBackupTooOld",
  summary: "EtcdCluster db has no recent backup.",
  description: `No backup has succeeded for ${age}.`,
});
const NOT_OBSERVED = { alert: "KvorumClusterNotObserved", summary: "The operator does not observe EtcdCluster db." };
const QUORUM_LOST = { alert: "KvorumQuorumLost", summary: "EtcdCluster db has lost its quorum." };
const OVERDUE = { [BACKUP_DUE]: constant(-2 * HOUR) };
const TWO_DAYS_OLD = { [clusterSeries("last_backup_timestamp_seconds")]: constant(-2 * DAY) };
const NO_BACKUP = { [clusterSeries("last_backup_timestamp_seconds")]: undefined };

export const CASES: readonly RuleCase[] = [
  { name: "a healthy cluster", series: {}, firing: [] },
  {
    name: "Kubernetes' own etcd is down",
    series: { 'up{job="kube-etcd"}': constant(0), 'etcd_server_has_leader{job="kube-etcd"}': constant(0) },
    firing: [],
  },
  {
    name: "a rollout restarts each member for eight minutes",
    series: {
      ...eachPod((pod) => ({ [podSeries("etcd_server_leader_changes_seen_total", pod)]: "1+0x19 2+0x3 3+0x6" })),
      [podSeries("up", "db-0")]: "1+0x6 0+0x7 1+0x15",
      [podSeries("up", "db-1")]: "1+0x14 0+0x7 1+0x7",
      [podSeries("up", "db-2")]: "1+0x22 0+0x7",
    },
    firing: [],
  },
  {
    name: "a hibernated cluster with an old backup",
    series: {
      ...without(MEMBER_SERIES),
      ...eachPod((pod) => ({ [healthSeries(pod)]: constant(0) })),
      [clusterSeries("wanted_members")]: constant(0),
      [clusterSeries("last_backup_timestamp_seconds")]: constant(-10 * DAY),
      ...OVERDUE,
      [reasonSeries("QuorumHealthy", "Hibernated")]: constant(1),
    },
    firing: [],
  },
  {
    name: "one member is cut off from the leader",
    series: {
      [podSeries("etcd_server_has_leader", "db-1")]: constant(0),
      [impairedSeries("db-1")]: constant(1),
      [healthSeries("db-1")]: constant(0),
      [reasonSeries("Degraded", "MemberImpaired")]: constant(1),
    },
    firing: [memberDown("db-1"), memberImpaired("db-1")],
  },
  {
    name: "one member is impaired every other minute, and another only once",
    series: { [impairedSeries("db-0")]: `${"1 0 ".repeat(15)}1`, [impairedSeries("db-2")]: "0+0x27 1 0 0" },
    firing: [memberImpaired("db-0")],
  },
  {
    name: "a member has damaged data",
    series: {
      [podSeries("kvorum_damaged_files", "db-2")]: constant(1),
      [reasonSeries("Degraded", "DataDamaged")]: constant(1),
    },
    firing: [
      {
        alert: "KvorumDataDamaged",
        labels: { job, pod: "db-2" },
        summary: `Member db-2 of ${job} has found damaged data.`,
      },
    ],
  },
  {
    name: "a member has no pod",
    series: { [podSeries("up", "db-2")]: undefined, [healthSeries("db-2")]: constant(0) },
    firing: [memberDown("db-2")],
  },
  {
    name: "both the scrape and the operator find a member down",
    series: { [podSeries("up", "db-2")]: constant(0), [healthSeries("db-2")]: constant(0) },
    firing: [memberDown("db-2")],
  },
  {
    name: "no member has a leader",
    series: eachPod((pod) => ({ [podSeries("etcd_server_has_leader", pod)]: constant(0) })),
    firing: [{ alert: "KvorumNoLeader", labels: { job }, summary: "No member of etcd/shop/db has a leader." }],
  },
  {
    name: "all pods are gone",
    series: {
      ...without(MEMBER_SERIES),
      [reasonSeries("QuorumHealthy", "QuorumLost")]: constant(1),
      [reasonSeries("Degraded", "QuorumLost")]: constant(1),
    },
    firing: [QUORUM_LOST],
  },
  {
    name: "the operator is cut off from the members",
    series: {
      ...eachPod((pod) => ({ [healthSeries(pod)]: undefined })),
      [reasonSeries("QuorumHealthy", "MembersUnreachable")]: constant(1),
      [reasonSeries("Degraded", "MembersUnreachable")]: constant(1),
    },
    firing: [{ alert: "KvorumMembersUnreachable", summary: "The operator cannot reach members of EtcdCluster db." }],
  },
  {
    name: "the leader changes every minute",
    series: { [podSeries("etcd_server_leader_changes_seen_total", "db-0")]: rising(1, 1) },
    firing: [
      {
        alert: "KvorumFrequentElections",
        labels: { job },
        summary: "The leader of etcd/shop/db changes often.",
        description: "The cluster had 15 leader changes in 15 minutes. Writes wait during each election.",
      },
    ],
  },
  {
    name: "one disk is slow",
    series: { [fsyncSeries("db-1", "0.008")]: constant(0) },
    firing: [
      {
        alert: "KvorumSlowSyncs",
        labels: { job, pod: "db-1" },
        summary: "The disk of member db-1 is slow.",
        description: "The 99th percentile of its WAL syncs is 507ms.",
      },
    ],
  },
  {
    name: "one database is near its quota",
    series: { [podSeries("etcd_mvcc_db_total_size_in_use_in_bytes", "db-1")]: constant(850) },
    firing: [
      {
        alert: "KvorumSpaceLow",
        labels: { job },
        summary: "The database of etcd/shop/db is near its quota.",
        description: "A member uses 85% of its quota. At 100%, the cluster rejects writes.",
      },
    ],
  },
  {
    name: "the quota is disabled",
    series: eachPod((pod) => ({ [podSeries("etcd_server_quota_backend_bytes", pod)]: constant(-1) })),
    firing: [],
  },
  {
    name: "one index is near its limit",
    series: { [podSeries("kvorum_index_memory_bytes", "db-2")]: constant(900) },
    firing: [
      {
        alert: "KvorumMemoryLow",
        labels: { job },
        summary: "The key index of etcd/shop/db is near its memory limit.",
        description: "A member's index uses 90% of its limit. At 100%, the cluster rejects writes.",
      },
    ],
  },
  {
    name: "one main thread is nearly full",
    series: { [podSeries("kvorum_thread_busy_seconds_total", "db-1", ',thread="main"')]: rising(0, 54) },
    firing: [
      {
        alert: "KvorumMainThreadBusy",
        labels: { job, pod: "db-1" },
        summary: "The main thread of db-1 is nearly full.",
        description: "It is busy 90% of the time. At 100%, requests queue up, however many cores the node has.",
      },
    ],
  },
  {
    name: "the NOSPACE alarm is raised",
    series: { [reasonSeries("Available", "NoSpace")]: constant(1) },
    firing: [{ alert: "KvorumNoSpace", summary: "EtcdCluster db rejects writes." }],
  },
  {
    name: "a restarted pod does not become healthy",
    series: {
      [reasonSeries("Progressing", "RolloutStalled")]: constant(1),
      [reasonSeries("Degraded", "RolloutStalled")]: constant(1),
    },
    firing: [{ alert: "KvorumRolloutStalled", summary: "The rollout of EtcdCluster db has stopped." }],
  },
  {
    name: "the cluster has a foreign member, which the operator does not manage",
    series: { [reasonSeries("Degraded", "ForeignMember")]: constant(1) },
    firing: [
      {
        alert: "KvorumClusterDegraded",
        labels: { reason: "ForeignMember" },
        summary: "EtcdCluster db needs attention.",
        description: "Its condition Degraded has the reason ForeignMember.",
      },
    ],
  },
  {
    name: "a backup keeps failing, for changing reasons",
    series: {
      [reasonSeries("BackupReady", "StoreUnreachable")]: "1+0x20 stale",
      [reasonSeries("BackupReady", "BackupFailed")]: "_x20 1+0x10",
    },
    firing: [{ alert: "KvorumBackupFailed", summary: "The last backup of EtcdCluster db failed." }],
  },
  {
    name: "an hourly backup is overdue",
    series: { ...OVERDUE, [clusterSeries("last_backup_timestamp_seconds")]: constant(-3 * HOUR) },
    firing: [backupTooOld("3h 30m 0s")],
  },
  { name: "the last backup of a weekly schedule is two days old", series: TWO_DAYS_OLD, firing: [] },
  {
    name: "the last backup of a weekly schedule is two days old, and the limit is a day",
    series: TWO_DAYS_OLD,
    values: "--set-json=prometheusRule.maxBackupAgeHours=26",
    firing: [backupTooOld("2d 0h 30m 0s")],
  },
  {
    name: "the members are ready, but Prometheus has no such targets",
    series: { ...without(MEMBER_SERIES), [clusterSeries("ready_members")]: constant(3) },
    firing: [
      { alert: "KvorumMembersNotScraped", summary: "Prometheus does not scrape the members of EtcdCluster db." },
    ],
  },
  { name: "the members are ready and scraped", series: { [clusterSeries("ready_members")]: constant(3) }, firing: [] },
  {
    name: "the last backup is two days old, but the limit is a week",
    series: { ...TWO_DAYS_OLD, ...OVERDUE },
    values: "--set-json=prometheusRule.maxBackupAgeHours=170",
    firing: [],
  },
  {
    name: "a schedule has never had a backup",
    series: { ...NO_BACKUP, ...OVERDUE },
    firing: [backupTooOld("100d 0h 30m 0s")],
  },
  {
    name: "a new schedule has had no backup yet",
    series: { ...NO_BACKUP, [clusterSeries("backup_schedule_created_timestamp_seconds")]: constant(-HOUR) },
    firing: [],
  },
  {
    name: "a cluster has neither a schedule nor a backup",
    series: {
      ...NO_BACKUP,
      [clusterSeries("backup_schedule_created_timestamp_seconds")]: undefined,
      [reasonSeries("BackupReady", "NoBackupYet")]: constant(1),
    },
    firing: [],
  },
  {
    name: "a certificate was not renewed",
    series: { [clusterSeries("certificate_expiry_timestamp_seconds")]: constant(27 * DAY) },
    firing: [
      { alert: "KvorumCertificateExpiresSoon", summary: "A certificate of EtcdCluster db expires within 28 days." },
    ],
  },
  {
    name: "the operator's reconciles have stopped",
    series: { [clusterSeries("last_look_timestamp_seconds")]: constant(0) },
    firing: [NOT_OBSERVED],
  },
  {
    name: "the operator and a member are down",
    series: { ...without(OPERATOR_SERIES), [podSeries("up", "db-0")]: constant(0) },
    firing: [NOT_OBSERVED, memberDown("db-0")],
  },
  {
    name: "the archive is more than five minutes behind",
    series: { [clusterSeries("archive_lag_seconds")]: constant(301) },
    firing: [{ alert: "KvorumArchiveLagging", summary: "The archive of EtcdCluster db is behind." }],
  },
  ...[0, -1].map((value) => ({
    name: `the condition StandbyInSync is ${String(value)}`,
    series: { [STANDBY_IN_SYNC]: constant(value) },
    firing: [{ alert: "KvorumStandbyLagging", summary: "EtcdCluster db and its partner are not in sync." }],
  })),
  {
    name: "both sites accept writes",
    series: { [reasonSeries("StandbyInSync", "TwoPrimaries")]: constant(1) },
    firing: [{ alert: "KvorumTwoPrimaries", summary: "EtcdCluster db and its partner both accept writes." }],
  },
  {
    name: "a failover would not work",
    series: { [clusterSeries("condition", ',type="FailoverPossible"')]: constant(0) },
    firing: [{ alert: "KvorumFailoverImpeded", summary: "EtcdCluster db and its partner could not fail over." }],
  },
  {
    name: "one site lacks an EtcdUser",
    series: { [clusterSeries("condition", ',type="UsersMissing"')]: constant(1) },
    firing: [{ alert: "KvorumUsersMissing", summary: "EtcdCluster db and its partner have different EtcdUsers." }],
  },
  {
    name: "a switchover would be refused",
    series: { [reasonSeries("SwitchoverPossible", "SwitchoverBlocked")]: constant(1) },
    firing: [{ alert: "KvorumSwitchoverBlocked", summary: "EtcdCluster db and its partner could not switch over." }],
  },
  {
    name: "a rolling update postpones a switchover",
    series: { [reasonSeries("SwitchoverPossible", "RolloutInProgress")]: constant(1) },
    firing: [],
  },
  {
    name: "a rehearsal (a test restore of a backup) has failed",
    series: { [clusterSeries("restorable")]: constant(0) },
    firing: [{ alert: "KvorumBackupNotRestorable", summary: "A backup of EtcdCluster db cannot be restored." }],
  },
  {
    name: "EtcdUsers have Secrets while authentication is off",
    series: { [clusterSeries("unenforced_users")]: constant(2) },
    firing: [
      { alert: "KvorumUsersNotEnforced", summary: "EtcdCluster db does not enforce the permissions of its EtcdUsers." },
    ],
  },
  {
    name: "a rehearsal has no result, and none has passed for a day",
    series: { [clusterSeries("restorable")]: constant(-1) },
    firing: [{ alert: "KvorumRehearsalOverdue", summary: "The backups of EtcdCluster db are not being rehearsed." }],
  },
  {
    name: "a tenant has used more than 80% of both of its quotas",
    series: eachPod((pod) => ({
      [tenantSeries("bytes", pod, "/a/")]: constant(900),
      [tenantSeries("keys", pod, "/a/")]: constant(90),
    })),
    firing: ["bytes", "keys"].map((limit) => ({
      alert: "KvorumTenantSpaceLow",
      labels: { job, prefix: "/a/", limit },
      summary: `The prefix "/a/" of ${job} is near its quota.`,
      description: `It uses 90% of its quota on ${limit}. At 100%, the tenant cannot create keys.`,
    })),
  },
  { name: "a changed policy arrives after two minutes", series: { [POLICY_APPLIED]: "1+0x28 0+0x1" }, firing: [] },
  {
    name: "a policy is not applied",
    series: { [POLICY_APPLIED]: constant(0) },
    firing: [
      {
        alert: "KvorumPolicyNotApplied",
        summary: "EtcdCluster db does not enforce its current limits and audit rules.",
      },
    ],
  },
  {
    name: "a member dropped audit lines five minutes ago",
    series: { [podSeries("kvorum_audit_dropped_lines_total", "db-1")]: "0+0x24 7+0x5" },
    firing: [
      {
        alert: "KvorumAuditLinesDropped",
        labels: { job, pod: "db-1" },
        summary: "The audit log of member db-1 is incomplete.",
      },
    ],
  },
];
