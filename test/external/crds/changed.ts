import { backup, bucket, cluster, container, restore, user, volume, type Manifest } from "./manifests.ts";

/** An update that the API server must reject, with part of the expected error message. */
export interface InvalidUpdateRow {
  readonly title: string;
  readonly before: Manifest;
  /** The status that the operator has written before the update. */
  readonly status?: unknown;
  /** A JSON merge patch, in which null removes a field. */
  readonly change: unknown;
  readonly expectedMessage: string;
}

const row = (
  title: string,
  before: Manifest,
  change: unknown,
  expectedMessage: string,
  status?: unknown,
): InvalidUpdateRow => ({
  title,
  before,
  change,
  expectedMessage,
  status,
});

const RESTORE_BOOTSTRAP = { bootstrap: { restore: { storeRef: { name: "s" }, key: "k" } } };
const STORAGE_CLASS_ERROR = "storage.storageClassName is immutable: revert the change";
const SHRINK_ERROR = "storage.size must not be less than the current volume size, because volumes cannot shrink";
const BOOTSTRAP_ERROR = "bootstrap.restore is immutable after the cluster is created";
const RESTORE_ERROR = "an EtcdRestore is immutable: create another one, or edit the EtcdCluster that it created";
const BACKUP_ERROR = "clusterRef, storeRef and member are immutable";
const USER_ERROR = "clusterRef and name are immutable";
const STORE_TYPE_ERROR = "a store cannot switch between s3, azure and persistentVolumeClaim";

/** All updates that the API server must reject. */
export const INVALID_UPDATES: readonly InvalidUpdateRow[] = [
  row(
    "storage that shrinks",
    cluster({ storage: { size: "20Gi" } }, "c1"),
    { spec: { storage: { size: "10Gi" } } },
    SHRINK_ERROR,
    { volumeSize: "20Gi" },
  ),
  row(
    "storage that shrinks, with volumes above the limit of autoGrow",
    cluster({ storage: { size: "20Gi" } }, "c1g"),
    { spec: { storage: { size: "10Gi", autoGrow: { limit: "15Gi" } } } },
    SHRINK_ERROR,
    { volumeSize: "20Gi" },
  ),
  row(
    "storage that shrinks in another unit",
    cluster({ storage: { size: "20G" } }, "c2"),
    { spec: { storage: { size: 19_999_999_999 } } },
    SHRINK_ERROR,
    { volumeSize: "20G" },
  ),
  row(
    "storage that falls back to the default",
    cluster({ storage: { size: "20Gi" } }, "c3"),
    { spec: { storage: { size: null } } },
    SHRINK_ERROR,
    { volumeSize: "20Gi" },
  ),
  row(
    "smaller volumes that the data does not fit into",
    cluster({ storage: { size: "20Gi" } }, "c3r"),
    { spec: { storage: { size: "1Gi", renewal: "Automatic" } } },
    "the data does not fit into storage.size",
    {
      volumeSize: "20Gi",
      members: [{ name: "c3r-0", phase: "Running", healthy: true, dbSizeInUseBytes: 430_000_000 }],
    },
  ),
  row(
    "a higher storage generation without storage.renewal",
    cluster({}, "c3g"),
    { spec: { storage: { generation: 1 } } },
    "set storage.renewal to Automatic",
  ),
  row(
    "etcd 3.6 on data of 3.7",
    cluster({}, "raised"),
    { spec: { server: { compatibility: "v3.6" } } },
    "etcdctl downgrade enable 3.6",
    { storageVersion: "3.7.0" },
  ),
  row(
    "another StorageClass",
    cluster({ storage: { storageClassName: "fast" } }, "c4"),
    { spec: { storage: { storageClassName: "slow" } } },
    STORAGE_CLASS_ERROR,
  ),
  row(
    "another load balancer class",
    cluster({ tls: { mode: "Required" }, service: { type: "LoadBalancer" } }, "c-lb"),
    { spec: { service: { loadBalancerClass: "example.com/inner" } } },
    "loadBalancerClass is immutable while type is LoadBalancer: set type to ClusterIP first",
  ),
  row(
    "adding a StorageClass",
    cluster({}, "c5"),
    { spec: { storage: { storageClassName: "fast" } } },
    STORAGE_CLASS_ERROR,
  ),
  row(
    "removing the StorageClass",
    cluster({ storage: { storageClassName: "fast" } }, "c6"),
    { spec: { storage: { storageClassName: null } } },
    STORAGE_CLASS_ERROR,
  ),
  row("adding a bootstrap", cluster({}, "c7"), { spec: RESTORE_BOOTSTRAP }, BOOTSTRAP_ERROR),
  row("removing the bootstrap", cluster(RESTORE_BOOTSTRAP, "c8"), { spec: { bootstrap: null } }, BOOTSTRAP_ERROR),
  row(
    "another bootstrap",
    cluster(RESTORE_BOOTSTRAP, "c9"),
    { spec: { bootstrap: { restore: { key: "other" } } } },
    BOOTSTRAP_ERROR,
  ),
  row("scaling to too many replicas", cluster({}, "c10"), { spec: { replicas: 8 } }, "replicas must be 0 to 7"),
  row(
    "a quota that grows beyond half of the storage",
    cluster({ server: { quotaBackendBytes: "5Gi" } }, "c11"),
    { spec: { server: { quotaBackendBytes: "7Gi" } } },
    "server.quotaBackendBytes must be greater than 0 and at most half of storage.size",
  ),
  row("a backup of another cluster", backup({}, "b1"), { spec: { clusterRef: { name: "y" } } }, BACKUP_ERROR),
  row(
    "switching a backup to fromVolume",
    backup({ member: "x-1" }, "b3"),
    { spec: { fromVolume: true } },
    "fromVolume is immutable",
  ),
  row(
    "switching a backup to an external etcd",
    backup({}, "b4"),
    { spec: { external: { endpoints: ["http://a:1"] } } },
    "external is immutable",
  ),
  row(
    "a takeover that is withdrawn halfway",
    cluster({ tls: { mode: "Optional" }, bootstrap: { takeOver: { endpoints: ["http://a:1"] } } }, "taking"),
    { spec: { bootstrap: null } },
    "a takeover is in progress",
    { takeOver: { phase: "Holding" } },
  ),
  ...[{ mode: "Disabled" }, { authoritySecretRef: null }].map((tls, index) =>
    row(
      `a takeover of peers with TLS that gets ${JSON.stringify(tls)}`,
      cluster(
        {
          tls: { mode: "Required", authoritySecretRef: { name: "ca" } },
          bootstrap: { takeOver: { endpoints: ["https://a:1"] } },
        },
        `taking-tls-${index}`,
      ),
      { spec: { tls } },
      "keep tls.authoritySecretRef and do not disable TLS",
      { takeOver: { phase: "Holding", tls: { peerURLs: ["https://a:2"] } } },
    ),
  ),
  ...(
    [
      ["without its partner", { partner: null }, "a standby cannot run without its partner"],
      ["with another partner", { partner: { namespace: "b" } }, "remove spec.partner first"],
      ["with a port in a host", { partner: { hosts: ["10.0.0.1", "fd00::1", "a.test:2380"] } }, "hosts[2]"],
      ["without the shared CA", { tls: { authoritySecretRef: null } }, "both sites need TLS from one CA"],
    ] as const
  ).map(([change, spec, message], index) =>
    row(
      `a standby ${change}`,
      cluster(
        {
          tls: { mode: "Required", authoritySecretRef: { name: "ca" } },
          partner: { name: "east", namespace: "a", peers: [] },
        },
        `standby-${index}`,
      ),
      { spec },
      message,
      { clusterID: "1", partner: { name: "east", namespace: "a", role: "Standby" } },
    ),
  ),
  row("a backup to another store", backup({}, "b2"), { spec: { storeRef: { name: "t" } } }, BACKUP_ERROR),
  row(
    "another bucket",
    bucket({}, "s1"),
    { spec: { s3: { bucket: "others" } } },
    "bucket is immutable, because existing backups would become unreachable",
  ),
  row(
    "another prefix",
    bucket({}, "s2"),
    { spec: { s3: { prefix: "more" } } },
    "prefix is immutable, because existing backups would become unreachable",
  ),
  row(
    "another claim",
    volume({}, "s3"),
    { spec: { persistentVolumeClaim: { claimName: "others" } } },
    "claimName is immutable, because existing backups would become unreachable",
  ),
  row(
    "another folder",
    volume({}, "s4"),
    { spec: { persistentVolumeClaim: { path: "more" } } },
    "path is immutable, because existing backups would become unreachable",
  ),
  row(
    "a store that moves to a volume",
    bucket({}, "s5"),
    { spec: { s3: null, persistentVolumeClaim: { claimName: "backups" } } },
    STORE_TYPE_ERROR,
  ),
  row(
    "a store that moves from Azure to a volume",
    container({}, "s6"),
    { spec: { azure: null, persistentVolumeClaim: { claimName: "backups" } } },
    STORE_TYPE_ERROR,
  ),
  row("another container", container({}, "s7"), { spec: { azure: { container: "other" } } }, "container is immutable"),
  row(
    "another source of a restore",
    restore({}, "r1"),
    { spec: { source: { backupRef: { name: "c" } } } },
    RESTORE_ERROR,
  ),
  row("another target of a restore", restore({}, "r2"), { spec: { clusterName: "z" } }, RESTORE_ERROR),
  row("another template of a restore", restore({}, "r3"), { spec: { template: { replicas: 5 } } }, RESTORE_ERROR),
  row("a user of another cluster", user({}, "u1"), { spec: { clusterRef: { name: "y" } } }, USER_ERROR),
  row("another name of a user", user({}, "u2"), { spec: { name: "other" } }, USER_ERROR),
  row("another login of a user", user({}, "u3"), { spec: { login: "Password" } }, "login is immutable"),
];
