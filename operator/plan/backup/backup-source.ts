import { FROM_ARCHIVE_FOLDER } from "../../types/backup/backup-layout.ts";
import { findCondition, isTrue } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { EtcdClusterStatus, MemberStatus } from "../../types/cluster/etcd-cluster-status.ts";
import { memberClientUrl, ordinalOfPod } from "../../types/names.ts";

/** The members or the volume that a backup reads from, or the reason why none is available. */
export type BackupSource =
  | {
      readonly kind: "Ready";
      readonly clusterUid: string;
      readonly clusterId: string;
      /** The name of the first endpoint's pod. */
      readonly member: string;
      /**
       * Client URLs in order of preference. The Job checks them again, because the cluster may change before it runs.
       */
      readonly endpoints: readonly string[];
      /** Whether the backup may be taken without a quorum. Set if the backup names one member or its volume. */
      readonly allowWithoutQuorum: boolean;
      /** The PersistentVolumeClaim to read instead of requesting a snapshot from a member. */
      readonly claim?: string;
    }
  | { readonly kind: "Unavailable"; readonly reason: string; readonly message: string };

/**
 * The source of a backup that is built from the archive, which is the history of a cluster's changes in the backup
 * store. This source needs no running cluster, because the Job determines which cluster the archive belongs to.
 */
export const ARCHIVE_SOURCE: BackupSource = {
  kind: "Ready",
  clusterUid: FROM_ARCHIVE_FOLDER,
  clusterId: "",
  member: "the archive",
  endpoints: [],
  allowWithoutQuorum: false,
};

/**
 * Chooses the members to take a snapshot from: healthy followers, the most up-to-date one first, and then the leader.
 * Damaged members are chosen only if no healthy member is intact. A member that the backup names (`requestedMember`)
 * need not be healthy, because it may be the only one left.
 */
export function backupSource(name: string, cluster: EtcdCluster | undefined, requestedMember?: string): BackupSource {
  if (!cluster) return unavailable("ClusterNotFound", `EtcdCluster ${name} does not exist in this namespace`);
  const { status } = cluster;
  if (cluster.spec.replicas === 0 && isTrue(status?.conditions, "Hibernated"))
    return unavailable("Hibernated", `EtcdCluster ${name} is hibernated`);
  if (status?.clusterID === undefined) return unavailable("NotFounded", `EtcdCluster ${name} is not bootstrapped yet`);
  if (requestedMember !== undefined) return singleMemberSource(cluster, status, requestedMember);
  const quorum = findCondition(status.conditions, "QuorumHealthy");
  if (quorum?.status === "Unknown")
    return unavailable(quorum.reason, `the state of EtcdCluster ${name} is unknown: ${quorum.message}`);
  if (quorum?.status !== "True")
    return unavailable(
      "QuorumLost",
      `EtcdCluster ${name} has no quorum: ${quorum?.message ?? "it has not been reconciled yet"}. To back up a single member without a quorum, create an EtcdBackup with spec.member`,
    );
  if (findCondition(status.conditions, "Degraded")?.reason === "LoginRequired")
    return unavailable(
      "LoginRequired",
      `EtcdCluster ${name} has authentication enabled, and the backup Job cannot log in`,
    );
  const serving = (status.members ?? [])
    .filter(({ healthy, phase, role }) => healthy && phase === "Running" && (role === "Follower" || role === "Leader"))
    .toSorted((a, b) => rank(a) - rank(b) || (b.raftIndex ?? 0) - (a.raftIndex ?? 0));
  const intact = serving.filter(({ damage }) => !damage);
  const members = intact.length > 0 ? intact : serving;
  const [first] = members;
  if (!first) return unavailable("NoHealthyMember", `EtcdCluster ${name} has no healthy member`);
  return {
    kind: "Ready",
    clusterUid: cluster.metadata.uid,
    clusterId: status.clusterID,
    member: first.name,
    allowWithoutQuorum: false,
    endpoints: members.flatMap((member) => {
      const ordinal = ordinalOfPod(name, member.name);
      return ordinal === undefined ? [] : [memberClientUrl(cluster.metadata, ordinal, hasTls(status))];
    }),
  };
}

function singleMemberSource(
  { metadata }: EtcdCluster,
  status: EtcdClusterStatus,
  requestedMember: string,
): BackupSource {
  const { clusterID, members = [] } = status;
  const ordinal = ordinalOfPod(metadata.name, requestedMember);
  const member = members.find(({ name }) => name === requestedMember);
  if (clusterID === undefined || ordinal === undefined || !member) {
    const names = members.map(({ name }) => name).join(", ");
    return unavailable(
      "NoSuchMember",
      `EtcdCluster ${metadata.name} has no pod ${requestedMember}: its pods are ${names}`,
    );
  }
  if (member.phase !== "Running") {
    const cause = member.message ?? `its phase is ${member.phase}`;
    return unavailable("NoHealthyMember", `${requestedMember} cannot provide a snapshot yet: ${cause}`);
  }
  const endpoints = [memberClientUrl(metadata, ordinal, hasTls(status))];
  return {
    kind: "Ready",
    clusterUid: metadata.uid,
    clusterId: clusterID,
    member: requestedMember,
    endpoints,
    allowWithoutQuorum: true,
  };
}

/** Checks whether all members accept TLS clients. If so, the Job connects with TLS. */
function hasTls({ tls }: EtcdClusterStatus): boolean {
  return tls !== undefined && tls.mode !== "Disabled";
}

function rank({ role }: MemberStatus): number {
  return role === "Leader" ? 1 : 0;
}

function unavailable(reason: string, message: string): BackupSource {
  return { kind: "Unavailable", reason, message };
}
