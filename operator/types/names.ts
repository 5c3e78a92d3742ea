/** The field manager of the operator's server-side applies. */
export const FIELD_MANAGER = "kvorum-operator";

/** The label keys that the operator writes or reads. In this file, a claim is a member's PersistentVolumeClaim. */
export const LABELS = {
  name: "app.kubernetes.io/name",
  instance: "app.kubernetes.io/instance",
  component: "app.kubernetes.io/component",
  managedBy: "app.kubernetes.io/managed-by",
  /** The cluster that an object belongs to. */
  cluster: "kvorum.io/cluster",
  /**
   * On a claim: the UID of the EtcdCluster that it was created for. An earlier cluster of the same name had a different
   * UID.
   */
  clusterUid: "kvorum.io/cluster-uid",
  /** On a claim: the `spec.storage.generation` that it was created for. Absent for generation 0. */
  storageGeneration: "kvorum.io/storage-generation",
  /**
   * On a member's pod after an in-place restore or a recovery: the incarnation that the pod was created for. Each such
   * restore replaces the cluster's data and starts a new incarnation, which the API calls `life`.
   */
  life: "kvorum.io/life",
  /** On a member's pod: "true" while the client Service selects it, "false" when the member is about to be removed. */
  serving: "kvorum.io/serving",
  /** On a user-provided Secret: the EtcdCluster whose CA it holds. No cluster accepts the Secret without this label. */
  authorityOf: "kvorum.io/authority-of",
  /** Like `authorityOf`, but on a user-provided Secret with an issued certificate. */
  certificateOf: "kvorum.io/certificate-of",
  /** On a Secret, with the value "true": its credentials may be sent to an etcd that the operator does not run. */
  externalEtcd: "kvorum.io/external-etcd",
  /**
   * On a namespace, with the value "true": its pods may scrape the metrics of clusters that do not set
   * `spec.access.metrics`.
   */
  monitoring: "kvorum.io/monitoring",
  /** On an EtcdBackup, with the value "true": it has data that a restore, a recovery or a rejoin replaces. */
  replacedData: "kvorum.io/replaced-data",
  /** The EtcdBackup that a Job belongs to. */
  backup: "kvorum.io/backup",
  /** The EtcdBackupSchedule that created an EtcdBackup. */
  schedule: "kvorum.io/schedule",
  /** The EtcdRestore that created an EtcdCluster. */
  restore: "kvorum.io/restore",
} as const;

/** The value of the component label on a member's pod. */
export const MEMBER_COMPONENT = "member";

/** The container of a member's pod that runs the server. */
export const MEMBER_CONTAINER = "member";

/** The component of the Jobs that restore volumes, and of their pods. */
export const RESTORE_COMPONENT = "restore";

/**
 * The component of an archiver's Deployment and pod. An archiver continuously uploads a cluster's changes to an archive
 * in the backup store.
 */
export const ARCHIVER_COMPONENT = "archiver";

/** The component of a rehearsal's Job and pod. A rehearsal is a test restore of a backup. */
export const REHEARSAL_COMPONENT = "rehearsal";

/**
 * The init container of a restore or rehearsal Job that fetches the snapshot, before the main container restores the
 * data.
 */
export const FETCH_CONTAINER = "fetch";

/** The init container of a rehearsal that rebuilds the newest revision of the archive. */
export const ARCHIVE_CONTAINER = "archive";

/** The environment variable that passes the highest revision that Kubernetes has recorded to a restore Job. */
export const HIGHEST_REVISION_VARIABLE = "KVORUM_SEEN_REVISION";

/** The environment variable that names a member's policy file. */
export const POLICY_FILE_VARIABLE = "KVORUM_POLICY_FILE";

/** The key of the policy file in its ConfigMap. */
export const POLICY_FILE_KEY = "policy.json";

/** The annotation keys that the operator writes or reads. */
export const ANNOTATIONS = {
  /** Set by a user on a Secret or a ServiceAccount: the URLs that its password or token may be sent to. */
  sendTo: "kvorum.io/send-to",
  /** On the operator's Lease: since when the operator has required `sendTo`, as RFC 3339. */
  checksStoresSince: "kvorum.io/checks-stores-since",
  /** On a Job: the progress that its running pod has reported, as JSON. */
  progress: "kvorum.io/progress",
  /**
   * On a pod: the hash of the template that it was created from. A pod whose value differs from the template's is out
   * of date.
   */
  templateHash: "kvorum.io/template-hash",
  /** On any object: the keys that it has from `inheritedMetadata`, as JSON. */
  inheritedMetadata: "kvorum.io/inherited-metadata",
  /** On an EtcdCluster: its partner's settings at the last `kubectl kvorum add-standby`, as JSON. */
  partnerSettings: "kvorum.io/partner-settings",
  /** On a member's pod and its template, with the value "true": the ServiceAccount is the user's own. */
  providedAccount: "kvorum.io/provided-service-account",
  /** On a StatefulSet: identifies the spec that its template was built from. */
  templateSource: "kvorum.io/template-source",
  /** On a StatefulSet: whether the last template change came from the spec or from a change of the operator itself. */
  rolloutCause: "kvorum.io/rollout-cause",
  /**
   * On an EtcdCluster: the UID of the EtcdRestore that created it, so that the restore can recognize its own cluster.
   */
  restoreUid: "kvorum.io/restore-uid",
  /** On the first member's claim: the incarnation of the EtcdCluster for which a restore has populated the volume. */
  restoredFor: "kvorum.io/restored-for",
  /** On the first member's claim, together with `restoredFor`: the revision of the restored data. */
  restoredRevision: "kvorum.io/restored-revision",
  /** In the pod template: `kubectl rollout restart` sets it. */
  restartedAt: "kubectl.kubernetes.io/restartedAt",
  /** On a member's pod: when it was removed from the client Service, as RFC 3339. */
  withdrawnAt: "kvorum.io/withdrawn-at",
  /** On a claim: the names of the in-place restores that have completed on its data, separated by commas. */
  completedRestores: "kvorum.io/completed-restores",
  /** On a claim: the cluster's `status.autoGrowSize`. */
  autoGrowSize: "kvorum.io/auto-grow-size",
  /** On a claim: when the operator last requested another size for it, as RFC 3339. */
  expansionRequestedAt: "kvorum.io/expansion-requested-at",
  /** On a claim and its template: a hash of the `spec.storage` settings that they were created for. */
  claimFingerprint: "kvorum.io/storage-fingerprint",
  /** Set to "true" by a user on a claim: the operator replaces its volume. */
  renew: "kvorum.io/renew",
  /** On a claim: the cluster's TLS mode. */
  tlsMode: "kvorum.io/tls-mode",
  /** On a claim: the etcd version that the members are compatible with. */
  compatibility: "kvorum.io/compatibility",
  /** On a claim: whether the members get a NetworkPolicy when the spec does not configure one. */
  restricted: "kvorum.io/restricted",
  /** On a claim: the retention of the cluster's compaction. */
  retention: "kvorum.io/compaction-retention",
  /** On a claim: whether the members get default resource requests. */
  defaultRequests: "kvorum.io/default-requests",
  /** On a claim: the cluster's `status.maintenance.defragment`. */
  defragment: "kvorum.io/defragment",
  /** On a claim: whether its member belongs to a standby, and is not about to get a vote. */
  standby: "kvorum.io/standby",
  /** On a claim, with the value "true": it may hold the last copy of a write, so it stays until a person deletes it. */
  keptCopy: "kvorum.io/kept-copy",
  /** On a claim: the role that the partner had when both sites last belonged to one cluster. */
  partnerRole: "kvorum.io/partner-role",
  /** On a claim: the ID of the cluster that has replaced this site in a failover. */
  successor: "kvorum.io/successor",
  /** On an EtcdCluster that has failed over: the ID of the former cluster, once its site is fenced. */
  fenced: "kvorum.io/fenced",
  /** Set by a user on a copy of an EtcdBackup, to the copy's own UID: allows the copy to delete the snapshot. */
  ownsSnapshot: "kvorum.io/owns-snapshot",
  /** On a claim: a digest of the cluster's CA certificate. */
  authorityDigest: "kvorum.io/authority-digest",
  /** On a finished EtcdBackup: its result as JSON, so that a copy of the object still represents the same backup. */
  snapshot: "kvorum.io/snapshot",
  /** On a schedule's EtcdBackup, with the value "true": its `deletionPolicy` means what it says. See `deletionPolicyOf`. */
  exactPolicy: "kvorum.io/exact-deletion-policy",
  /** On an unscheduled EtcdBackup that a schedule created: the reason why its archive needed the backup. */
  takenFor: "kvorum.io/taken-for",
  /** The same reason as a code, by which the operator limits the rate of such backups. */
  takenForReason: "kvorum.io/taken-for-reason",
  /** On the Job of a rehearsal: the EtcdBackup that it restores. */
  rehearsalOf: "kvorum.io/rehearsal-of",
  /** On an EtcdBackup: the scheduled time that it was created for, as RFC 3339. */
  scheduledFor: "kvorum.io/scheduled-for",
} as const;

/** The finalizers that block the deletion of an object until the operator has finished its cleanup. */
export const FINALIZERS = {
  cluster: "kvorum.io/cluster",
  backup: "kvorum.io/backup",
  user: "kvorum.io/user",
  /** Set by Kubernetes for a deletion with `--cascade=orphan`. */
  orphan: "orphan",
  /** Set by Kubernetes for a deletion with `--cascade=foreground`. */
  foreground: "foregroundDeletion",
} as const;

/**
 * The ports of a member. The last two require no authentication: `metrics` serves metrics and health checks, and
 * `health` serves only health checks.
 */
export const PORTS = { client: 2379, peer: 2380, metrics: 2381, health: 2382 } as const;

/**
 * The name of the Secret, in the operator's own namespace, with the key that signs permits. A permit allows a pod to
 * start a member.
 */
export const PERMIT_KEY_SECRET = "kvorum-permit-key";

/** Returns the name of a cluster's StatefulSet. The pod names consist of this name and an ordinal. */
export function statefulSetName(cluster: string): string {
  return cluster;
}

/**
 * Returns the name of a cluster's ServiceAccount, PodDisruptionBudget and NetworkPolicy. It has a suffix, because an
 * application in the same namespace often uses the cluster's name for its own objects.
 */
export function memberObjectName(cluster: string): string {
  return `${cluster}-kvorum`;
}

const CERTIFICATE_PURPOSES = ["Authority", "Members", "Operator", "Backup", "Connection"] as const;

/**
 * The purpose of a cluster's certificate: the CA (`Authority`), the members, the operator, backup Jobs, or applications
 * (`Connection`).
 */
export type CertificatePurpose = (typeof CERTIFICATE_PURPOSES)[number];

/** Returns the name of the Secret with the certificate for this purpose. */
export function certificateSecretName(cluster: string, purpose: CertificatePurpose): string {
  return purpose === "Connection" ? `${cluster}-connection` : `${memberObjectName(cluster)}-${purpose.toLowerCase()}`;
}

/** Returns the name of the ConfigMap with the members' limits and audit rules. */
export function policyConfigName(cluster: string): string {
  return `${memberObjectName(cluster)}-policy`;
}

/** Returns the name of the Secret with the certificate of one member. */
export function memberSecretName(cluster: string, ordinal: number): string {
  return `${memberObjectName(cluster)}-member-${String(ordinal)}`;
}

/**
 * Returns the name of the Certificate that requests a cluster's CA from cert-manager, and of the Secret that receives
 * the CA.
 */
export function issuedCAName(cluster: string): string {
  return `${memberObjectName(cluster)}-issued`;
}

/** Returns the names of all Secrets that a cluster with `size` members may have. */
export function clusterSecretNames(cluster: string, size: number): readonly string[] {
  return [
    ...CERTIFICATE_PURPOSES.map((purpose) => certificateSecretName(cluster, purpose)),
    issuedCAName(cluster),
    ...Array.from({ length: size }, (_, ordinal) => memberSecretName(cluster, ordinal)),
  ];
}

/** Returns the name of the headless Service, which gives every pod its own DNS name whether or not the pod is ready. */
export function peerServiceName(cluster: string): string {
  return `${cluster}-peers`;
}

/** Returns the name of the client Service, which selects the pods that serve clients. */
export function clientServiceName(cluster: string): string {
  return `${cluster}-client`;
}

/** Returns the name of a member's pod. */
export function podName(cluster: string, ordinal: number): string {
  return `${cluster}-${String(ordinal)}`;
}

/** Returns the name of a member's claim. */
export function claimName(cluster: string, ordinal: number): string {
  return `data-${podName(cluster, ordinal)}`;
}

/**
 * Returns the ordinal in a pod's name, or undefined if the pod does not belong to the cluster. The ordinal is a number,
 * so x-10 sorts after x-9.
 */
export function ordinalOfPod(cluster: string, pod: string): number | undefined {
  if (!pod.startsWith(`${cluster}-`)) return undefined;
  const digits = pod.slice(cluster.length + 1);
  return /^(0|[1-9][0-9]{0,8})$/.test(digits) ? Number(digits) : undefined;
}

/** Returns the ordinal in a claim's name, or undefined if the claim does not belong to the cluster. */
export function ordinalOfClaim(cluster: string, claim: string): number | undefined {
  return claim.startsWith("data-") ? ordinalOfPod(cluster, claim.slice("data-".length)) : undefined;
}

/** The name and namespace of a cluster. */
export interface ClusterAddress {
  readonly name: string;
  readonly namespace: string;
  /** For a partner, the hosts at which this site reaches its pods. They never appear in the member list. */
  readonly hosts?: readonly string[];
}

/** Returns the DNS suffix that follows the pod name in a member's host name. */
export function peerHostSuffix({ name, namespace }: ClusterAddress): string {
  return `${peerServiceName(name)}.${namespace}.svc`;
}

/** Returns the URL of a port on a host. The host is a DNS name or an IP address. */
export function hostUrl(host: string, port: number, hasTls = false): string {
  return `${hasTls ? "https" : "http"}://${host.includes(":") ? `[${host}]` : host}:${String(port)}`;
}

/** Returns the URL of a member's peer port. Without `hosts`, it is the member's peer URL in the member list. */
export function peerUrl(cluster: ClusterAddress, ordinal: number, hasTls = false): string {
  return hostUrl(reachableHost(cluster, ordinal), PORTS.peer, hasTls);
}

/** Returns the URL at which clients reach one specific member. */
export function memberClientUrl(cluster: ClusterAddress, ordinal: number, hasTls = false): string {
  return hostUrl(reachableHost(cluster, ordinal), PORTS.client, hasTls);
}

function reachableHost(cluster: ClusterAddress, ordinal: number): string {
  return cluster.hosts?.[ordinal] ?? `${podName(cluster.name, ordinal)}.${peerHostSuffix(cluster)}`;
}

/** Returns the host name of the client Service, which routes to any serving member. */
export function clientHost({ name, namespace }: ClusterAddress): string {
  return `${clientServiceName(name)}.${namespace}.svc`;
}

/**
 * Returns the URL of the client Service, which routes to any serving member. This is the endpoint that users configure.
 */
export function clientUrl(cluster: ClusterAddress, hasTls = false): string {
  return hostUrl(clientHost(cluster), PORTS.client, hasTls);
}

/**
 * Returns the ordinal of the member with this peer URL, or undefined if the member is not one of the cluster's pods.
 */
export function ordinalOfPeerUrl(cluster: ClusterAddress, url: string): number | undefined {
  const host = /^https?:\/\/([^/:]+)(:[0-9]+)?\/?$/.exec(url)?.[1];
  const suffix = `.${peerHostSuffix(cluster)}`;
  return host?.endsWith(suffix) ? ordinalOfPod(cluster.name, host.slice(0, -suffix.length)) : undefined;
}

/**
 * Returns the labels that select a cluster's pods. They must never change, because a StatefulSet's selector is
 * immutable.
 */
export function memberSelector(cluster: string): Readonly<Record<string, string>> {
  return {
    [LABELS.name]: "kvorum",
    [LABELS.instance]: cluster,
    [LABELS.component]: MEMBER_COMPONENT,
  };
}

/** Returns the labels that every object of a cluster has. */
export function clusterLabels(cluster: string): Readonly<Record<string, string>> {
  return { ...memberSelector(cluster), [LABELS.managedBy]: FIELD_MANAGER, [LABELS.cluster]: cluster };
}

/** Formats labels as a selector string, for the scale subresource and for list requests. */
export function formatLabelSelector(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(",");
}

/** The purpose of a backup's Job. */
export type BackupJobPurpose = "upload" | "verify" | "delete";

/** Returns the name of a backup's Job. */
export function backupJobName(backup: string, purpose: BackupJobPurpose): string {
  return `${backup}-${purpose}`;
}

/** Returns the name of the Job that restores the volume of a cluster's first member. */
export function restoreJobName(cluster: string): string {
  return `${cluster}-restore`;
}

/**
 * The purpose of a Job that inspects a store before a restore begins: to find the backup, or to check that it is
 * intact.
 */
export type SourceJobPurpose = "find" | "check";

/** Returns the name of the Job that finds or checks the source of a restore. */
export function sourceJobName(restore: string, restoreUid: string, purpose: SourceJobPurpose): string {
  return `${restore.slice(0, 47).replace(/(?<![-.])[-.]+$/, "")}-${purpose}-${restoreUid.replaceAll("-", "").slice(0, 8)}`;
}

/**
 * Returns the name of the backup for a scheduled time. The name is deterministic, so that the backup is taken only
 * once.
 */
export function scheduledBackupName(schedule: string, timeMs: number): string {
  const digits = new Date(timeMs).toISOString().replaceAll(/\D/g, "").slice(0, 14);
  return `${schedule}-${digits}`;
}

/** Returns the name of the Deployment of a schedule's archiver. */
export function archiverName(schedule: string): string {
  return `${schedule}-archiver`;
}

/** Returns the labels that select the pods of a schedule's archiver. */
export function archiverSelector(schedule: string): Readonly<Record<string, string>> {
  return { [LABELS.name]: "kvorum", [LABELS.component]: ARCHIVER_COMPONENT, [LABELS.schedule]: schedule };
}

/** Returns the name of a schedule's rehearsal Job. */
export function rehearsalJobName(schedule: string): string {
  return `${schedule}-rehearsal`;
}

/**
 * Returns the name of the anchor, a ConfigMap that is the second owner of a cluster's objects while the cluster takes
 * over from a running etcd.
 */
export function takeoverAnchorName(cluster: string): string {
  return `${cluster}-takeover`;
}

/**
 * Returns the name of the final backup of a cluster that is being deleted. It includes part of the UID, so that
 * successive clusters of the same name get different backups.
 */
export function finalBackupName(cluster: string, clusterUid: string): string {
  return `${cluster.slice(0, 41).replace(/(?<!-)-+$/, "")}-final-${clusterUid.replaceAll("-", "").slice(0, 8)}`;
}

/** Returns the name of the backup that is used to compare one volume of a deleted cluster with its other volumes. */
export function comparisonBackupName(cluster: string, clusterUid: string, ordinal: number): string {
  return `${finalBackupName(cluster.slice(0, 37), clusterUid)}-v${String(ordinal)}`;
}

/** Returns the name of the backup that a recovery or a restore takes of one member, or of one volume. */
export function survivorBackupName(
  cluster: string,
  id: string,
  ordinal: number,
  fromVolume = false,
  infix: "recovery" | "replaced" = "recovery",
): string {
  return `${cluster.slice(0, 35).replace(/(?<!-)-+$/, "")}-${infix}-${id}-${fromVolume ? "v" : ""}${String(ordinal)}`;
}

/** The name of the Lease that the operators in one Kubernetes cluster use for leader election. */
export const LEASE_NAME = "kvorum-operator";

/** The variable that gives a Job the limit of its ephemeral storage in bytes, which its file system does not show. */
export const SPACE_LIMIT_VARIABLE = "KVORUM_SPACE_LIMIT";

/** The variable that gives a Job or an archiver the UID of its pod, and the header in which a caller must name it. */
export const POD_UID_VARIABLE = "KVORUM_POD_UID";
export const POD_UID_HEADER = "kvorum-pod-uid";

/** The variable that makes a Job serve its progress on a port. */
export const PROGRESS_PORT_VARIABLE = "KVORUM_PROGRESS_PORT";
