import { PENDING_ACCESS } from "./pending-access.ts";
import { CONDITIONS } from "../condition.ts";
import { MAINTENANCE_STATUS } from "../cluster-spec/maintenance-schema.ts";
import type { FromSchema, Schema } from "../schema/schema.ts";
import { int32, int64, flag, text, time } from "../schema/status-fields.ts";
import { TLS_MODE_STATUS } from "../cluster-spec/tls-schema.ts";
import { CLUSTER_CONDITIONS } from "./cluster-condition-types.ts";
import { IMPAIRMENTS } from "./fault-report.ts";
import { MEMBER_PROGRESS } from "./member-progress.ts";
import { TAKE_OVER_STATUS } from "../cluster-spec/takeover-schema.ts";
import { PARTNER_STATUS } from "../cluster-spec/partner-schema.ts";
import { LINEAGE, REPLACED_DATA_FIELDS, SEEDING } from "./seeding-schema.ts";
import { EARLIER_FIELDS } from "./earlier-fields.ts";
import { VOLUME_VERDICT } from "./volume-verdict.ts";
import { RECORDED_DEFAULTS, SETTINGS } from "./settings-schema.ts";
import { RISKS } from "./risks-schema.ts";

const OPERATION = {
  type: "object",
  description:
    "The operation in progress. The operator records it before acting, so that it can resume after a restart.",
  required: ["type", "phase", "target", "startedAt", "attempt"],
  properties: {
    type: {
      type: "string",
      description: "The type of the operation.",
      enum: ["Bootstrap", "ScaleUp", "ScaleDown", "Replace", "Renew", "Rollout", "Hibernate", "Resume", "Delete"],
    },
    phase: text("The current step of the operation."),
    target: text("The affected pod, or the cluster's name if the operation affects all pods."),
    memberID: text("The ID of the affected member, in hex."),
    podUid: text("The UID of the pod that received the permit to join as this member."),
    startedAt: time("When the operation started."),
    attempt: int32("The number of the current attempt at this step, starting at 1."),
  },
} as const satisfies Schema;

/** The most findings that the status lists for one member. Its log has all of them. */
export const MAX_FINDINGS = 4;
/** The most names in `status.deletedUsers`. */
export const MAX_DELETED_USERS = 200;

const DAMAGE = {
  type: "object",
  description: "Present while the member has damaged data. It remains while the member does not respond.",
  required: ["since", "findings"],
  properties: {
    since: time("When the operator learned of the damage."),
    refusesToStart: flag("Whether the damage keeps the member from starting."),
    findings: {
      type: "array",
      description: "The first finding in each of the first four damaged files.",
      maxItems: MAX_FINDINGS,
      "x-kubernetes-list-type": "atomic",
      items: {
        type: "object",
        required: ["file", "reason"],
        properties: {
          file: text("The path of the file in the pod."),
          reason: text("What is wrong with the file."),
          key: text("The key of the affected record, if it is known. A long key is cut off."),
          revision: int64("The revision of the affected record, if it is known."),
        },
      },
    },
  },
} as const satisfies Schema;

const MEMBER = {
  type: "object",
  required: ["name", "phase", "healthy"],
  properties: {
    name: text("The name of the pod."),
    id: text("The member ID, in hex, as printed by etcdctl."),
    role: {
      type: "string",
      description:
        "The member's role. A Learner receives data but does not vote. Neither does a Follower of a standby.",
      enum: ["Leader", "Follower", "Learner"],
    },
    phase: {
      type: "string",
      description:
        "Missing: the member has no pod. Unreachable: the pod does not respond. Waiting: the pod is waiting for a permit to start. Running: the member has started.",
      enum: ["Missing", "Unreachable", "Waiting", "Running"],
    },
    healthy: flag(
      "Whether the member serves a linearizable read. A learner serves none, and is healthy if it has a leader.",
    ),
    healthUnknown: flag(
      "True while the operator cannot reach the member, although its pod is ready. healthy is then false, and proves no failure.",
    ),
    impairment: {
      type: "string",
      description: "Present while the member sends its clients to the others. The value is the cause.",
      enum: Object.values(IMPAIRMENTS),
    },
    damage: DAMAGE,
    progress: MEMBER_PROGRESS,
    node: text("The node of the pod. While the pod has none, the node that its volume is tied to."),
    goneNode: {
      type: "object",
      description: "Present while the member's volume is tied to a Node that does not exist.",
      required: ["name", "since"],
      properties: {
        name: text("The name by which the volume refers to the node."),
        since: time("When the operator found the Node missing. spec.autoReplace.nodeGoneFor counts from this time."),
      },
    },
    volume: {
      type: "object",
      description: "Present while the pod has no member, if its volume may be deleted.",
      required: ["uid", "verdict"],
      properties: { uid: text("The UID of the PVC."), verdict: VOLUME_VERDICT },
    },
    version: text("The Kvorum version that the member runs."),
    dataFormat: int64(
      "The format of the running member's data directory: 4, or 1 to 3 with an older image. Absent if the member is not running, or if the operator cannot log in to it.",
    ),
    dbSizeBytes: int64("The size of the member's database in bytes."),
    dbSizeInUseBytes: int64(
      "The size of the member's database in bytes, excluding space that defragmentation would free.",
    ),
    volumeFreeBytes: int64("The free space on the member's volume in bytes, rounded up to two significant digits."),
    revision: int64("The member's revision. Without a quorum, this is the last recorded value."),
    lastContactTime: time(
      "When the operator found that the member had lost contact with the quorum. Absent while the member is healthy.",
    ),
    survivor: {
      type: "object",
      description: "Present if a recovery can rebuild the cluster from this member, while RecoveryPossible is True.",
      required: ["rank", "message"],
      properties: {
        rank: int32("The member's place among the survivors. The one with the most recent data has rank 1."),
        message: text("The data that the member has, and the revisions that a recovery from it would lose."),
        insteadOf: text("The pods with newer data. A request that names this member must give them up in insteadOf."),
        needsStore: flag("True if only a request with storeRef can continue from this member."),
      },
    },
    raftTerm: int64("The member's Raft term."),
    raftIndex: int64("The index of the last committed entry in the member's Raft log."),
    reason: text(
      "Why the member is not healthy, as a condition's reason. Absent while it only joins, leaves or lacks a quorum.",
    ),
    message: text("Why the member is unhealthy, or what it is waiting for."),
    lastTransitionTime: time("When the phase last changed."),
  },
} as const satisfies Schema;

/**
 * The schema of `EtcdCluster.status`. Its descriptions use these terms:
 * - A permit is the operator's signed permission for a pod to start a member.
 * - The seed is the first member of a new cluster.
 * - An incarnation (`life`) is the cluster's data from its creation or an in-place restore until the next such restore.
 */
export const ETCD_CLUSTER_STATUS = {
  type: "object",
  description: "The observed state of the cluster.",
  // This default makes generic tools (kstatus) treat the object as not ready until the operator has reconciled it.
  default: { observedGeneration: -1 },
  properties: {
    observedGeneration: int64("The metadata.generation that this status is based on."),
    replicas: int32("The number of pods, without those that only hold a kept volume."),
    readyReplicas: int32("The number of pods that serve clients."),
    selector: text("The label selector of the pods, for the scale subresource."),
    voters: int32("The number of voting members. A standby counts the members that a switchover would make voters."),
    learners: int32("The number of learners."),
    volumeSize: {
      type: "string",
      maxLength: 32,
      description: "The capacity of the members' volumes. If they differ, the smallest. Absent until a PVC is bound.",
    },
    autoGrowSize: text(
      "The volume size that spec.storage.autoGrow has reached. It remains when autoGrow is removed, so that new members get volumes of this size.",
    ),
    risks: RISKS,
    settings: SETTINGS,
    defaults: RECORDED_DEFAULTS,
    maintenance: MAINTENANCE_STATUS,
    clusterID: text("The cluster ID, in hex. Only an in-place restore or a recovery changes it."),
    life: text(
      "The incarnation of the cluster that the members' volumes belong to after an in-place restore. Until then, the incarnation is this object's UID.",
    ),
    seeding: SEEDING,
    ...EARLIER_FIELDS,
    lineage: LINEAGE,
    replacedData: {
      type: "object",
      description: "The snapshot of the data that the last in-place restore or recovery has replaced.",
      required: ["restoreUID", "backup", "revision"],
      properties: {
        restoreUID: text("The UID of the EtcdRestore, or a unique name for a recovery."),
        ...REPLACED_DATA_FIELDS,
      },
    },
    oldCopyUID: text(
      "After a failover in place, the UID of the PVC that keeps the standby's data until a second member has it.",
    ),
    lastFailover: {
      type: "object",
      description: "The last failover that the data descends from. A restore in place removes it.",
      required: ["formerClusterID"],
      properties: {
        formerClusterID: text("The ID of the cluster whose standby this site was, in hex."),
        revision: int64("The last revision of that cluster that the data includes."),
      },
    },
    takeOver: TAKE_OVER_STATUS,
    partner: PARTNER_STATUS,
    highestRevision: int64(
      "The highest revision that the operator has recorded. An in-place restore starts well above it, even if all volumes are lost.",
    ),
    quorumLostAt: time(
      "When the operator detected the loss of quorum, or a standby lost its primary. Absent while the cluster is available.",
    ),
    leader: text("The pod that is the leader. Empty while the operator reaches none."),
    version: text("The Kvorum version that the members run. If the versions differ, the lowest."),
    etcdVersion: text("The etcd version that the members are compatible with. If the versions differ, the lowest."),
    storageVersion: text("The etcd storage version of the data: the highest among the members that respond."),
    pinnedImage: {
      type: "object",
      description:
        "The last image other than the operator's that the spec has named and a member has run. It decides whether the operator's image may write a restore's data.",
      required: ["name", "dataFormat"],
      properties: { name: text("The image."), dataFormat: int64("The data format that its members have reported.") },
    },
    endpoints: {
      type: "object",
      description: "The addresses of the cluster.",
      required: ["client"],
      properties: {
        client: text("The client URL inside the Kubernetes cluster, for example for etcdctl --endpoints."),
        external: text(
          "The client URLs outside the Kubernetes cluster: the load balancer's address, or the members' nodes with the node port. Absent if spec.service.type is ClusterIP or no address is assigned yet.",
        ),
      },
    },
    protectSurvivors: flag(
      "The value of spec.disruption.protectSurvivors if that is unset. It is decided at creation.",
    ),
    restricted: flag(
      "Whether the operator maintains a NetworkPolicy for the members, unless spec.access.networkPolicy is None.",
    ),
    tls: {
      type: "object",
      description: "The state of TLS between clients and members.",
      required: ["mode"],
      properties: {
        mode: TLS_MODE_STATUS,
        plainConnections: int64(
          "In mode Optional, the number of open plaintext client connections, which mode Required would close. Absent unless every member has responded.",
        ),
        notice: text(
          "What an adoption changed for clients, such as a new CA. Shown until spec.bootstrap.adopt is removed.",
        ),
        renewalAt: time("When the next automatic certificate renewal is due."),
        expiresAt: time("When the first certificate expires unless it is renewed."),
        authorityChange: {
          type: "string",
          description:
            "The phase of a CA rotation. Announcing: some Secrets do not trust the new CA yet. Introducing: all Secrets trust it, and applications have 90 days to load it. Retiring: the new CA signs certificates, and a previous CA is still trusted.",
          enum: ["Announcing", "Introducing", "Retiring"],
        },
      },
    },
    auth: {
      type: "object",
      description:
        "The state of authentication. The operator checks it if spec.auth is set, if the cluster has EtcdUsers, before it disables TLS, and before a restore in place.",
      required: ["enabled"],
      properties: { enabled: flag("Whether authentication is enabled.") },
    },
    authFromStandby: flag(
      "True from the time as a standby until spec.auth.enabled has matched the new primary's data. Meanwhile, the operator does not apply that field.",
    ),
    deletedUsers: {
      type: "array",
      description:
        "The last users that were deleted with their EtcdUsers since this site became the primary. A failover deletes them in the standby too.",
      maxItems: MAX_DELETED_USERS,
      "x-kubernetes-list-type": "atomic",
      items: { type: "string", maxLength: 253 },
    },
    pendingAccess: PENDING_ACCESS,
    operation: OPERATION,
    members: {
      type: "array",
      description: "The members, one entry per pod.",
      maxItems: 32,
      "x-kubernetes-list-type": "map",
      "x-kubernetes-list-map-keys": ["name"],
      items: MEMBER,
    },
    lastBackup: {
      type: "object",
      description: "The most recent successful backup.",
      required: ["name", "revision", "time"],
      properties: {
        name: text("The name of the EtcdBackup."),
        revision: int64("The revision of the snapshot."),
        time: time("When the backup completed."),
      },
    },
    // The operator keeps the conditions that another release or another controller has added, so they need room too.
    conditions: { ...CONDITIONS, maxItems: 2 * Object.keys(CLUSTER_CONDITIONS).length },
  },
  "x-kubernetes-validations": [
    {
      rule: "!has(oldSelf.clusterID) || (has(self.clusterID) ? self.clusterID == oldSelf.clusterID : (has(self.seeding) && has(self.seeding.request) && !has(oldSelf.seeding)) || (has(self.takeOver) && self.takeOver.phase == 'GivenBack'))",
      message:
        "clusterID can change only when an in-place restore or a recovery starts, because it identifies the cluster's data",
      fieldPath: ".clusterID",
    },
  ],
} as const satisfies Schema;

/** The observed state of an EtcdCluster. */
export type EtcdClusterStatus = FromSchema<typeof ETCD_CLUSTER_STATUS>;

/** The operation in progress, as recorded in `status.operation`. */
export type ClusterOperation = FromSchema<typeof OPERATION>;

/** The damaged data of a member, as recorded in `status.members[].damage`. */
export type MemberDamage = FromSchema<typeof DAMAGE>;

/** One entry of `status.members`. */
export type MemberStatus = FromSchema<typeof MEMBER>;
