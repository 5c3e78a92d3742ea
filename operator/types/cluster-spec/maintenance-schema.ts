import type { FromSchema, Schema } from "../schema/schema.ts";

/** Whether the operator defragments members. */
export const DEFRAGMENT = { type: "string", enum: ["Automatic", "Disabled"] } as const;

/**
 * The schema of `spec.maintenance`. It has no default, because the API server would also apply a default to existing
 * clusters.
 */
export const MAINTENANCE = {
  type: "object",
  description: "Maintenance that the operator performs on its own.",
  properties: {
    defragment: {
      ...DEFRAGMENT,
      description:
        "Automatic defragments one member at a time when that frees enough space, and then disarms a NOSPACE alarm unless memory caused it. If unset, a new cluster uses Automatic, and an existing or adopted cluster keeps its setting.",
    },
  },
} as const satisfies Schema;

/** `status.maintenance`. */
export const MAINTENANCE_STATUS = {
  type: "object",
  description: "The maintenance settings in effect.",
  required: ["defragment"],
  properties: { defragment: { ...DEFRAGMENT, description: "Whether the operator defragments the members." } },
} as const satisfies Schema;

/** Whether the operator defragments members and disarms NOSPACE. */
export type DefragmentMode = FromSchema<typeof MAINTENANCE_STATUS>["defragment"];
