import type { FromSchema, Schema } from "../schema/schema.ts";
import { text } from "../schema/status-fields.ts";

/** The schema of `status.risks`. */
export const RISKS = {
  type: "array",
  description: "The ways in which this cluster's setup is unfit for production, the worst first. None blocks anything.",
  maxItems: 32,
  "x-kubernetes-list-type": "atomic",
  items: {
    type: "object",
    required: ["reason", "message"],
    properties: {
      reason: text("A name for the risk, such as NoBackupSchedule."),
      message: text("The risk, and what to set."),
    },
  },
} as const satisfies Schema;

/** One entry of `status.risks`. */
export type Risk = FromSchema<typeof RISKS>[number];
