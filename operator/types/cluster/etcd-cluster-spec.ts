import { MIN_BYTES_PER_IO_THREAD } from "../../../server/lib/memory/limits.ts";
import { ACCESS } from "../cluster-spec/access-schema.ts";
import { AUTH, AUTH_REQUIRES_TLS_RULE } from "../cluster-spec/auth-schema.ts";
import { AUTO_REPLACE } from "../cluster-spec/auto-replace-schema.ts";
import { MAINTENANCE } from "../cluster-spec/maintenance-schema.ts";
import { IMAGE } from "../cluster-spec/member-image-schema.ts";
import { POD_METADATA } from "../cluster-spec/pod-metadata-schema.ts";
import { AUDIT, LIMITS } from "../cluster-spec/policy-schema.ts";
import { referenceTo } from "../schema/reference.ts";
import { RESOURCES, SCHEDULING } from "../cluster-spec/scheduling-schema.ts";
import type { FromSchema, InputOf, Rule, Schema } from "../schema/schema.ts";
import { SERVER } from "../cluster-spec/server-schema.ts";
import { EXPOSURE_TLS_RULE, SERVICE } from "../cluster-spec/service-schema.ts";
import { STORAGE } from "../cluster-spec/storage-schema.ts";
import { TLS } from "../cluster-spec/tls-schema.ts";
import { TAKE_OVER } from "../cluster-spec/takeover-schema.ts";
import { ENV } from "../cluster-spec/env-schema.ts";
import { INHERITED_METADATA } from "../cluster-spec/inherited-metadata-schema.ts";
import { MEMBER_SERVICE_ACCOUNT, POD_SECURITY_CONTEXT } from "../cluster-spec/pod-identity-schema.ts";
import { CONNECTION_USER } from "../user/rights-schema.ts";
import { PARTNER } from "../cluster-spec/partner-schema.ts";

/**
 * The maximum number of members in a cluster. Every write waits for a majority, so more members would only slow down
 * writes.
 */
export const MAX_REPLICAS = 7;

const DISRUPTION = {
  type: "object",
  description: "Limits on voluntary disruptions, such as node drains.",
  default: {},
  properties: {
    podDisruptionBudget: {
      type: "string",
      description:
        "Auto creates a PodDisruptionBudget. With three or more voters, it allows an eviction only if a majority remains. With one or two members, it allows one eviction, unless the node may have the last copy of the data on a local volume. None creates no budget.",
      enum: ["Auto", "None"],
      default: "Auto",
    },
    unhealthyPodEvictionPolicy: {
      type: "string",
      description:
        "Whether a pod that is not ready may be evicted even if the budget allows no disruption. protectSurvivors takes precedence.",
      enum: ["AlwaysAllow", "IfHealthyBudget"],
      default: "AlwaysAllow",
    },
    protectSurvivors: {
      type: "boolean",
      description:
        "Whether the budget blocks the eviction of the remaining members while a cluster of three or more voters has no quorum, or has at most one member without damaged data. If unset, status.protectSurvivors decides, which is true for a new cluster. Only an explicit false gives up the last copy on a local volume.",
    },
  },
} as const satisfies Schema;

const BOOTSTRAP = {
  type: "object",
  description: "The source of a new cluster's data.",
  "x-kubernetes-validations": [
    {
      rule: "has(self.restore) || has(self.adopt) || has(self.takeOver)",
      message:
        "set restore to start from a snapshot, or adopt to reuse the volumes of a deleted cluster, or takeOver to join a running etcd",
    },
    {
      rule: "!has(self.restore) || !has(self.takeOver)",
      message: "restore and takeOver exclude each other: remove one",
    },
  ],
  properties: {
    adopt: {
      type: "string",
      description:
        "Adopts the volumes that a deleted EtcdCluster of the same name left behind. Set it to that cluster's UID, which is in the label kvorum.io/cluster-uid of its PVCs. The cluster's other objects are also adopted if they have no owner. If adopt is set, restore is ignored.",
      minLength: 1,
      maxLength: 63,
    },
    takeOver: TAKE_OVER,
    restore: {
      type: "object",
      description: "Bootstraps the cluster from a snapshot. An EtcdRestore sets this field for you.",
      required: ["storeRef", "key"],
      properties: {
        storeRef: referenceTo("The EtcdBackupStore that holds the snapshot."),
        key: {
          type: "string",
          description: "The snapshot's key, relative to the store's prefix or path.",
          minLength: 1,
          maxLength: 1024,
        },
        bumpRevision: {
          type: "boolean",
          description:
            "Unless this is false, the new cluster starts one billion revisions above the highest that is known of the original, and the older revisions count as compacted. Clients of the original then list again.",
        },
        sha256: {
          type: "string",
          description: "The expected SHA-256 checksum of the snapshot. Not checked if unset.",
          maxLength: 64,
          "x-kubernetes-validations": [
            {
              rule: "self.matches('^[0-9a-f]{64}$')",
              message: "must be 64 lower-case hex digits, as printed by sha256sum",
            },
          ],
        },
      },
    },
  },
} as const satisfies Schema;

const RECOVERY = {
  type: "object",
  description:
    "Rebuilds a cluster from one member after a permanent loss of quorum. On a standby, this is the failover. Writes that this member does not have are lost. The RecoveryPossible condition shows the values to set.",
  required: ["quorumLostAt"],
  properties: {
    member: {
      type: "string",
      description: "The pod whose data the cluster keeps. Defaults to the one with the newest data.",
      minLength: 1,
      maxLength: 63,
    },
    insteadOf: {
      type: "string",
      description:
        "If another pod has newer data than member, or its backup fails, the recovery waits until this field names that pod. Separate several pods with commas.",
      minLength: 1,
      maxLength: 512,
    },
    quorumLostAt: {
      type: "string",
      format: "date-time",
      description:
        "The value of status.quorumLostAt. It ties the request to the current outage, so a request left in a manifest has no effect in a later one.",
    },
    storeRef: referenceTo(
      "The EtcdBackupStore that receives a snapshot of every surviving member before any pod is stopped. Without it, a standby promotes the member on its own volume. Any other cluster needs it.",
    ),
    attempt: {
      type: "integer",
      format: "int32",
      description: "Increase this number to restart the recovery with new snapshots.",
      default: 1,
    },
  },
} as const satisfies Schema;

const QUOTA_LIMIT_RULE: Rule = {
  rule: "!has(self.server.quotaBackendBytes) || !isQuantity(string(self.server.quotaBackendBytes)) || !isQuantity(string(self.storage.size)) || (quantity(string(self.server.quotaBackendBytes)).isGreaterThan(quantity('0')) && !quantity(string(self.server.quotaBackendBytes)).add(quantity(string(self.server.quotaBackendBytes))).isGreaterThan(quantity(string(self.storage.size))))",
  message:
    "server.quotaBackendBytes must be greater than 0 and at most half of storage.size: lower the quota, or increase storage.size",
  fieldPath: ".server.quotaBackendBytes",
};

const MEMORY_LIMIT = "string(self.resources.limits['memory'])";

/** A member exits if its I/O threads would take more than half of its memory. */
const IO_THREADS_RULE: Rule = {
  rule: `!has(self.server.ioThreads) || !has(self.resources) || !has(self.resources.limits) || !('memory' in self.resources.limits) || !isQuantity(${MEMORY_LIMIT}) || quantity(${MEMORY_LIMIT}).sub(self.server.ioThreads * ${String(MIN_BYTES_PER_IO_THREAD)}).compareTo(quantity('0')) >= 0`,
  message: `each I/O thread needs ${String(MIN_BYTES_PER_IO_THREAD / 2 ** 20)}Mi of resources.limits.memory: use fewer threads, or increase the limit`,
  fieldPath: ".server.ioThreads",
};

const AUTO_GROW_QUOTA_RULE: Rule = {
  rule: "!has(self.storage.autoGrow) || !has(self.server.quotaBackendBytes)",
  message: "storage.autoGrow keeps the quota at half of the volume: remove server.quotaBackendBytes",
  fieldPath: ".storage.autoGrow",
};

const FINAL_BACKUP_STORE_RULE: Rule = {
  rule: "self.deletionPolicy != 'SnapshotThenDelete' || has(self.finalBackup)",
  message:
    "deletionPolicy SnapshotThenDelete requires a backup store: set spec.finalBackup.storeRef.name, or choose another deletionPolicy",
  fieldPath: ".deletionPolicy",
};

/**
 * The fields that an EtcdRestore may set on the cluster that it creates. It omits the fields that the restore itself
 * controls.
 */
export const ETCD_CLUSTER_TEMPLATE = {
  type: "object",
  properties: {
    replicas: {
      type: "integer",
      format: "int32",
      description:
        "The number of members, 0 to 7. 0 hibernates the cluster: no pods run, and the data and the cluster ID are kept.",
      default: 3,
      "x-kubernetes-validations": [
        {
          rule: `self >= 0 && self <= ${MAX_REPLICAS}`,
          message: "replicas must be 0 to 7: use 1, 3 or 5, or 0 to hibernate the cluster and keep its data",
        },
      ],
    },
    version: {
      type: "string",
      description:
        "The Kvorum version that the members run, used as the image tag. Defaults to the operator's version.",
      maxLength: 64,
      "x-kubernetes-validations": [
        {
          rule: "self.matches('^[0-9]+[.][0-9]+[.][0-9]+(-[0-9A-Za-z.-]+)?$')",
          message: "must be a Kvorum version such as 0.2.0; omit it to use the operator's version",
        },
      ],
    },
    image: IMAGE,
    storage: STORAGE,
    server: SERVER,
    maintenance: MAINTENANCE,
    autoReplace: AUTO_REPLACE,
    resources: {
      ...RESOURCES,
      description:
        "Resource requests and limits of each member's container. A new cluster requests cpu: 100m and memory: 256Mi, unless this field has a value for that resource, or a LimitRange would refuse the request.",
    },
    scheduling: SCHEDULING,
    podMetadata: POD_METADATA,
    inheritedMetadata: INHERITED_METADATA,
    podSecurityContext: POD_SECURITY_CONTEXT,
    serviceAccount: MEMBER_SERVICE_ACCOUNT,
    env: ENV,
    disruption: DISRUPTION,
    service: SERVICE,
    access: ACCESS,
    tls: TLS,
    auth: AUTH,
    connectionUser: CONNECTION_USER,
    limits: LIMITS,
    audit: AUDIT,
    deletionPolicy: {
      type: "string",
      description:
        "What happens to the data when this object is deleted. Retain keeps the members' PVCs, Delete deletes them, and SnapshotThenDelete deletes them after a final backup.",
      enum: ["Retain", "Delete", "SnapshotThenDelete"],
      default: "Retain",
    },
    finalBackup: {
      type: "object",
      description: "The final backup for deletionPolicy SnapshotThenDelete.",
      required: ["storeRef"],
      properties: { storeRef: referenceTo("The EtcdBackupStore that stores the final backup.") },
    },
  },
  "x-kubernetes-validations": [
    QUOTA_LIMIT_RULE,
    IO_THREADS_RULE,
    AUTO_GROW_QUOTA_RULE,
    FINAL_BACKUP_STORE_RULE,
    AUTH_REQUIRES_TLS_RULE,
    EXPOSURE_TLS_RULE,
  ],
} as const satisfies Schema;

/** `EtcdCluster.spec`. */
export const ETCD_CLUSTER_SPEC = {
  ...ETCD_CLUSTER_TEMPLATE,
  description: "The desired state of the cluster.",
  properties: {
    ...ETCD_CLUSTER_TEMPLATE.properties,
    bootstrap: BOOTSTRAP,
    partner: PARTNER,
    recovery: RECOVERY,
    ignoreSuccessor: {
      type: "string",
      description:
        "The ID of the cluster that has replaced this site in a failover. Set it only if that cluster is lost or stopped for good: this site then starts as a primary again, without that cluster's writes, and above its revisions.",
      maxLength: 16,
      pattern: "^[0-9a-f]+$",
    },
    paused: {
      type: "boolean",
      description: "If true, the operator makes no changes to the cluster. It still updates the status.",
      default: false,
    },
  },
  "x-kubernetes-validations": [
    QUOTA_LIMIT_RULE,
    IO_THREADS_RULE,
    AUTO_GROW_QUOTA_RULE,
    FINAL_BACKUP_STORE_RULE,
    AUTH_REQUIRES_TLS_RULE,
    EXPOSURE_TLS_RULE,
    {
      rule: "(has(self.bootstrap) && has(self.bootstrap.restore)) == (has(oldSelf.bootstrap) && has(oldSelf.bootstrap.restore)) && (!has(self.bootstrap) || !has(self.bootstrap.restore) || self.bootstrap.restore == oldSelf.bootstrap.restore)",
      message:
        "bootstrap.restore is immutable after the cluster is created: create another EtcdCluster or an EtcdRestore",
      fieldPath: ".bootstrap",
    },
  ],
} as const satisfies Schema;

/** The spec of an EtcdCluster, with defaults applied. */
export type EtcdClusterSpec = FromSchema<typeof ETCD_CLUSTER_SPEC>;

/** The spec of an EtcdCluster as a user writes it, before defaults are applied. */
export type EtcdClusterSpecInput = InputOf<typeof ETCD_CLUSTER_SPEC>;

/** The subset of the spec that an EtcdRestore accepts as a template. */
export type EtcdClusterTemplate = FromSchema<typeof ETCD_CLUSTER_TEMPLATE>;
