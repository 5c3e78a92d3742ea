import { NAME_REFERENCE } from "../schema/reference.ts";
import type { FromSchema, Schema } from "../schema/schema.ts";
import { ADDED_ANNOTATIONS } from "./inherited-metadata-schema.ts";

/** The ID of the image's user and group, which owns only its volume. */
export const DEFAULT_USER_ID = 65_532;

const ID = {
  type: "integer",
  format: "int32",
  "x-kubernetes-validations": [{ rule: "self > 0", message: "must be greater than 0, because no pod runs as root" }],
} as const;

/** The schema of `spec.podSecurityContext`. The operator sets all other fields of a pod's security context itself. */
export const POD_SECURITY_CONTEXT = {
  type: "object",
  description:
    "The user and group IDs of the members and of the cluster's Jobs. A change restarts the members one at a time, and needs volumes that support fsGroup.",
  properties: {
    runAsUser: { ...ID, description: `The user ID. Defaults to ${DEFAULT_USER_ID}.` },
    runAsGroup: { ...ID, description: "The primary group ID. Defaults to the user ID." },
    fsGroup: { ...ID, description: "The group that owns the volumes. Defaults to the user ID." },
  },
  "x-kubernetes-validations": [
    // A pod with the default IDs notices another user's files only by the volume's group. See `podSecurity`.
    {
      rule: `!has(self.fsGroup) || self.fsGroup != ${DEFAULT_USER_ID} || !has(self.runAsUser) || self.runAsUser == ${DEFAULT_USER_ID}`,
      message: `fsGroup ${DEFAULT_USER_ID} is reserved for the default user, which could not read another user's files later: choose another fsGroup, or remove it`,
    },
  ],
} as const satisfies Schema;

export type PodIds = FromSchema<typeof POD_SECURITY_CONTEXT>;

/** The schema of `spec.serviceAccount`. */
export const MEMBER_SERVICE_ACCOUNT = {
  type: "object",
  description:
    "The members' ServiceAccount. By default the operator creates NAME-kvorum. The account needs no permissions, and no pod mounts its API token.",
  properties: {
    name: {
      ...NAME_REFERENCE.properties.name,
      description:
        "An existing ServiceAccount for the members and the cluster's Jobs. The operator then creates none. A change restarts the members one at a time.",
    },
    annotations: { ...ADDED_ANNOTATIONS, description: "Annotations for the ServiceAccount that the operator creates." },
  },
  "x-kubernetes-validations": [
    {
      rule: "!has(self.name) || !has(self.annotations)",
      message: "the operator does not change an existing ServiceAccount: remove either name or annotations",
    },
  ],
} as const satisfies Schema;
