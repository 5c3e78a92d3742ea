/** What the operator signs its server-side applies with. */
export const FIELD_MANAGER = "kvorum-operator";

/** Labels of every object that the operator makes. */
export const LABELS = {
  name: "app.kubernetes.io/name",
  instance: "app.kubernetes.io/instance",
  component: "app.kubernetes.io/component",
  managedBy: "app.kubernetes.io/managed-by",
  /** The cluster that an object belongs to. */
  cluster: "kvorum.io/cluster",
  /** On a claim: UID of the EtcdCluster that it was made for; an earlier one of the same name had another. */
  clusterUid: "kvorum.io/cluster-uid",
  /** On a claim: the `spec.storage.generation` that it was made for. Absent for generation 0. */
  storageGeneration: "kvorum.io/storage-generation",
  /** On a member's pod after a restore in place or a recovery: which one it was made for. */
  life: "kvorum.io/life",
  /** On a member's pod: "true" while the client Service selects it, "false" when the member is about to be removed. */
  serving: "kvorum.io/serving",
  /** On a Secret that a user has made: the EtcdCluster whose authority is in it. Without it no cluster takes it. */
  authorityOf: "kvorum.io/authority-of",
  /** The same on a Secret with a certificate that is ready to use. */
  certificateOf: "kvorum.io/certificate-of",
  /** On a Secret, with the value "true": its credentials may be sent to an etcd that the operator does not run. */
  externalEtcd: "kvorum.io/external-etcd",
  /** On a namespace, with the value "true": its pods reach the metrics of clusters that name nobody for that. */
  monitoring: "kvorum.io/monitoring",
  /** The EtcdBackup that a Job belongs to. */
  backup: "kvorum.io/backup",
  /** The EtcdBackupSchedule that an EtcdBackup comes from. */
  schedule: "kvorum.io/schedule",
  /** The EtcdRestore that an EtcdCluster was made by. */
  restore: "kvorum.io/restore",
} as const;

/** The component that a member's pod is, by its label. */
export const MEMBER_COMPONENT = "member";

/** The container of a member's pod that runs the server. */
export const MEMBER_CONTAINER = "member";

/** The component of the Jobs that fill volumes, and of their pods. */
export const RESTORE_COMPONENT = "restore";

/** The component of an archiver's Deployment and pod. */
export const ARCHIVER_COMPONENT = "archiver";

/** The component of a rehearsal's Job and pod. */
export const REHEARSAL_COMPONENT = "rehearsal";

/** The container that fetches the snapshot for such a Job, before the one of the Job's own name makes the data. */
export const FETCH_CONTAINER = "fetch";

/** The init container of a rehearsal that rebuilds the newest revision of the archive. */
export const ARCHIVE_CONTAINER = "archive";

/** Tells such a Job `status.highestRevision`. Not a flag: the members' image may be older, and would refuse it. */
export const HIGHEST_REVISION_VARIABLE = "KVORUM_SEEN_REVISION";

/** Annotations that the operator writes. */
export const ANNOTATIONS = {
  /** On a pod: which template it was made from. Pods whose value differs from the template's are out of date. */
  templateHash: "kvorum.io/template-hash",
  /** On a StatefulSet: which spec its template was made of. */
  templateSource: "kvorum.io/template-source",
  /** On a StatefulSet: whether the spec or another operator changed its template last. */
  rolloutCause: "kvorum.io/rollout-cause",
  /** On a NetworkPolicy: it was written with metrics closed to strangers, so a rule that opens them is not an earlier release's. */
  metricsClosed: "kvorum.io/metrics-closed",
  /** On an EtcdCluster: UID of the EtcdRestore that made it, so that the restore knows its own work again. */
  restoreUid: "kvorum.io/restore-uid",
  /** On the first member's claim: UID of the EtcdCluster for which a restore has filled its volume. */
  restoredFor: "kvorum.io/restored-for",
  /** Beside it: the revision that the volume was filled with. */
  restoredRevision: "kvorum.io/restored-revision",
  /** In the pod template: `kubectl rollout restart` sets it. */
  restartedAt: "kubectl.kubernetes.io/restartedAt",
  /** On a StatefulSet: the `restartedAt` that its template had when the operator began to follow it, or "none". */
  restartBaseline: "kvorum.io/restart-baseline",
  /** On a member's pod: when it was taken out of the client Service, as RFC 3339. */
  withdrawnAt: "kvorum.io/withdrawn-at",
  /** On a claim: the names of the in-place restores that have completed on its data, separated by commas. */
  completedRestores: "kvorum.io/completed-restores",
  /** On a claim: the cluster's `status.autoGrowSize`. */
  autoGrowSize: "kvorum.io/auto-grow-size",
  /** On a claim: when the operator last requested another size for it, as RFC 3339. */
  expansionRequestedAt: "kvorum.io/expansion-requested-at",
  /** On a claim and its template: identifies the `spec.storage` that they were made for. */
  claimFingerprint: "kvorum.io/storage-fingerprint",
  /** Set to "true" by a user on a claim: the operator replaces its volume. */
  renew: "kvorum.io/renew",
  /** On a claim: the cluster's TLS mode. */
  tlsMode: "kvorum.io/tls-mode",
  /** On a claim: the etcd version that the members are compatible with. */
  compatibility: "kvorum.io/compatibility",
  /** On a claim: whether the members are behind a NetworkPolicy if the spec says nothing of it. */
  restricted: "kvorum.io/restricted",
  /** Set by a user on a copy of an EtcdBackup, to the copy's own UID: it may delete the snapshot. */
  ownsSnapshot: "kvorum.io/owns-snapshot",
  /** On a claim: a digest of the cluster's CA certificate. */
  authorityDigest: "kvorum.io/authority-digest",
  /** On a finished EtcdBackup: its result as JSON, so that a copy of the object stays that backup. */
  snapshot: "kvorum.io/snapshot",
  /** On an EtcdBackup that a schedule took out of turn: why its archive needed it. */
  takenFor: "kvorum.io/taken-for",
  /** On the Job of a rehearsal: the EtcdBackup that it restores. */
  rehearsalOf: "kvorum.io/rehearsal-of",
  /** On an EtcdBackup: the time of the schedule that it was made for, as RFC 3339. */
  scheduledFor: "kvorum.io/scheduled-for",
} as const;

/** Finalizers that hold an object until the operator has done what its deletion asks for. */
export const FINALIZERS = {
  cluster: "kvorum.io/cluster",
  backup: "kvorum.io/backup",
  user: "kvorum.io/user",
  /** Set by Kubernetes for a deletion with `--cascade=orphan`. */
  orphan: "orphan",
} as const;

/** Ports of a member. The last two ask nobody who he is: one serves metrics and health, the other health alone. */
export const PORTS = { client: 2379, peer: 2380, metrics: 2381, health: 2382 } as const;

/** Secret with the key that signs permits, in the operator's own namespace. */
export const PERMIT_KEY_SECRET = "kvorum-permit-key";

/** Name of the StatefulSet of a cluster; its pods are numbered after it. */
export function statefulSetName(cluster: string): string {
  return cluster;
}

/**
 * Name of the ServiceAccount, the PodDisruptionBudget and the NetworkPolicy of a cluster. An application beside it often has
 * its own under its plain name. Those of clusters that were made before keep it.
 */
export function memberObjectName(cluster: string): string {
  return `${cluster}-kvorum`;
}

const CERTIFICATE_PURPOSES = ["Authority", "Members", "Operator", "Backup", "Connection"] as const;

/** What a certificate of a cluster is for: its authority, members, the operator, the Jobs of backups, or applications. */
export type CertificatePurpose = (typeof CERTIFICATE_PURPOSES)[number];

/** Name of the Secret with such a certificate. */
export function certificateSecretName(cluster: string, purpose: CertificatePurpose): string {
  return purpose === "Connection" ? `${cluster}-connection` : `${memberObjectName(cluster)}-${purpose.toLowerCase()}`;
}

/** Name of the Secret with the certificate of one member. */
export function memberSecretName(cluster: string, ordinal: number): string {
  return `${memberObjectName(cluster)}-member-${String(ordinal)}`;
}

/** Name of the Certificate that asks cert-manager for a cluster's authority, and of the Secret that it fills. */
export function issuedCAName(cluster: string): string {
  return `${memberObjectName(cluster)}-issued`;
}

/** Names of all Secrets that a cluster of so many members may have. */
export function clusterSecretNames(cluster: string, size: number): readonly string[] {
  return [
    ...CERTIFICATE_PURPOSES.map((purpose) => certificateSecretName(cluster, purpose)),
    issuedCAName(cluster),
    ...Array.from({ length: size }, (_, ordinal) => memberSecretName(cluster, ordinal)),
  ];
}

/** Name of the headless Service: every pod, ready or not, under a name of its own. */
export function peerServiceName(cluster: string): string {
  return `${cluster}-peers`;
}

/** Name of the Service for clients: the pods that serve. */
export function clientServiceName(cluster: string): string {
  return `${cluster}-client`;
}

/** Name of a member's pod. */
export function podName(cluster: string, ordinal: number): string {
  return `${cluster}-${String(ordinal)}`;
}

/** Name of a member's claim. */
export function claimName(cluster: string, ordinal: number): string {
  return `data-${podName(cluster, ordinal)}`;
}

/** The ordinal in the name of a pod; undefined for a pod that is none of the cluster's. Numeric: x-10 is after x-9. */
export function ordinalOfPod(cluster: string, pod: string): number | undefined {
  if (!pod.startsWith(`${cluster}-`)) return undefined;
  const digits = pod.slice(cluster.length + 1);
  return /^(0|[1-9][0-9]{0,8})$/.test(digits) ? Number(digits) : undefined;
}

/** The ordinal in the name of a claim; undefined for a claim that is none of the cluster's. */
export function ordinalOfClaim(cluster: string, claim: string): number | undefined {
  return claim.startsWith("data-") ? ordinalOfPod(cluster, claim.slice("data-".length)) : undefined;
}

/** A cluster by name and namespace. */
export interface ClusterAddress {
  readonly name: string;
  readonly namespace: string;
}

/** What a pod's name is followed by in its host name. */
export function peerHostSuffix({ name, namespace }: ClusterAddress): string {
  return `${peerServiceName(name)}.${namespace}.svc`;
}

/** The URL of a port of a host, which is a name or an address. */
export function hostUrl(host: string, port: number, hasTls = false): string {
  return `${hasTls ? "https" : "http"}://${host.includes(":") ? `[${host}]` : host}:${String(port)}`;
}

/** The URL under which the other members reach a member. */
export function peerUrl(cluster: ClusterAddress, ordinal: number): string {
  return hostUrl(`${podName(cluster.name, ordinal)}.${peerHostSuffix(cluster)}`, PORTS.peer);
}

/** The URL under which clients reach one certain member. */
export function memberClientUrl(cluster: ClusterAddress, ordinal: number, hasTls = false): string {
  return hostUrl(`${podName(cluster.name, ordinal)}.${peerHostSuffix(cluster)}`, PORTS.client, hasTls);
}

/** The host that leads clients to whichever member serves. */
export function clientHost({ name, namespace }: ClusterAddress): string {
  return `${clientServiceName(name)}.${namespace}.svc`;
}

/** The URL under which clients reach whichever member serves: what a user types. */
export function clientUrl(cluster: ClusterAddress, hasTls = false): string {
  return hostUrl(clientHost(cluster), PORTS.client, hasTls);
}

/** The ordinal of the member with that peer URL; undefined for a member that is none of the cluster's pods. */
export function ordinalOfPeerUrl(cluster: ClusterAddress, url: string): number | undefined {
  const host = /^https?:\/\/([^/:]+)(:[0-9]+)?\/?$/.exec(url)?.[1];
  const suffix = `.${peerHostSuffix(cluster)}`;
  return host?.endsWith(suffix) ? ordinalOfPod(cluster.name, host.slice(0, -suffix.length)) : undefined;
}

/** The labels that select a cluster's pods. They can never change: a StatefulSet's selector is immutable. */
export function memberSelector(cluster: string): Readonly<Record<string, string>> {
  return {
    [LABELS.name]: "kvorum",
    [LABELS.instance]: cluster,
    [LABELS.component]: MEMBER_COMPONENT,
  };
}

/** The labels of every object of a cluster. */
export function clusterLabels(cluster: string): Readonly<Record<string, string>> {
  return { ...memberSelector(cluster), [LABELS.managedBy]: FIELD_MANAGER, [LABELS.cluster]: cluster };
}

/** Labels as one selector, as the scale subresource and list calls take them. */
export function formatLabelSelector(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(",");
}

/** What a Job of a backup is for. */
export type BackupJobPurpose = "upload" | "verify" | "delete";

/** Name of a Job of a backup. */
export function backupJobName(backup: string, purpose: BackupJobPurpose): string {
  return `${backup}-${purpose}`;
}

/** Name of the Job that fills the volume of a cluster's first member. */
export function restoreJobName(cluster: string): string {
  return `${cluster}-restore`;
}

/** What is to be found out in a store before a restore begins: which backup it is, or whether it is intact. */
export type SourceJobPurpose = "find" | "check";

/** Name of the Job that finds it out. */
export function sourceJobName(restore: string, restoreUid: string, purpose: SourceJobPurpose): string {
  return `${restore.slice(0, 47).replace(/(?<![-.])[-.]+$/, "")}-${purpose}-${restoreUid.replaceAll("-", "").slice(0, 8)}`;
}

/** Name of the backup that a schedule takes at a time. The same time gives the same name, so that it is taken once. */
export function scheduledBackupName(schedule: string, timeMs: number): string {
  const digits = new Date(timeMs).toISOString().replaceAll(/\D/g, "").slice(0, 14);
  return `${schedule}-${digits}`;
}

/** Name of the Deployment of a schedule's archiver. */
export function archiverName(schedule: string): string {
  return `${schedule}-archiver`;
}

/** The labels that select the pods of a schedule's archiver. */
export function archiverSelector(schedule: string): Readonly<Record<string, string>> {
  return { [LABELS.name]: "kvorum", [LABELS.component]: ARCHIVER_COMPONENT, [LABELS.schedule]: schedule };
}

/** Name of the Job of a schedule's rehearsal. */
export function rehearsalJobName(schedule: string): string {
  return `${schedule}-rehearsal`;
}

/** Name of the ConfigMap that also owns a cluster's objects during a takeover. */
export function takeoverAnchorName(cluster: string): string {
  return `${cluster}-takeover`;
}

/** Name of the last backup of a cluster that is being deleted; of its own for each life of a cluster's name. */
export function finalBackupName(cluster: string, clusterUid: string): string {
  return `${cluster.slice(0, 41).replace(/(?<!-)-+$/, "")}-final-${clusterUid.replaceAll("-", "").slice(0, 8)}`;
}

/** Name of the backup by which the volume of a deleted cluster's member is compared with the others. */
export function comparisonBackupName(cluster: string, clusterUid: string, ordinal: number): string {
  return `${finalBackupName(cluster.slice(0, 37), clusterUid)}-v${String(ordinal)}`;
}

/** Name of the backup that a recovery takes of one survivor, or of one volume. */
export function survivorBackupName(cluster: string, recoveryId: string, ordinal: number, fromVolume = false): string {
  return `${cluster.slice(0, 35).replace(/(?<!-)-+$/, "")}-recovery-${recoveryId}-${fromVolume ? "v" : ""}${String(ordinal)}`;
}
