import { CONDITIONS } from "./condition.ts";
import { MAX_REPLICAS } from "./etcd-cluster-spec.ts";
import { AGE, conditionColumn, type KindDefinition } from "./kind.ts";
import { nameRule } from "./name-rule.ts";
import { clusterSecretNames } from "./names.ts";
import type { CustomResource } from "./object-meta.ts";
import { referenceTo } from "./reference.ts";
import type { FromSchema, InputOf, Schema } from "./schema.ts";
import { counter, text } from "./status-fields.ts";
import { MEMBER_NAME_PREFIX, ROOT_USER, USER_ROLE_PREFIX } from "./user-names.ts";

const KEY_MAX = 1024;

const KEY = { type: "string", minLength: 1, maxLength: KEY_MAX } as const satisfies Schema;

const PERMISSION = {
  type: "object",
  required: ["access"],
  properties: {
    access: {
      type: "string",
      description: "What the user may do with these keys. Watching is reading, deleting is writing.",
      enum: ["Read", "Write", "ReadWrite"],
    },
    key: { ...KEY, description: "This one key." },
    prefix: { ...KEY, description: "All keys that begin with this, such as /shop/." },
    range: {
      type: "object",
      description: "All keys from one to another, in the order of their bytes.",
      required: ["from", "to"],
      properties: {
        from: { ...KEY, description: "The first key." },
        to: { ...KEY, description: "The key after the last one: it is not in the range." },
      },
      "x-kubernetes-validations": [
        { rule: "self.from < self.to", message: "from must be a key before to: the range would be empty" },
      ],
    },
    everything: {
      type: "boolean",
      description: "All keys.",
      "x-kubernetes-validations": [{ rule: "self", message: "everything is true, or left out" }],
    },
  },
  "x-kubernetes-validations": [
    {
      rule: "(has(self.key) ? 1 : 0) + (has(self.prefix) ? 1 : 0) + (has(self.range) ? 1 : 0) + (has(self.everything) ? 1 : 0) == 1",
      message: "a permission is for one set of keys: write one of key, prefix, range and everything",
    },
  ],
} as const satisfies Schema;

/** `EtcdUser.spec`. */
export const ETCD_USER_SPEC = {
  type: "object",
  description: "Whose user it is, and what it may do.",
  required: ["clusterRef"],
  properties: {
    clusterRef: referenceTo("The EtcdCluster that the user is for. It needs TLS, as new ones have it."),
    name: {
      type: "string",
      description: "Name of the user in etcd, and in its certificate; that of this object when left out.",
      maxLength: 64,
      "x-kubernetes-validations": [
        {
          rule: "self.matches('^[A-Za-z0-9]([-A-Za-z0-9 ._:@]*[A-Za-z0-9])?$')",
          message: "name must be letters, digits, spaces and '-', '.', '_', ':', '@', such as shop or client of db",
        },
        {
          rule: `!self.startsWith('${MEMBER_NAME_PREFIX}')`,
          message: "by that name members know each other: write another one",
        },
      ],
    },
    login: {
      type: "string",
      description:
        "Certificate, if left out: the certificate names the user. Password: the Secret also has username and password, and its certificate names nobody, as clients of the JSON gateway need it.",
      enum: ["Certificate", "Password"],
    },
    drift: {
      type: "string",
      description:
        "What happens when the user's roles or permissions are changed in etcd. Repair, if left out: the change is undone. Report: it stays until this spec changes, and the user is not Ready.",
      enum: ["Repair", "Report"],
    },
    permissions: {
      type: "array",
      description:
        "What the user may do. The operator puts exactly this into a role of the user's own; without any the user may do nothing but what its other roles allow.",
      maxItems: 64,
      "x-kubernetes-list-type": "atomic",
      items: PERMISSION,
    },
    roles: {
      type: "array",
      description: "Further roles of the user, which must exist in etcd. The operator does not change them.",
      maxItems: 32,
      "x-kubernetes-list-type": "set",
      items: {
        type: "string",
        minLength: 1,
        maxLength: 256,
        "x-kubernetes-validations": [
          {
            rule: `!self.startsWith('${USER_ROLE_PREFIX}')`,
            message: "that is the role of another EtcdUser: write its permissions here, too",
          },
        ],
      },
    },
  },
  "x-kubernetes-validations": [
    {
      rule: "self.clusterRef == oldSelf.clusterRef && has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name == oldSelf.name)",
      message: "clusterRef and name of an EtcdUser cannot change: write another EtcdUser, and delete this one",
    },
    {
      rule: "(has(self.login) && self.login == 'Password') == (has(oldSelf.login) && oldSelf.login == 'Password')",
      message: "login cannot change, because etcd decides it when a user is made: write another EtcdUser",
    },
  ],
} as const satisfies Schema;

/** `EtcdUser.status`. */
export const ETCD_USER_STATUS = {
  type: "object",
  description: "What has become of the user.",
  // Before the operator has looked, tools that know nothing of this kind take it for not ready (kstatus).
  default: { observedGeneration: -1 },
  properties: {
    observedGeneration: counter("The metadata.generation that this status is about."),
    user: text("Name of the user in etcd. Written before it is made: from then on it is the operator's."),
    clusterUID: text("UID of the EtcdCluster that it was made in."),
    conditions: CONDITIONS,
  },
} as const satisfies Schema;

/** A user, defaults filled in. */
export type EtcdUserSpec = FromSchema<typeof ETCD_USER_SPEC>;

/** A user, as somebody writes it. */
export type EtcdUserSpecInput = InputOf<typeof ETCD_USER_SPEC>;

/** One entry of `spec.permissions`. */
export type UserPermission = FromSchema<typeof PERMISSION>;

/** What has become of it. */
export type EtcdUserStatus = FromSchema<typeof ETCD_USER_STATUS>;

/** A user of a cluster, with a role and a certificate of its own. */
export type EtcdUser = CustomResource<"EtcdUser", EtcdUserSpec, EtcdUserStatus>;

/** No pattern: an API server that knows no limit for a name would find a long one too costly. */
const LIKE_CLUSTER_SECRET = clusterSecretNames("", MAX_REPLICAS)
  .map((ending) => `self.metadata.name.endsWith('${ending}')`)
  .join(" || ");

/** The kind as the API server learns it. */
export const ETCD_USER: KindDefinition = {
  kind: "EtcdUser",
  plural: "etcdusers",
  singular: "etcduser",
  shortNames: [],
  schema: {
    type: "object",
    description: "A user of a cluster, with a role of its own and a Secret of the same name with its certificate.",
    required: ["spec"],
    properties: { spec: ETCD_USER_SPEC, status: ETCD_USER_STATUS },
    "x-kubernetes-validations": [
      nameRule("EtcdUser", 63, "its user is named after it"),
      {
        // Only new ones have no status. One that is stored has to be able to lose its finalizer.
        rule: `has(self.status) || !(${LIKE_CLUSTER_SECRET})`,
        message:
          "its Secret would have the name of one that an EtcdCluster has: write another name, and spec.name for the user",
      },
      {
        rule: `(has(self.spec.name) ? self.spec.name : self.metadata.name) != '${ROOT_USER}'`,
        message: "root is the operator's own user, who may do everything: write another spec.name",
      },
    ],
  },
  columns: [
    { name: "Cluster", type: "string", jsonPath: ".spec.clusterRef.name", description: "The EtcdCluster." },
    { name: "User", type: "string", jsonPath: ".status.user", description: "Name of the user in etcd." },
    conditionColumn("Ready", "Whether the user is as the spec says, and its Secret is there."),
    AGE,
    {
      name: "Message",
      type: "string",
      jsonPath: '.status.conditions[?(@.type=="Ready")].message',
      description: "What it waits for.",
      priority: 1,
    },
  ],
  hasStatus: true,
};
