import type { Schema } from "../schema/schema.ts";

const LABEL_VALUE_PATTERN = "^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$";

/** `spec.podMetadata`. */
export const POD_METADATA = {
  type: "object",
  description:
    "Labels and annotations for the members' pods and the pods of the cluster's Jobs. A change triggers a rolling restart. The operator's own labels take precedence, and keys that start with kvorum.io/ are ignored.",
  properties: {
    labels: {
      type: "object",
      description: "Additional pod labels.",
      maxProperties: 32,
      additionalProperties: { type: "string", maxLength: 63, pattern: LABEL_VALUE_PATTERN },
    },
    annotations: {
      type: "object",
      description: "Additional pod annotations.",
      maxProperties: 64,
      additionalProperties: { type: "string", maxLength: 4096 },
    },
  },
} as const satisfies Schema;
