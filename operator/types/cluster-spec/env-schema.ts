import { NAME_REFERENCE } from "../schema/reference.ts";
import type { FromSchema, Schema } from "../schema/schema.ts";

/** The variables that the operator or the image sets, or that decide which code runs and where it writes. */
const RESERVED_NAMES = ["POD_NAME", "POD_NAMESPACE", "POD_UID", "PATH", "TMPDIR", "NOTIFY_SOCKET"];
/** The prefixes of the variables that configure Kvorum, Node, its libraries and the clients of the backup stores. */
const RESERVED_PREFIXES = ["KVORUM_", "NODE_", "UV_", "MALLOC_", "LD_", "OPENSSL_", "AWS_", "AZURE_"];
/** The usual names for the Kubernetes node's name and address. Node.js reads neither. */
const KUBERNETES_NODE_NAMES = ["NODE_NAME", "NODE_IP"];

const KEY_REFERENCE = {
  type: "object",
  required: ["name", "key"],
  properties: {
    name: NAME_REFERENCE.properties.name,
    key: { type: "string", description: "The key that holds the value.", minLength: 1, maxLength: 253 },
    optional: { type: "boolean", description: "Whether the pod starts even if the object or the key is missing." },
  },
} as const satisfies Schema;

const VALUE_FROM = {
  type: "object",
  description: "The source of the value: fieldRef, resourceFieldRef, configMapKeyRef or secretKeyRef.",
  properties: {
    fieldRef: {
      type: "object",
      description: "A field of the pod.",
      required: ["fieldPath"],
      properties: {
        apiVersion: { type: "string", description: "The version of the path. Defaults to v1.", maxLength: 16 },
        fieldPath: { type: "string", description: "The path, such as spec.nodeName.", minLength: 1, maxLength: 512 },
      },
    },
    resourceFieldRef: {
      type: "object",
      description: "A resource request or limit of the container.",
      required: ["resource"],
      properties: {
        resource: { type: "string", description: "The resource, such as limits.memory.", minLength: 1, maxLength: 64 },
        divisor: { "x-kubernetes-int-or-string": true, description: "The unit, such as 1Mi.", maxLength: 32 },
      },
    },
    configMapKeyRef: { ...KEY_REFERENCE, description: "A key of a ConfigMap." },
    secretKeyRef: { ...KEY_REFERENCE, description: "A key of a Secret." },
  },
  "x-kubernetes-validations": [
    {
      rule: "[has(self.fieldRef), has(self.resourceFieldRef), has(self.configMapKeyRef), has(self.secretKeyRef)].exists_one(isSet, isSet)",
      message: "set exactly one of fieldRef, resourceFieldRef, configMapKeyRef and secretKeyRef",
    },
  ],
} as const satisfies Schema;

const celList = (names: readonly string[]): string => `[${names.map((name) => `'${name}'`).join(", ")}]`;

/** The schema of `spec.env`. */
export const ENV = {
  type: "array",
  description:
    "Environment variables for the members and the cluster's Jobs. A value in server.extraArgs can refer to one as $(NAME). A change restarts the members one at a time.",
  maxItems: 32,
  "x-kubernetes-list-type": "map",
  "x-kubernetes-list-map-keys": ["name"],
  items: {
    type: "object",
    required: ["name"],
    properties: {
      name: {
        type: "string",
        description: "The name of the variable.",
        maxLength: 128,
        "x-kubernetes-validations": [
          {
            rule: "self.matches('^[A-Za-z_][A-Za-z0-9_]*$')",
            message: "must be a variable name of letters, digits and '_', such as TZ",
          },
          {
            rule: "!self.startsWith('ETCD_')",
            message: "a variable that starts with ETCD_ sets a server flag: use spec.server or its extraArgs instead",
          },
          {
            rule: `self in ${celList(KUBERNETES_NODE_NAMES)} || !(self in ${celList(RESERVED_NAMES)} || self.matches('^(${RESERVED_PREFIXES.join("|")})'))`,
            message: `remove the variables that the operator manages: ${[...RESERVED_NAMES, ...RESERVED_PREFIXES.map((prefix) => `${prefix}*`)].join(", ")} (${KUBERNETES_NODE_NAMES.join(" and ")} are allowed)`,
          },
        ],
      },
      value: { type: "string", description: "The value. $(NAME) refers to an earlier variable.", maxLength: 4096 },
      valueFrom: VALUE_FROM,
    },
    "x-kubernetes-validations": [
      { rule: "!has(self.value) || !has(self.valueFrom)", message: "set either value or valueFrom, not both" },
    ],
  },
} as const satisfies Schema;

/** A variable in `spec.env`. */
export type UserEnvVar = FromSchema<typeof ENV>[number];
