import type { Schema } from "./schema.ts";

const LABEL_VALUE_PATTERN = "^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$";

/** `spec.podMetadata`. */
export const POD_METADATA = {
  type: "object",
  description:
    "Labels and annotations of the members' pods and of the pods of the cluster's Jobs. A change restarts the members one at a time. The operator's own labels win, and keys that begin with kvorum.io/ are ignored.",
  properties: {
    labels: {
      type: "object",
      description: "Additional labels of the pods.",
      maxProperties: 32,
      additionalProperties: { type: "string", maxLength: 63, pattern: LABEL_VALUE_PATTERN },
    },
    annotations: {
      type: "object",
      description: "Additional annotations of the pods.",
      maxProperties: 64,
      additionalProperties: { type: "string", maxLength: 4096 },
    },
  },
} as const satisfies Schema;
