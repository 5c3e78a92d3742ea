import { backup, cluster, restore, schedule, user, type Manifest } from "./manifests.ts";

/** A manifest that the API server must reject, with part of the expected error message. */
export interface InvalidRow {
  readonly title: string;
  readonly manifest: Manifest;
  readonly expectedMessage: string;
}

export const row = (title: string, manifest: Manifest, expectedMessage: string): InvalidRow => ({
  title,
  manifest,
  expectedMessage,
});
const flag = (name: string, value = "1"): Manifest => cluster({ server: { extraArgs: [{ name, value }] } });

const CLUSTER_NAME_ERROR =
  "the name of an EtcdCluster must have at most 52 characters (lower-case letters, digits and '-') and start with a letter";
const REPLICAS_ERROR = "replicas must be 0 to 7: use 1, 3 or 5, or 0 to hibernate";
const SIZE_ERROR = "storage.size must be a quantity of at least 256Mi, such as 10Gi";
const QUOTA_ERROR = "server.quotaBackendBytes must be greater than 0 and at most half of storage.size";
const ELECTION_ERROR = "electionTimeout must be at least 5 times heartbeatInterval and at most 50s";
const DURATION_ERROR = "must be a duration such as 100ms, 30s, 5m or 720h";
const CRON_ERROR =
  "schedule must be five cron fields (minute hour day-of-month month day-of-week) such as '0 */6 * * *'";
const RESTORE_NAME_ERROR = "clusterName must be a valid EtcdCluster name: at most 52";

const CLUSTERS: readonly InvalidRow[] = [
  row(
    "autoGrow with a fixed quota",
    cluster({ storage: { autoGrow: { limit: "50Gi" } }, server: { quotaBackendBytes: "1Gi" } }),
    "remove server.quotaBackendBytes",
  ),
  row("a cluster whose name is too long for its pods' labels", cluster({}, "x".repeat(53)), CLUSTER_NAME_ERROR),
  row("a cluster whose name has a dot", cluster({}, "x.y"), CLUSTER_NAME_ERROR),
  row("a cluster whose name begins with a digit", cluster({}, "3x"), CLUSTER_NAME_ERROR),
  ...["default", "kubernetes"].map((name) =>
    row(`a new cluster named ${name}`, cluster({}, name), "a new EtcdCluster cannot be named default or kubernetes"),
  ),
  row("a cluster without a spec", { ...cluster({}), spec: undefined }, "spec: Required value"),
  row("-1 replicas", cluster({ replicas: -1 }), REPLICAS_ERROR),
  row("8 replicas", cluster({ replicas: 8 }), REPLICAS_ERROR),
  row("replicas as text", cluster({ replicas: "3" }), 'must be of type integer: "string"'),
  row("an unknown field", cluster({ replica: 3 }), 'unknown field "spec.replica"'),
  row("an unknown nested field", cluster({ storage: { sizeGi: 3 } }), 'unknown field "spec.storage.sizeGi"'),
  row("an invalid version", cluster({ version: "latest" }), "must be a Kvorum version such as 0.2.0"),
  row("etcd's spelling of a version", cluster({ version: "v3.6.1" }), "must be a Kvorum version such as 0.2.0"),
  row(
    "a repository with a tag",
    cluster({ image: { repository: "host/kvorum:1" } }),
    "must be a repository without a tag or digest",
  ),
  row(
    "a repository with a digest",
    cluster({ image: { repository: `kvorum@sha256:${"0".repeat(64)}` } }),
    "must be a repository without a tag or digest",
  ),
  row(
    "a digest without its algorithm",
    cluster({ image: { digest: "0".repeat(64) } }),
    "must be sha256: followed by 64 lower-case hex digits",
  ),
  row(
    "a digest that is too short",
    cluster({ image: { digest: "sha256:abc" } }),
    "must be sha256: followed by 64 lower-case hex digits",
  ),
  row(
    "an unknown pull policy",
    cluster({ image: { pullPolicy: "Sometimes" } }),
    'supported values: "IfNotPresent", "Always", "Never"',
  ),
  row("a storage size of 0", cluster({ storage: { size: "0" } }), SIZE_ERROR),
  row("storage of a negative size", cluster({ storage: { size: "-10Gi" } }), SIZE_ERROR),
  row("a storage size that is not a quantity", cluster({ storage: { size: "10 GB" } }), SIZE_ERROR),
  row("storage of a size in bytes that is too small", cluster({ storage: { size: 1000 } }), SIZE_ERROR),
  row("a quota larger than half of the storage", cluster({ server: { quotaBackendBytes: "6Gi" } }), QUOTA_ERROR),
  row("a quota of 0", cluster({ server: { quotaBackendBytes: 0 } }), QUOTA_ERROR),
  row(
    "a quota that is not a quantity",
    cluster({ server: { quotaBackendBytes: "auto" } }),
    "must be a quantity such as",
  ),
  row(
    "an empty client entry",
    cluster({ access: { clients: [{}] } }),
    "set either ipBlock alone, or one or both of podSelector and namespaceSelector",
  ),
  row(
    "a client with both podSelector and ipBlock",
    cluster({ access: { clients: [{ podSelector: {}, ipBlock: { cidr: "192.0.2.0/24" } }] } }),
    "set either ipBlock alone, or one or both of podSelector and namespaceSelector",
  ),
  row(
    "source ranges without a load balancer",
    cluster({ tls: { mode: "Required" }, service: { type: "NodePort", loadBalancerSourceRanges: ["192.0.2.0/24"] } }),
    "loadBalancerClass and loadBalancerSourceRanges require type LoadBalancer",
  ),
  row(
    "a node port on a ClusterIP Service",
    cluster({ service: { nodePort: 32_379 } }),
    "nodePort and externalTrafficPolicy require type NodePort or LoadBalancer",
  ),
  row(
    "an external Service without tls.mode",
    cluster({ service: { type: "LoadBalancer" } }),
    "a Service of type NodePort or LoadBalancer requires an explicit tls.mode",
  ),
  row(
    "a certificate for a host with a port",
    cluster({ tls: { mode: "Required", names: ["db:2379"] } }),
    "without a scheme or port",
  ),
  row(
    "both an issuer and a CA Secret",
    cluster({ tls: { issuerRef: { name: "a" }, authoritySecretRef: { name: "b" } } }),
    "mutually exclusive",
  ),
  row(
    "provided certificates with an issuer",
    cluster({ tls: { issuerRef: { name: "a" }, secrets: { members: { name: "m" }, operator: { name: "o" } } } }),
    "secrets cannot be combined with issuerRef or authoritySecretRef",
  ),
  row("an election timeout of 4 heartbeats", cluster({ server: { heartbeatInterval: "250ms" } }), ELECTION_ERROR),
  row("an election timeout above 50 s", cluster({ server: { electionTimeout: "51s" } }), ELECTION_ERROR),
  row("a heartbeat of 1 ms", cluster({ server: { heartbeatInterval: "1ms" } }), "heartbeatInterval must be 10ms to 5s"),
  row("a heartbeat without a unit", cluster({ server: { heartbeatInterval: "100" } }), DURATION_ERROR),
  row("an election timeout written in words", cluster({ server: { electionTimeout: "1 minute" } }), DURATION_ERROR),
  row(
    "two I/O threads in 99Mi",
    cluster({ server: { ioThreads: 2 }, resources: { limits: { memory: "99Mi" } } }),
    "each I/O thread needs 50Mi",
  ),
  row("33 I/O threads", cluster({ server: { ioThreads: 33 } }), "ioThreads must be 0 to 32"),
  row("a snapshot count of 0", cluster({ server: { snapshotCount: 0 } }), "snapshotCount must be 100 to 10000000"),
  row(
    "revisions to keep with mode Periodic",
    cluster({ server: { autoCompaction: { retention: "1000" } } }),
    "must be a duration such as 30m or 1h with mode Periodic",
  ),
  row(
    "a time to keep with mode Revision",
    cluster({ server: { autoCompaction: { mode: "Revision", retention: "1h" } } }),
    "must be a number of revisions such as 10000 with mode Revision",
  ),
  row(
    "a flag that the operator sets",
    flag("initial-cluster"),
    "--initial-cluster is managed by the operator: remove it",
  ),
  row("a TLS flag", flag("peer-cert-file"), "--peer-cert-file is managed by the operator: remove it"),
  row("a discovery flag", flag("discovery-token"), "--discovery-token is managed by the operator: remove it"),
  row(
    "a flag that makes writes unsafe",
    flag("unsafe-no-fsync"),
    "--unsafe-no-fsync is managed by the operator: remove it",
  ),
  row(
    "a flag that has a field",
    flag("election-timeout"),
    "--election-timeout has its own field: set spec.server.electionTimeout instead",
  ),
  row("a flag with its dashes", flag("--max-txn-ops"), "must be a flag name without leading dashes"),
  row("a flag with its value", flag("max-txn-ops=256"), "must be a flag name without leading dashes"),
  row(
    "a flag that is given twice",
    cluster({
      server: {
        extraArgs: [
          { name: "max-txn-ops", value: "1" },
          { name: "max-txn-ops", value: "2" },
        ],
      },
    }),
    "spec.server.extraArgs[1]: Duplicate value",
  ),
  row(
    "an ephemeral-storage limit that is not a quantity",
    cluster({ resources: { limits: { "ephemeral-storage": "1GB" } } }),
    "spec.resources.limits.ephemeral-storage in body should match",
  ),
  row(
    "a node affinity whose operator lacks its values",
    cluster({
      scheduling: {
        nodeAffinity: {
          preferredDuringSchedulingIgnoredDuringExecution: [
            { weight: 1, preference: { matchExpressions: [{ key: "pool", operator: "In" }] } },
          ],
        },
      },
    }),
    "set one or more values for In and NotIn",
  ),
  row(
    "a request that is not a quantity",
    cluster({ resources: { requests: { memory: "lots" } } }),
    "must be a quantity such as 500m, 2, 512Mi or 10Gi",
  ),
  row(
    "an unknown anti-affinity",
    cluster({ scheduling: { podAntiAffinity: "required" } }),
    'supported values: "Preferred", "Required", "None"',
  ),
  row(
    "minDomains in a topology spread that is only a preference",
    cluster({ scheduling: { topologySpread: [{ topologyKey: "rack", minDomains: 3 }] } }),
    "minDomains requires whenUnsatisfiable: DoNotSchedule",
  ),
  row(
    "a topology spread without a key",
    cluster({ scheduling: { topologySpread: [{ maxSkew: 1 }] } }),
    "topologyKey: Required value",
  ),
  row(
    "an unknown deletion policy",
    cluster({ deletionPolicy: "Keep" }),
    'supported values: "Retain", "Delete", "SnapshotThenDelete"',
  ),
  row(
    "a final backup without a store",
    cluster({ deletionPolicy: "SnapshotThenDelete" }),
    "deletionPolicy SnapshotThenDelete requires a backup store: set spec.finalBackup.storeRef.name",
  ),
  row(
    "a snapshot with a bad checksum",
    cluster({ bootstrap: { restore: { storeRef: { name: "s" }, key: "k", sha256: "abc" } } }),
    "must be 64 lower-case hex digits, as printed by sha256sum",
  ),
  row("an empty bootstrap", cluster({ bootstrap: {} }), "set restore to start from a snapshot, or adopt"),
];

const BACKUPS: readonly InvalidRow[] = [
  row("a backup without a cluster", backup({ clusterRef: undefined }), "spec.clusterRef: Required value"),
  row(
    "a backup to a store with an invalid name",
    backup({ storeRef: { name: "My_Store" } }),
    "must be the name of an object: lower-case letters",
  ),
  row(
    "a backup whose name is too long for its Jobs",
    backup({}, "b".repeat(57)),
    "the name of an EtcdBackup must have at most 56 characters",
  ),
  row("a volume backup without a member", backup({ fromVolume: true }), "fromVolume requires member"),
  row("a backup with both fromArchive and member", backup({ fromArchive: {}, member: "x-1" }), "remove member"),
  row(
    "a member of an external etcd",
    backup({ external: { endpoints: ["http://a:1"] }, member: "x-1" }),
    "remove member and fromArchive",
  ),
  row(
    "a certificate for an etcd without TLS",
    backup({ external: { endpoints: ["http://a:1"], tlsSecretRef: { name: "t" } } }),
    "must all begin with https://",
  ),
  row(
    "a server name for an etcd without TLS",
    backup({ external: { endpoints: ["http://a:1"], tlsServerName: "b" } }),
    "apply only to TLS",
  ),
  row(
    "a server name that would not be verified",
    backup({ external: { endpoints: ["https://a:1"], tlsServerName: "b", insecureSkipTLSVerify: true } }),
    "set only one of them",
  ),
  row("a delta backup", backup({ type: "Delta" }), 'unknown field "spec.type"'),
];

const SCHEDULES: readonly InvalidRow[] = [
  row("a schedule of four fields", schedule({ schedule: "0 * * *" }), CRON_ERROR),
  row(
    "an archive of an external etcd",
    schedule({ external: { endpoints: ["http://a:1"] }, archive: {} }),
    "an archive needs an EtcdCluster",
  ),
  row(
    "a rehearsal (test restore) schedule of four fields",
    schedule({ rehearsal: { schedule: "0 * * *" } }),
    CRON_ERROR,
  ),
  row("a schedule with seconds", schedule({ schedule: "0 0 * * * *" }), CRON_ERROR),
  row("minute 60", schedule({ schedule: "60 * * * *" }), CRON_ERROR),
  row("hour 24", schedule({ schedule: "0 24 * * *" }), CRON_ERROR),
  row("day of month 0", schedule({ schedule: "0 0 0 * *" }), CRON_ERROR),
  row("month 13", schedule({ schedule: "0 0 1 13 *" }), CRON_ERROR),
  row("a step of 0", schedule({ schedule: "*/0 * * * *" }), CRON_ERROR),
  row("@reboot", schedule({ schedule: "@reboot" }), CRON_ERROR),
  row("@every 5m", schedule({ schedule: "@every 5m" }), CRON_ERROR),
  row("a time zone within the schedule", schedule({ schedule: "CRON_TZ=UTC 0 * * * *" }), CRON_ERROR),
  row("no schedule", schedule({ schedule: "" }), CRON_ERROR),
  row(
    "an invalid time zone",
    schedule({ timeZone: "Berlin time" }),
    "timeZone must be an IANA name such as UTC or Europe/Berlin",
  ),
  row(
    "the time zone Local",
    schedule({ timeZone: "Local" }),
    "timeZone must be an IANA name such as UTC or Europe/Berlin",
  ),
  row("concurrent backups", schedule({ concurrencyPolicy: "Allow" }), 'supported values: "Forbid"'),
  row("a deadline of 0 s", schedule({ startingDeadlineSeconds: 0 }), "startingDeadlineSeconds must be 10 to 604800"),
  row("a retention of 0 backups", schedule({ retention: { keepLast: 0 } }), "retention.keepLast must be 1 to 1000"),
  row(
    "a retention in days",
    schedule({ retention: { maxAge: "30d" } }),
    "retention.maxAge must be a duration of at least 1m, such as 720h for 30 days",
  ),
  row(
    "a retention without a bound",
    schedule({ retention: {} }),
    "retention requires a limit: set keepLast, maxAge or both",
  ),
  row(
    "a schedule whose name is too long for its backups",
    schedule({}, "h".repeat(42)),
    "the name of an EtcdBackupSchedule must have at most 41 characters",
  ),
];

const RESTORES: readonly InvalidRow[] = [
  row(
    "a restore without a source",
    restore({ source: {} }),
    "set exactly one of source.backupRef, source.snapshot and source.latest",
  ),
  row(
    "a restore with two sources",
    restore({ source: { backupRef: { name: "b" }, snapshot: { storeRef: { name: "s" }, key: "k" } } }),
    "set exactly one of source.backupRef, source.snapshot and source.latest",
  ),
  row("a restore into an invalid cluster name", restore({ clusterName: "X" }), RESTORE_NAME_ERROR),
  row("a restore into a name that is too long", restore({ clusterName: "y".repeat(53) }), RESTORE_NAME_ERROR),
  row("a restore into a cluster of 9", restore({ template: { replicas: 9 } }), REPLICAS_ERROR),
  row(
    "a restore into a cluster with a bootstrap of its own",
    restore({ template: { bootstrap: {} } }),
    'unknown field "spec.template.bootstrap"',
  ),
  row(
    "a restore without the name of the new cluster",
    restore({ clusterName: undefined }),
    "spec.clusterName: Required value",
  ),
];

const permission = (fields: object): Manifest => user({ permissions: [{ access: "Read", ...fields }] });
const KEY_SELECTOR_ERROR = "a permission must set exactly one of key, prefix, range and everything";
const AUTH_ERROR = "auth.enabled requires tls.mode Required, because the operator authenticates with a certificate";
const ROOT_ERROR = "the user root is reserved for the operator: choose another spec.name";

const USERS: readonly InvalidRow[] = [
  row("authentication without TLS", cluster({ auth: { enabled: true }, tls: { mode: "Disabled" } }), AUTH_ERROR),
  row("authentication with optional TLS", cluster({ auth: { enabled: true }, tls: { mode: "Optional" } }), AUTH_ERROR),
  row("an EtcdUser named root", user({}, "root"), ROOT_ERROR),
  row(
    "a user named like a member's Secret",
    user({}, "db-kvorum-member-3"),
    "the user's Secret would have a name that is reserved",
  ),
  row("the user root", user({ name: "root" }), ROOT_ERROR),
  row(
    "a user name that is reserved for members",
    user({ name: "member of x" }),
    "this name is reserved for the members' certificates",
  ),
  row("a user with a comma in its name", user({ name: "a,b" }), "name must consist of letters, digits, spaces and"),
  row("a permission for no keys", permission({}), KEY_SELECTOR_ERROR),
  row("a permission for two sets of keys", permission({ key: "a", prefix: "a" }), KEY_SELECTOR_ERROR),
  row(
    "a permission with everything set to false",
    permission({ everything: false }),
    "everything must be true or omitted",
  ),
  row("a range that ends before it begins", permission({ range: { from: "b", to: "a" } }), "from must sort before to"),
  row("an unknown access level", permission({ access: "Admin", key: "a" }), 'Unsupported value: "Admin"'),
  row("the role of another user", user({ roles: ["kvorum.io/etcduser/a"] }), "this role belongs to an EtcdUser"),
];

/** Manifests that the API server must reject on creation. */
export const INVALID: readonly InvalidRow[] = [...CLUSTERS, ...BACKUPS, ...SCHEDULES, ...RESTORES, ...USERS];
