import { CONDITIONS } from "../condition.ts";
import { MAX_REPLICAS } from "../cluster/etcd-cluster-spec.ts";
import { AGE_COLUMN, conditionColumn, type KindDefinition } from "../kind.ts";
import { nameRule } from "../schema/name-rule.ts";
import { clusterSecretNames } from "../names.ts";
import type { CustomResource } from "../object-meta.ts";
import { referenceTo } from "../schema/reference.ts";
import type { FromSchema, InputOf, Schema } from "../schema/schema.ts";
import { int64, text } from "../schema/status-fields.ts";
import { RIGHTS } from "./rights-schema.ts";
import { APPLY_ANNOTATION, MEMBER_NAME_PREFIX, ROOT_USER } from "./user-names.ts";

/** `EtcdUser.spec`. */
export const ETCD_USER_SPEC = {
  type: "object",
  description: "The user's cluster and permissions.",
  required: ["clusterRef"],
  properties: {
    clusterRef: referenceTo(
      "The EtcdCluster to create the user in. The cluster must have TLS enabled, which is the default.",
    ),
    name: {
      type: "string",
      description:
        "The user name in etcd and in the certificate. Defaults to this object's name. A name that begins with 'client of ' needs the cluster's spec.connectionUser.",
      maxLength: 64,
      "x-kubernetes-validations": [
        {
          rule: "self.matches('^[A-Za-z0-9]([-A-Za-z0-9 ._:@]*[A-Za-z0-9])?$')",
          message:
            "name must consist of letters, digits, spaces and '-', '.', '_', ':', '@', such as shop or client of db",
        },
        {
          rule: `!self.startsWith('${MEMBER_NAME_PREFIX}')`,
          message: "this name is reserved for the members' certificates: choose another name",
        },
      ],
    },
    login: {
      type: "string",
      description:
        "How the user authenticates. Certificate (the default): the certificate identifies the user. Password: the Secret also contains username and password, and its certificate identifies no user, as clients of the JSON gateway require.",
      enum: ["Certificate", "Password"],
    },
    drift: {
      type: "string",
      description:
        "What happens if the user's roles or permissions are changed directly in etcd. Repair (the default): the operator reverts the change. Report: the change stays until this spec changes, and the user is not Ready.",
      enum: ["Repair", "Report"],
    },
    ...RIGHTS,
  },
  "x-kubernetes-validations": [
    {
      rule: "self.clusterRef == oldSelf.clusterRef && has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name == oldSelf.name)",
      message: "clusterRef and name are immutable: create another EtcdUser, and delete this one",
    },
    {
      rule: "(has(self.login) && self.login == 'Password') == (has(oldSelf.login) && oldSelf.login == 'Password')",
      message: "login is immutable, because etcd fixes it when the user is created: create another EtcdUser",
    },
  ],
} as const satisfies Schema;

const FROM_STANDBY = {
  type: "object",
  description:
    "The spec and the password that this EtcdUser had while its cluster was a standby. The operator does not apply them, even after a failover. Each is removed once it has matched the new primary's data, or has been changed.",
  required: ["clusterUID"],
  properties: {
    clusterUID: text("The UID of the EtcdCluster that has the standby's data."),
    generation: int64("The metadata.generation of the spec."),
    password: text("A salted digest of the password, or none if the Secret had no password."),
    apply: text(`The value of the annotation ${APPLY_ANNOTATION}. Any other value applies the spec and the password.`),
  },
} as const satisfies Schema;

const GRANTED = {
  type: "object",
  description:
    "What the user of a shared certificate has been granted. It is the limit while the cluster has no spec.connectionUser.",
  required: ["permissions", "roles"],
  properties: {
    permissions: {
      type: "array",
      description: "The permissions, as etcd stores them.",
      // Each of a spec's permissions can overlap each of a limit's.
      maxItems: RIGHTS.permissions.maxItems ** 2,
      "x-kubernetes-list-type": "atomic",
      items: {
        type: "object",
        required: ["access", "key", "rangeEnd"],
        properties: {
          access: RIGHTS.permissions.items.properties.access,
          key: { ...text("The first key, in hex."), maxLength: 8192 },
          rangeEnd: { ...text("The end of the range, in hex."), maxLength: 8192 },
        },
      },
    },
    roles: {
      type: "array",
      description: "The roles, including the user's own.",
      maxItems: RIGHTS.roles.maxItems + 1,
      "x-kubernetes-list-type": "atomic",
      items: text("The name of a role."),
    },
  },
} as const satisfies Schema;

/** `EtcdUser.status`. */
export const ETCD_USER_STATUS = {
  type: "object",
  description: "The observed state of the user.",
  // This default makes generic tools (kstatus) treat the object as not ready until the operator has reconciled it.
  default: { observedGeneration: -1 },
  properties: {
    observedGeneration: int64("The metadata.generation that this status is based on."),
    user: text(
      "The user name in etcd. The operator records it before creating the user, and manages that user from then on.",
    ),
    clusterUID: text("The UID of the EtcdCluster that the user was created in."),
    fromStandby: FROM_STANDBY,
    granted: GRANTED,
    conditions: CONDITIONS,
  },
} as const satisfies Schema;

/** The spec of an EtcdUser, with defaults applied. */
export type EtcdUserSpec = FromSchema<typeof ETCD_USER_SPEC>;

/** The spec of an EtcdUser as a user writes it, before defaults are applied. */
export type EtcdUserSpecInput = InputOf<typeof ETCD_USER_SPEC>;

/** The observed state of an EtcdUser. */
export type EtcdUserStatus = FromSchema<typeof ETCD_USER_STATUS>;

/** `EtcdUser.status.fromStandby`. */
export type FromStandby = FromSchema<typeof FROM_STANDBY>;

/** A user of a cluster, with a dedicated role and certificate. */
export type EtcdUser = CustomResource<"EtcdUser", EtcdUserSpec, EtcdUserStatus>;

/**
 * A CEL expression that checks whether the object's name has the suffix of one of a cluster's Secrets. It avoids a
 * regular expression, because an API server that assumes no length limit for names would reject a long pattern as too
 * expensive.
 */
const HAS_CLUSTER_SECRET_SUFFIX = clusterSecretNames("", MAX_REPLICAS)
  .map((suffix) => `self.metadata.name.endsWith('${suffix}')`)
  .join(" || ");

/** The definition from which the EtcdUser CRD is generated. */
export const ETCD_USER: KindDefinition = {
  kind: "EtcdUser",
  plural: "etcdusers",
  singular: "etcduser",
  shortNames: [],
  schema: {
    type: "object",
    description:
      "EtcdUser is an etcd user with a dedicated role. A Secret of the same name holds its certificate. The operator issues it once the cluster has authentication on, or has spec.auth.enabled set to false.",
    required: ["spec"],
    properties: { spec: ETCD_USER_SPEC, status: ETCD_USER_STATUS },
    "x-kubernetes-validations": [
      nameRule("EtcdUser", 63, "it is the default user name in etcd"),
      {
        // Only new objects have no status. Stored objects are exempt, so that their finalizer can still be removed.
        rule: `has(self.status) || !(${HAS_CLUSTER_SECRET_SUFFIX})`,
        message:
          "the user's Secret would have a name that is reserved for an EtcdCluster's Secrets: choose another metadata.name, and set the user name in spec.name",
      },
      {
        rule: `(has(self.spec.name) ? self.spec.name : self.metadata.name) != '${ROOT_USER}'`,
        message: "the user root is reserved for the operator: choose another spec.name",
      },
    ],
  },
  columns: [
    { name: "Cluster", type: "string", jsonPath: ".spec.clusterRef.name", description: "The user's cluster." },
    { name: "User", type: "string", jsonPath: ".status.user", description: "The user name in etcd." },
    conditionColumn("Ready", "Whether the user matches its spec and its Secret exists."),
    AGE_COLUMN,
    {
      name: "Message",
      type: "string",
      jsonPath: '.status.conditions[?(@.type=="Ready")].message',
      description: "The message of the Ready condition.",
      priority: 1,
    },
  ],
};
