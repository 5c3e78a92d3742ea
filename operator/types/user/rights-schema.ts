import type { FromSchema, Schema } from "../schema/schema.ts";
import { CONNECTION_NAME_PREFIX, USER_ROLE_PREFIX } from "./user-names.ts";

const MAX_KEY_LENGTH = 1024;

const KEY = { type: "string", minLength: 1, maxLength: MAX_KEY_LENGTH } as const satisfies Schema;

const PERMISSION = {
  type: "object",
  required: ["access"],
  properties: {
    access: {
      type: "string",
      description: "The access to these keys. Watching requires read access, and deleting requires write access.",
      enum: ["Read", "Write", "ReadWrite"],
    },
    key: { ...KEY, description: "A single key." },
    prefix: { ...KEY, description: "All keys with this prefix, such as /shop/." },
    range: {
      type: "object",
      description: "A range of keys, in byte order.",
      required: ["from", "to"],
      properties: {
        from: { ...KEY, description: "The start of the range (inclusive)." },
        to: { ...KEY, description: "The end of the range (exclusive)." },
      },
      "x-kubernetes-validations": [
        { rule: "self.from < self.to", message: "from must sort before to, or the range is empty" },
      ],
    },
    everything: {
      type: "boolean",
      description: "All keys.",
      "x-kubernetes-validations": [{ rule: "self", message: "everything must be true or omitted" }],
    },
  },
  "x-kubernetes-validations": [
    {
      rule: "(has(self.key) ? 1 : 0) + (has(self.prefix) ? 1 : 0) + (has(self.range) ? 1 : 0) + (has(self.everything) ? 1 : 0) == 1",
      message: "a permission must set exactly one of key, prefix, range and everything",
    },
  ],
} as const satisfies Schema;

/** The fields of an EtcdUser that give it rights. */
export const RIGHTS = {
  permissions: {
    type: "array",
    description:
      "The user's permissions. The operator keeps exactly these in a role dedicated to the user. Without them, the user has only the permissions of its other roles.",
    maxItems: 64,
    "x-kubernetes-list-type": "atomic",
    items: PERMISSION,
  },
  roles: {
    type: "array",
    description:
      "Additional roles to grant to the user. They must exist in etcd, and the operator does not modify them.",
    maxItems: 32,
    "x-kubernetes-list-type": "set",
    items: {
      type: "string",
      minLength: 1,
      maxLength: 256,
      "x-kubernetes-validations": [
        {
          rule: `!self.startsWith('${USER_ROLE_PREFIX}')`,
          message: "this role belongs to an EtcdUser: copy its permissions to spec.permissions instead",
        },
      ],
    },
  },
} as const satisfies Readonly<Record<string, Schema>>;

/** `EtcdCluster.spec.connectionUser`. */
export const CONNECTION_USER = {
  type: "object",
  description: `The most that an EtcdUser named "${CONNECTION_NAME_PREFIX}NAME" may grant, and so every holder of the Secret NAME-connection. If unset, such a user keeps its rights and gains none.`,
  properties: {
    permissions: { ...RIGHTS.permissions, description: "The keys that it may get access to." },
    roles: { ...RIGHTS.roles, description: "The roles that it may get. The role root allows everything." },
  },
} as const satisfies Schema;

/** One entry of `spec.permissions`. */
export type UserPermission = FromSchema<typeof PERMISSION>;
