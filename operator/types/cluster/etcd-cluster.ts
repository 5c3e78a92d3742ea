import { CLUSTER_CONDITIONS } from "./cluster-condition-types.ts";
import { ETCD_CLUSTER_SPEC } from "./etcd-cluster-spec.ts";
import type { EtcdClusterSpec } from "./etcd-cluster-spec.ts";
import { ETCD_CLUSTER_STATUS } from "./etcd-cluster-status.ts";
import type { EtcdClusterStatus } from "./etcd-cluster-status.ts";
import { AGE_COLUMN, conditionColumn } from "../kind.ts";
import type { KindDefinition } from "../kind.ts";
import { nameRule } from "../schema/name-rule.ts";
import type { CustomResource } from "../object-meta.ts";
import { POLICY_FLAG_RULES } from "../cluster-spec/server-flags.ts";
import { STORAGE_DOWNGRADE_RULE } from "../cluster-spec/server-schema.ts";
import type { Rule } from "../schema/schema.ts";
import { DATA_FITS_RULE, NO_VOLUME_SHRINK_RULE } from "../cluster-spec/storage-schema.ts";
import { TAKE_OVER_IN_PROGRESS_RULE } from "../cluster-spec/takeover-schema.ts";
import { PARTNER_RULES } from "../cluster-spec/partner-schema.ts";

/**
 * The maximum length of a cluster's name. The StatefulSet controller labels pods with the cluster's name, a dash and a
 * hash of ten characters, and a label value has at most 63 characters.
 */
export const CLUSTER_NAME_MAX = 52;

/**
 * Rejects reserved names for new clusters only. The rule recognizes a new cluster by its missing status: the API server
 * drops the status on creation, and applies a default status to stored objects. (`optionalOldSelf` would require
 * Kubernetes 1.30.) Adoption is exempt, because the volumes of a deleted cluster can be adopted only under its original
 * name.
 */
const RESERVED_NAME_RULE: Rule = {
  rule: "!(self.metadata.name in ['default', 'kubernetes']) || has(self.status) || (has(self.spec.bootstrap) && has(self.spec.bootstrap.adopt))",
  message:
    "a new EtcdCluster cannot be named default or kubernetes, because Kubernetes uses these names for its own objects: choose another name, or set spec.bootstrap.adopt to adopt a deleted cluster",
};

/** A cluster of Kvorum servers. */
export type EtcdCluster = CustomResource<"EtcdCluster", EtcdClusterSpec, EtcdClusterStatus>;

/** The definition from which the EtcdCluster CRD is generated. */
export const ETCD_CLUSTER: KindDefinition = {
  kind: "EtcdCluster",
  plural: "etcdclusters",
  singular: "etcdcluster",
  shortNames: ["etcd"],
  schema: {
    type: "object",
    description: "EtcdCluster is a cluster of etcd-compatible Kvorum servers.",
    required: ["spec"],
    properties: { spec: ETCD_CLUSTER_SPEC, status: ETCD_CLUSTER_STATUS },
    "x-kubernetes-validations": [
      nameRule(
        "EtcdCluster",
        CLUSTER_NAME_MAX,
        "the names of its pods and Services are derived from it, such as NAME-0 and NAME-client",
      ),
      TAKE_OVER_IN_PROGRESS_RULE,
      ...PARTNER_RULES,
      RESERVED_NAME_RULE,
      NO_VOLUME_SHRINK_RULE,
      DATA_FITS_RULE,
      STORAGE_DOWNGRADE_RULE,
      ...POLICY_FLAG_RULES,
    ],
  },
  columns: [
    { name: "Replicas", type: "integer", jsonPath: ".spec.replicas", description: "The desired number of members." },
    {
      name: "Ready",
      type: "integer",
      jsonPath: ".status.readyReplicas",
      description: "The number of members that serve clients.",
    },
    { name: "Leader", type: "string", jsonPath: ".status.leader", description: "The pod that is the leader." },
    { name: "Version", type: "string", jsonPath: ".status.version", description: "The Kvorum version." },
    conditionColumn("Available", CLUSTER_CONDITIONS.Available),
    conditionColumn("Degraded", CLUSTER_CONDITIONS.Degraded),
    {
      name: "Operation",
      type: "string",
      jsonPath: ".status.operation.type",
      description: "The operation in progress.",
    },
    {
      name: "LastBackup",
      type: "date",
      jsonPath: ".status.lastBackup.time",
      description: "Time since the last backup.",
    },
    AGE_COLUMN,
    {
      name: "Endpoint",
      type: "string",
      jsonPath: ".status.endpoints.client",
      description: "The client URL.",
      priority: 1,
    },
    {
      name: "Message",
      type: "string",
      jsonPath: '.status.conditions[?(@.type=="Ready")].message',
      description: "The message of the Ready condition.",
      priority: 1,
    },
  ],
  scale: {
    specReplicasPath: ".spec.replicas",
    statusReplicasPath: ".status.replicas",
    labelSelectorPath: ".status.selector",
  },
};
