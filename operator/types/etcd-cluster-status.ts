import { CONDITIONS } from "./condition.ts";
import { referenceTo } from "./reference.ts";
import type { FromSchema, Schema } from "./schema.ts";
import { count, counter, flag, text, time } from "./status-fields.ts";
import { TLS_MODE_NOW } from "./tls-schema.ts";

const OPERATION = {
  type: "object",
  description:
    "The one operation in flight. It is written down before it acts, so that a new operator goes on with it.",
  required: ["type", "phase", "target", "startedAt", "attempt"],
  properties: {
    type: {
      type: "string",
      description: "What is being done.",
      enum: ["Bootstrap", "ScaleUp", "ScaleDown", "Replace", "Rollout", "Hibernate", "Resume", "Delete"],
    },
    phase: text("Its step in hand."),
    target: text("The pod that it is about; the cluster's name where it is about all of them."),
    memberID: text("The member that it is about, in hex."),
    podUid: text("UID of the pod that was given leave to join as that member."),
    startedAt: time("When it began."),
    attempt: count("How often this step has been tried, from 1."),
  },
} as const satisfies Schema;

const RESTORING = {
  type: "object",
  description: "The restore in place that is under way. It is written down before the pods stop.",
  required: ["restoreUID", "storeRef", "key", "startedAt"],
  properties: {
    restoreUID: text("UID of the EtcdRestore; for a recovery, a name that is used only once."),
    recoveryID: text("Digest of the spec.recovery that asked for it, if one did."),
    volumes: {
      type: "array",
      description: "In a recovery: the ordinals of the members that did not run. Their volumes are backed up first.",
      maxItems: 32,
      items: counter("An ordinal."),
      "x-kubernetes-list-type": "atomic",
    },
    storeRef: referenceTo("The EtcdBackupStore that holds the snapshot."),
    key: text("Its key in the store."),
    sha256: text("Checksum of its bytes."),
    startedAt: time("When it began."),
    formerClusterID: text(
      "Id of the cluster that was there before, in hex: it goes on if the restore fails. Missing if another restore has taken its data away already.",
    ),
    formerLife: text("What the volumes belonged to before, if that was not the UID of this object."),
  },
} as const satisfies Schema;

const MEMBER = {
  type: "object",
  required: ["name", "phase", "healthy"],
  properties: {
    name: text("Name of the pod."),
    id: text("Id of the member, in hex, as etcdctl prints it."),
    role: {
      type: "string",
      description: "Its part in the cluster: a Learner receives the data and has no vote yet.",
      enum: ["Leader", "Follower", "Learner"],
    },
    phase: {
      type: "string",
      description:
        "Missing: a member without a pod. Unreachable: does not answer. Waiting: for leave to start. Running.",
      enum: ["Missing", "Unreachable", "Waiting", "Running"],
    },
    healthy: flag("Whether it answers a linearizable read."),
    version: text("Release of Kvorum that it runs."),
    dbSizeBytes: counter("Size of its data."),
    dbSizeInUseBytes: counter("Size of its data without what a defragmentation would free."),
    revision: counter("Its revision. Without a quorum, the last one that was recorded stays."),
    lastContactTime: time("When it was found to have lost contact with the quorum. Missing while it is healthy."),
    raftTerm: counter("Its raft term."),
    raftIndex: counter("The last entry of its log that is committed."),
    message: text("What is the matter with it, or what it waits for."),
    lastTransitionTime: time("Since when its phase is what it is."),
  },
} as const satisfies Schema;

/** `EtcdCluster.status`. */
export const ETCD_CLUSTER_STATUS = {
  type: "object",
  description: "What the cluster is.",
  // Before the operator has looked, tools that know nothing of this kind take it for not ready (kstatus).
  default: { observedGeneration: -1 },
  properties: {
    observedGeneration: counter("The metadata.generation that this status is about."),
    replicas: count("Number of pods."),
    readyReplicas: count("Number of pods that serve."),
    selector: text("Label selector of the pods, for the scale subresource."),
    voters: count("Number of members that vote."),
    learners: count("Number of members that still catch up."),
    volumeSize: {
      type: "string",
      maxLength: 32,
      description: "Size that the members' volumes were granted; the smallest one while they differ.",
    },
    clusterID: text("Id of the cluster, in hex. It changes only with a restore in place."),
    life: text("What the members' volumes belong to, after a restore in place; before it, the UID of this object."),
    restoring: RESTORING,
    highestRevision: counter(
      "The highest revision that was ever recorded here. A restore in place begins far above it, whichever disks are lost.",
    ),
    quorumLostAt: time("When the quorum was found to be lost. Missing while the cluster serves."),
    seed: {
      type: "object",
      description:
        "The pod that was given leave to found the cluster. Written before the leave is sent: it is given once.",
      required: ["podUid", "grantedAt", "started"],
      properties: {
        podUid: text("UID of the pod."),
        grantedAt: time("When the leave was given."),
        started: flag("Whether it has been seen running."),
      },
    },
    leader: text("The pod that leads."),
    version: text("Release of Kvorum that all members run; the lowest one while they differ."),
    etcdVersion: text("Release of etcd that the members stand in for; the lowest one while they differ."),
    storageVersion: text("Release of etcd that the data need; the highest one among the members that answer."),
    endpoints: {
      type: "object",
      description: "How to reach the cluster.",
      required: ["client"],
      properties: {
        client: text("What a client types, for instance after etcdctl --endpoints."),
        external: text(
          "What a client outside of the Kubernetes cluster types: the address of the load balancer, or the nodes that members run on with their port. Missing with spec.service.type ClusterIP, and until there is an address.",
        ),
      },
    },
    restricted: flag("Whether the members stay behind a NetworkPolicy unless spec.access.networkPolicy is None."),
    tls: {
      type: "object",
      description: "TLS between clients and members.",
      required: ["mode"],
      properties: {
        mode: TLS_MODE_NOW,
        plainConnections: counter(
          "With mode Optional: open connections of clients without TLS, which Required would cut off. Missing unless every member has answered.",
        ),
        notice: text(
          "What an adoption has changed for clients, such as a new CA. It stays until spec.bootstrap.adopt is removed.",
        ),
        renewalAt: time("When the next of the certificates is renewed, all by itself."),
        expiresAt: time("When the first of them expires if it is not."),
        authorityChange: {
          type: "string",
          description:
            "How far a change of authority is. Announcing: not all Secrets trust the new one yet. Introducing: they do, and applications have 90 days to read it. Retiring: it signs, and a former one is still trusted.",
          enum: ["Announcing", "Introducing", "Retiring"],
        },
      },
    },
    auth: {
      type: "object",
      description:
        "Authentication, as far as the operator has to know: because of spec.auth, or before TLS is turned off.",
      required: ["enabled"],
      properties: { enabled: flag("Whether it is on.") },
    },
    operation: OPERATION,
    members: {
      type: "array",
      description: "The members, one entry a pod.",
      maxItems: 32,
      "x-kubernetes-list-type": "map",
      "x-kubernetes-list-map-keys": ["name"],
      items: MEMBER,
    },
    lastBackup: {
      type: "object",
      description: "The newest backup that succeeded.",
      required: ["name", "revision", "time"],
      properties: {
        name: text("Name of the EtcdBackup."),
        revision: counter("Revision that it holds."),
        time: time("When it was complete."),
      },
    },
    conditions: CONDITIONS,
  },
  "x-kubernetes-validations": [
    {
      rule: "!has(oldSelf.clusterID) || (has(self.clusterID) ? self.clusterID == oldSelf.clusterID : has(self.restoring) && (!has(oldSelf.restoring) || self.restoring.restoreUID != oldSelf.restoring.restoreUID))",
      message: "clusterID changes only when a restore in place begins: the cluster's data belong to it",
      fieldPath: ".clusterID",
    },
  ],
} as const satisfies Schema;

/** What a cluster is. */
export type EtcdClusterStatus = FromSchema<typeof ETCD_CLUSTER_STATUS>;

/** The operation in flight, as `status.operation` has it. */
export type ClusterOperation = FromSchema<typeof OPERATION>;

/** One member, as `status.members` has it. */
export type MemberStatus = FromSchema<typeof MEMBER>;
