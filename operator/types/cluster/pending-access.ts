import type { FromSchema, Schema } from "../schema/schema.ts";
import { flag, text } from "../schema/status-fields.ts";

/** The schema of `status.pendingAccess`. */
export const PENDING_ACCESS = {
  type: "object",
  description:
    "Present from the permit for restored data until its users and its authentication have been corrected. Meanwhile, a cluster with authentication refuses its clients.",
  required: ["life", "keepsAuth", "removesUsers"],
  properties: {
    life: text("The incarnation of the restored data."),
    keepsAuth: flag("Whether the replaced data had authentication on."),
    removesUsers: flag("Whether a user is deleted if an EtcdUser made it, and that EtcdUser no longer exists."),
  },
} as const satisfies Schema;

/** `status.pendingAccess`. */
export type PendingAccess = FromSchema<typeof PENDING_ACCESS>;
