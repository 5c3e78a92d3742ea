/** One query of a panel. */
export interface Query {
  readonly expr: string;
  readonly legend: string;
}

interface PanelBase {
  readonly title: string;
  readonly description: string;
  /** One of Grafana's unit IDs. */
  readonly unit: string;
}

/** The current value of one query. */
export interface Stat extends PanelBase {
  readonly kind: "stat";
  readonly query: Query;
  /** Shows the series' legend instead of its value. */
  readonly showsLegend?: boolean;
  /** The base color, followed by thresholds. Each threshold's color applies from its value upward. */
  readonly colors: readonly [base: string, ...steps: (readonly [from: number, color: string])[]];
}

/** A graph of one or more queries over time. */
export interface Graph extends PanelBase {
  readonly kind: "graph";
  readonly queries: readonly Query[];
}

/** The panels under one heading. */
export interface Row {
  readonly title: string;
  readonly panels: readonly (Stat | Graph)[];
}

const MEMBER_MATCHERS = 'job="etcd/$namespace/$cluster"';
const CLUSTER_MATCHERS = 'namespace="$namespace", cluster="$cluster"';
const DAY_SECONDS = 86_400;

const memberMetric = (metric: string): string => `${metric}{${MEMBER_MATCHERS}}`;
const operatorMetric = (metric: string): string => `${metric}{${CLUSTER_MATCHERS}}`;
const rate = (metric: string): string => `rate(${memberMetric(metric)}[$__rate_interval])`;
const perPod = (expr: string, legendSuffix = ""): Query => ({
  expr: `sum by (pod) (${expr})`,
  legend: `{{pod}} ${legendSuffix}`.trim(),
});
const total = (expr: string, legend: string): Query => ({ expr: `sum(${expr})`, legend });
const highest = (expr: string, legend: string): Query => ({ expr: `max(${expr})`, legend });

function p99(histogram: string, label = "pod"): Query {
  const expr = `histogram_quantile(0.99, sum by (${label}, le) (${rate(`${histogram}_bucket`)}))`;
  return { expr, legend: `{{${label}}}` };
}

function graph(title: string, unit: string, description: string, ...queries: readonly Query[]): Graph {
  return { kind: "graph", title, unit, description, queries };
}

function stat(title: string, unit: string, description: string, expr: string, colors: Stat["colors"]): Stat {
  return { kind: "stat", title, unit, description, query: { expr, legend: title }, colors };
}

/** Returns a stat panel that shows one label of its series. */
function labelStat(title: string, description: string, query: Query, colors: Stat["colors"]): Stat {
  return { kind: "stat", title, unit: "none", description, query, colors, showsLegend: true };
}

const USAGE_COLORS: Stat["colors"] = ["green", [0.8, "orange"], [0.95, "red"]];
const READY_MATCHERS = `${CLUSTER_MATCHERS}, type="Ready"`;

const OVERVIEW: readonly Stat[] = [
  labelStat(
    "State",
    "The reason of the condition Ready. Green means that the condition is True.",
    {
      expr: `max by (reason) (kvorum_cluster_condition_reason{${READY_MATCHERS}}) * scalar(max(kvorum_cluster_condition{${READY_MATCHERS}}))`,
      legend: "{{reason}}",
    },
    ["orange", [1, "green"]],
  ),
  labelStat(
    "Leader",
    "The member that is the leader.",
    { expr: `max by (pod) (${memberMetric("etcd_server_is_leader")}) == 1`, legend: "{{pod}}" },
    ["red", [1, "green"]],
  ),
  stat(
    "Ready members",
    "none",
    "Members whose pod is ready.",
    `max(${operatorMetric("kvorum_cluster_ready_members")})`,
    ["text"],
  ),
  stat("Keys", "short", "Keys in the index.", `max(${memberMetric("etcd_debugging_mvcc_keys_total")})`, ["text"]),
  stat(
    "Quota used",
    "percentunit",
    "The fullest member's database, as a share of its quota. At 100%, the cluster rejects writes.",
    `max(${memberMetric("etcd_mvcc_db_total_size_in_bytes")} / (${memberMetric("etcd_server_quota_backend_bytes")} > 0))`,
    USAGE_COLORS,
  ),
  stat(
    "Index memory used",
    "percentunit",
    "The fullest member's key index, as a share of its memory limit. At 100%, the cluster rejects writes.",
    `max(${memberMetric("kvorum_index_memory_bytes")} / ${memberMetric("kvorum_index_memory_limit_bytes")})`,
    USAGE_COLORS,
  ),
  stat(
    "Last backup",
    "s",
    "The age of the newest verified backup.",
    `time() - max(${operatorMetric("kvorum_cluster_last_backup_timestamp_seconds")})`,
    ["text"],
  ),
  stat(
    "Certificates expire in",
    "s",
    "The time until the first certificate expires, unless it is renewed.",
    `min(${operatorMetric("kvorum_cluster_certificate_expiry_timestamp_seconds")}) - time()`,
    ["red", [28 * DAY_SECONDS, "green"]],
  ),
];

const SERVER_ERROR_MATCHER = 'grpc_code=~"Unknown|DeadlineExceeded|ResourceExhausted|Internal|Unavailable|DataLoss"';

const REQUESTS: readonly Graph[] = [
  graph("Calls", "reqps", "Unary gRPC calls, by method.", {
    expr: `sum by (grpc_method) (rate(grpc_server_started_total{${MEMBER_MATCHERS}, grpc_type="unary"}[$__rate_interval])) > 0`,
    legend: "{{grpc_method}}",
  }),
  graph("Failed calls", "reqps", "Unary calls that failed for a reason other than an invalid or canceled request.", {
    expr: `sum by (grpc_code) (rate(grpc_server_handled_total{${MEMBER_MATCHERS}, grpc_type="unary", ${SERVER_ERROR_MATCHER}}[$__rate_interval]))`,
    legend: "{{grpc_code}}",
  }),
  graph(
    "Request time, p99",
    "s",
    "By type of request. Members in the etcd 3.6 mode do not report it.",
    p99("etcd_server_request_duration_seconds", "type"),
  ),
  graph(
    "Client traffic",
    "Bps",
    "gRPC messages of all members.",
    total(rate("etcd_network_client_grpc_received_bytes_total"), "received"),
    total(rate("etcd_network_client_grpc_sent_bytes_total"), "sent"),
  ),
  graph(
    "Watchers",
    "short",
    "A slow watcher reads the history, because it started in the past or its client reads slowly.",
    total(memberMetric("etcd_debugging_mvcc_watcher_total"), "all"),
    total(memberMetric("etcd_debugging_mvcc_slow_watcher_total"), "slow"),
  ),
  graph(
    "Value cache",
    "ops",
    "Values that reads found in memory, and values that they fetched from the store.",
    total(rate("kvorum_value_cache_hits_total"), "hits"),
    total(rate("kvorum_value_cache_misses_total"), "misses"),
  ),
];

const RAFT: readonly Graph[] = [
  graph(
    "Leader changes",
    "short",
    "In the last 15 minutes. Frequent changes point to a slow disk, network or CPU.",
    highest(`increase(${memberMetric("etcd_server_leader_changes_seen_total")}[15m])`, "changes"),
  ),
  graph("Lag", "short", "Entries that a member has not applied, of those that the cluster has committed.", {
    expr: `clamp_min(scalar(max(${memberMetric("etcd_server_proposals_committed_total")})) - max by (pod) (${memberMetric("etcd_server_proposals_applied_total")}), 0)`,
    legend: "{{pod}}",
  }),
  graph(
    "Peer round trip, p99",
    "s",
    "From each member to its peers.",
    p99("etcd_network_peer_round_trip_time_seconds"),
  ),
];

const STORAGE: readonly Graph[] = [
  graph("WAL sync, p99", "s", "Every write waits for this sync.", p99("etcd_disk_wal_fsync_duration_seconds")),
  graph(
    "Store flush, p99",
    "s",
    "Flushes run in the background. Writes wait only if the flushes fall behind.",
    p99("etcd_disk_backend_commit_duration_seconds"),
  ),
  graph(
    "Database",
    "bytes",
    "Of the largest member. Compaction lowers the size in use, and defragmentation lowers the size to match it.",
    highest(memberMetric("etcd_mvcc_db_total_size_in_bytes"), "size"),
    highest(memberMetric("etcd_mvcc_db_total_size_in_use_in_bytes"), "in use"),
    { expr: `min(${memberMetric("etcd_server_quota_backend_bytes")} > 0)`, legend: "quota" },
  ),
];

/** A graph shows only this many tenants, because a cluster may have thousands. */
const MAX_TENANTS = 10;

/** Returns the highest values of a query, with one series for each prefix or user. */
function topTenants(aggregation: "max" | "sum", expr: string, label?: string): Query {
  const labels = ["prefix", "user", ...(label === undefined ? [] : [label])].join(", ");
  return {
    expr: `topk(${String(MAX_TENANTS)}, ${aggregation} by (${labels}) (${expr}))`,
    legend: `{{prefix}}{{user}}${label === undefined ? "" : ` {{${label}}}`}`,
  };
}

const quotaShare = (quota: "bytes" | "keys"): string =>
  `${memberMetric(`kvorum_tenant_${quota}`)} / ignoring (limit) group_right () (kvorum_tenant_limit{${MEMBER_MATCHERS}, limit="${quota}"} > 0)`;

const TENANTS: readonly Graph[] = [
  graph(
    "Tenant size",
    "bytes",
    "The current keys and values of the ten largest prefixes in spec.limits.",
    topTenants("max", memberMetric("kvorum_tenant_bytes")),
  ),
  graph(
    "Tenant quota used",
    "percentunit",
    "The ten fullest quotas on bytes or keys. At 100%, the tenant cannot create keys.",
    topTenants("max", `${quotaShare("bytes")} or ${quotaShare("keys")}`, "limit"),
  ),
  graph(
    "Tenant writes",
    "Bps",
    "The ten prefixes or users that write the most, through all members.",
    topTenants("sum", rate("kvorum_tenant_written_bytes_total")),
  ),
  graph(
    "Delayed requests",
    "reqps",
    "Requests that waited because of a rate limit.",
    topTenants("sum", rate("kvorum_tenant_delayed_requests_total")),
  ),
  graph(
    "Refused requests",
    "reqps",
    "By the limit that they exceeded.",
    topTenants("sum", rate("kvorum_tenant_refused_requests_total"), "limit"),
  ),
  graph(
    "Audit lines",
    "ops",
    "A member drops lines if its output is read too slowly.",
    total(rate("kvorum_audit_lines_total"), "all"),
    total(rate("kvorum_audit_dropped_lines_total"), "dropped"),
  ),
];

const RESOURCES: readonly Graph[] = [
  graph(
    "Memory",
    "bytes",
    "Resident memory includes the store's files that are mapped into memory, which the kernel can reclaim.",
    perPod(memberMetric("process_resident_memory_bytes"), "resident"),
    highest(memberMetric("kvorum_index_memory_bytes"), "key index"),
    highest(memberMetric("kvorum_value_cache_bytes"), "value cache"),
  ),
  graph("CPU", "none", "In cores.", perPod(rate("process_cpu_seconds_total"))),
  graph("Thread utilization", "percentunit", "A full main thread limits the member, however many cores are free.", {
    expr: `max by (pod, thread) (${rate("kvorum_thread_busy_seconds_total")})`,
    legend: "{{pod}} {{thread}}",
  }),
  graph("Longest event-loop delay", "s", "A delay near the election timeout causes elections.", {
    expr: `max by (pod) (kvorum_event_loop_delay_seconds{${MEMBER_MATCHERS}, quantile="1"})`,
    legend: "{{pod}}",
  }),
];

const OPERATOR: readonly Graph[] = [
  graph(
    "Members",
    "none",
    "As the operator last observed them.",
    highest(operatorMetric("kvorum_cluster_wanted_members"), "desired"),
    highest(operatorMetric("kvorum_cluster_ready_members"), "ready"),
    highest(operatorMetric("kvorum_cluster_learners"), "learners"),
  ),
  graph(
    "Standby lag",
    "none",
    "In revisions. A gap means that the operator cannot reach both sites.",
    highest(operatorMetric("kvorum_cluster_standby_lag_revisions"), "revisions"),
  ),
  graph("Standby's age", "s", "The time since the standby was last seen level with the primary.", {
    expr: `time() - max(${operatorMetric("kvorum_cluster_standby_last_sync_timestamp_seconds")})`,
    legend: "age",
  }),
  graph("Reconciles", "ops", "Of all clusters, by result.", {
    expr: "sum by (result) (rate(kvorum_operator_reconcile_total{}[$__rate_interval]))",
    legend: "{{result}}",
  }),
  graph("API server requests", "reqps", "Of all clusters, by status code.", {
    expr: "sum by (code) (rate(kvorum_operator_api_calls_total{}[$__rate_interval]))",
    legend: "{{code}}",
  }),
];

/** The dashboard's rows, from top to bottom. */
export const ROWS: readonly Row[] = [
  { title: "Overview", panels: OVERVIEW },
  { title: "Requests", panels: REQUESTS },
  { title: "Raft", panels: RAFT },
  { title: "Storage", panels: STORAGE },
  { title: "Tenants", panels: TENANTS },
  { title: "Resources", panels: RESOURCES },
  { title: "Operator", panels: OPERATOR },
];
