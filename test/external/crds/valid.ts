import { backup, bucket, cluster, restore, schedule, store, user, volume, type Manifest } from "./manifests.ts";

const ODD_QUANTITIES = Object.fromEntries(
  [2, "2", "+2", "-2", "1.", ".5", "1.5Gi", "100n", "100u", "1k", "1E", "1Ei", "1e3", "1E+3", "1e-3", "007"].map(
    (quantity, index) => [`example.com/r${String(index)}`, quantity],
  ),
);

const FULL_CLUSTER_SPEC = {
  replicas: 5,
  version: "0.2.0-rc.1",
  image: {
    repository: "registry.example.com:5000/team/kvorum",
    digest: `sha256:${"a".repeat(64)}`,
    pullPolicy: "Always",
    pullSecrets: [{ name: "registry" }],
  },
  storage: { size: "20Gi", storageClassName: "fast" },
  server: {
    quotaBackendBytes: "8Gi",
    autoCompaction: { mode: "Revision", retention: "10000" },
    snapshotCount: 20_000,
    ioThreads: 2,
    heartbeatInterval: "50ms",
    electionTimeout: "0.5s",
    extraArgs: [
      { name: "max-txn-ops", value: "256" },
      { name: "log-level", value: "debug" },
    ],
  },
  limits: [
    { prefix: "", keys: "1M" },
    { prefix: "/a/", bytes: 0, watches: 0 },
    { eachUnder: "/tenants/", bytes: "1.5Gi", writeBytesPerSecond: "0.5Mi" },
    { user: "shop", requestsPerSecond: 500, readBytesPerSecond: 5_000_000_000 },
  ],
  audit: { rules: [{ prefix: "/config/", user: "shop", operations: ["Write", "Denied"] }, { operations: ["Admin"] }] },
  resources: { requests: { cpu: "500m", memory: "1Gi" }, limits: { cpu: 2, memory: "2Gi" } },
  scheduling: {
    podAntiAffinity: "Required",
    topologySpread: [{ topologyKey: "topology.kubernetes.io/zone", whenUnsatisfiable: "DoNotSchedule" }],
    nodeSelector: { disk: "ssd" },
    nodeAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: {
        nodeSelectorTerms: [{ matchExpressions: [{ key: "pool", operator: "In", values: ["etcd"] }] }],
      },
      preferredDuringSchedulingIgnoredDuringExecution: [
        { weight: 10, preference: { matchExpressions: [{ key: "spot", operator: "DoesNotExist" }] } },
      ],
    },
    tolerations: [{ key: "dedicated", operator: "Equal", value: "etcd", effect: "NoSchedule" }],
    priorityClassName: "system-cluster-critical",
  },
  podMetadata: { labels: { team: "shop" }, annotations: { "linkerd.io/inject": "disabled" } },
  auth: { enabled: true },
  tls: {
    mode: "Required",
    authoritySecretRef: { name: "authority" },
    names: ["*.example.com", "192.0.2.7", "2001:db8::7"],
  },
  disruption: { podDisruptionBudget: "None", unhealthyPodEvictionPolicy: "IfHealthyBudget" },
  service: {
    type: "LoadBalancer",
    annotations: { "external-dns.alpha.kubernetes.io/hostname": "etcd.example.com" },
    labels: { advertise: "bgp" },
    nodePort: 32_379,
    externalTrafficPolicy: "Local",
    loadBalancerClass: "example.com/inner",
    loadBalancerSourceRanges: ["192.0.2.0/24", "2001:db8::/64"],
  },
  access: {
    clients: [
      {
        namespaceSelector: { matchExpressions: [{ key: "team", operator: "In", values: ["a", "b"] }] },
        podSelector: { matchLabels: { app: "shop" } },
      },
      { ipBlock: { cidr: "192.0.2.0/24", except: ["192.0.2.1/32"] } },
    ],
    metrics: [{ namespaceSelector: { matchLabels: { team: "monitoring" } } }],
  },
  deletionPolicy: "SnapshotThenDelete",
  finalBackup: { storeRef: { name: "s" } },
  paused: true,
};

const cron = (text: string, index: number): readonly [string, Manifest] => [
  `a schedule of ${text}`,
  schedule({ schedule: text }, `cron-${String(index)}`),
];

/** Manifests that the API server must accept. */
export const VALID: readonly (readonly [title: string, manifest: Manifest])[] = [
  ...[0, 1, 2, 3, 4, 5, 6, 7].map(
    (replicas) => [`${String(replicas)} replicas`, cluster({ replicas }, `size-${String(replicas)}`)] as const,
  ),
  [
    "an external etcd with a TLS server name",
    backup({ external: { endpoints: ["https://a:1"], tlsServerName: "0.0.0.0" } }, "named"),
  ],
  [
    "an external etcd without TLS verification",
    backup({ external: { endpoints: ["https://a:1"], insecureSkipTLSVerify: true } }, "any"),
  ],
  ["an empty spec", cluster({}, "empty")],
  ["a name of 52 characters", cluster({}, "x".repeat(52))],
  ["every field of a cluster", cluster(FULL_CLUSTER_SPEC, "whole")],
  ["storage in bytes", cluster({ storage: { size: 10_737_418_240 } }, "bytes")],
  ["periodic compaction", cluster({ server: { autoCompaction: { retention: "1h30m" } } }, "periodic")],
  ["an empty topology spread", cluster({ scheduling: { topologySpread: [] } }, "no-spread")],
  ["authentication without TLS settings", cluster({ auth: { enabled: true } }, "auth")],
  ["TLS names without other TLS settings", cluster({ auth: { enabled: true }, tls: { names: ["a"] } }, "names")],
  ["a repository of one word", cluster({ image: { repository: "kvorum" } }, "repository")],
  [
    "a cluster restored from a snapshot",
    cluster({ bootstrap: { restore: { storeRef: { name: "s" }, key: "a/b.db", sha256: "0".repeat(64) } } }, "restored"),
  ],
  [
    "a cluster with user-provided certificates",
    cluster({ tls: { secrets: { members: { name: "m" }, operator: { name: "o" } } } }, "brought"),
  ],
  ["a backup", backup()],
  ["a backup of a volume", backup({ member: "x-1", fromVolume: true }, "b-volume")],
  ["a backup that is deleted with its object", backup({ deletionPolicy: "Delete" }, "b-delete")],
  ...["*/5 * * * *", "0 3 * * MON-FRI", "15,45 0-6/2 1,15 jan *", "59 23 31 12 7", "@daily", "@hourly"].map(cron),
  [
    "every field of a schedule",
    schedule(
      {
        timeZone: "America/Argentina/Buenos_Aires",
        suspend: true,
        immediate: true,
        concurrencyPolicy: "Forbid",
        startingDeadlineSeconds: 300,
        retention: { keepLast: 7, maxAge: "720h" },
      },
      "h-whole",
    ),
  ],
  ["a store in AWS", bucket({ region: "eu-central-1", prefix: "team-a/production" })],
  ["a store on another S3 server", bucket({ endpoint: "http://s3.backups.svc:7070", forcePathStyle: true }, "s-other")],
  ["a store on another S3 server, addressed by IP", bucket({ endpoint: "https://10.0.0.1:9000/" }, "s-address")],
  [
    "a store with a private CA",
    bucket({ endpoint: "https://s3.backups.svc", caCertificateRef: { kind: "Secret", name: "authority" } }, "s-tls"),
  ],
  [
    "a store that authenticates with a ServiceAccount",
    bucket({ credentialsSecretRef: undefined, serviceAccountName: "etcd-backups" }, "s-role"),
  ],
  [
    "a MinIO store that authenticates with a ServiceAccount",
    bucket(
      {
        credentialsSecretRef: undefined,
        serviceAccountName: "etcd-backups",
        stsEndpoint: "https://sts.minio-operator.svc.cluster.local:4223/sts/my-tenant",
      },
      "s-minio",
    ),
  ],
  [
    "a store without TLS whose STS server has a private CA",
    bucket(
      {
        endpoint: "http://minio.backups.svc:9000",
        caCertificateRef: { name: "authority" },
        credentialsSecretRef: undefined,
        serviceAccountName: "etcd-backups",
        stsEndpoint: "https://sts.minio-operator.svc.cluster.local:4223/sts/my-tenant",
      },
      "s-sts-tls",
    ),
  ],
  ["a store on a volume", volume({ path: "etcd/x" }, "s-volume")],
  [
    "a store with an encryption key",
    store({ persistentVolumeClaim: { claimName: "backups" }, encryption: { keySecretRef: { name: "key" } } }, "s-key"),
  ],
  ["16 resources that cover every quantity format", cluster({ resources: { limits: ODD_QUANTITIES } }, "quantities")],
  [
    "a store with resources for its Jobs",
    store(
      {
        persistentVolumeClaim: { claimName: "b" },
        jobs: { resources: { limits: { cpu: 1, "ephemeral-storage": "4Gi" } } },
      },
      "s-jobs",
    ),
  ],
  [
    "a bucket behind a proxy",
    bucket(
      { proxy: { url: "http://proxy:3128", noProxy: [".svc"], credentialsSecretRef: { name: "login" } } },
      "s-proxy",
    ),
  ],
  ["a restore of a backup", restore()],
  [
    "a restore of a snapshot into a larger cluster",
    restore(
      { source: { snapshot: { storeRef: { name: "s" }, key: "x.db" } }, template: { replicas: 5 } },
      "r-snapshot",
    ),
  ],
  ["a user without permissions", user()],
  [
    "every field of a user",
    user(
      {
        name: "client of x",
        permissions: [
          { access: "Read", key: "a" },
          { access: "Write", prefix: "/shop/" },
          { access: "ReadWrite", range: { from: "a", to: "b" } },
          { access: "Read", everything: true },
        ],
        roles: ["reader"],
      },
      "u-whole",
    ),
  ],
];
