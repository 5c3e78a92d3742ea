import type { FromSchema, Schema } from "./schema/schema.ts";

const CONDITION = {
  type: "object",
  required: ["type", "status", "lastTransitionTime", "reason", "message"],
  properties: {
    type: { type: "string", description: "The type of the condition, in CamelCase.", maxLength: 316 },
    status: {
      type: "string",
      description: "The status of the condition: True, False or Unknown.",
      enum: ["True", "False", "Unknown"],
    },
    observedGeneration: {
      type: "integer",
      format: "int64",
      description:
        "The metadata.generation that the condition is based on. If it is older than the current one, the condition is out of date.",
    },
    lastTransitionTime: { type: "string", format: "date-time", description: "When the status last changed." },
    reason: { type: "string", description: "A machine-readable reason for the status, in CamelCase.", maxLength: 128 },
    message: { type: "string", description: "A human-readable explanation of the status.", maxLength: 4096 },
  },
} as const satisfies Schema;

/** The schema of `status.conditions`. An EtcdCluster has more types than this limit allows, and raises it. */
export const CONDITIONS = {
  type: "array",
  description: "The latest observations of the object's state, one per condition type.",
  maxItems: 16,
  "x-kubernetes-list-type": "map",
  "x-kubernetes-list-map-keys": ["type"],
  items: CONDITION,
} as const satisfies Schema;

/** One condition of an object, equivalent to metav1.Condition. */
export type Condition = FromSchema<typeof CONDITION>;

/** The fields of a condition that a controller provides. `setCondition` determines the transition time. */
export interface ConditionUpdate<Type extends string = string> {
  readonly type: Type;
  readonly status: Condition["status"];
  readonly reason: string;
  readonly message: string;
}

/**
 * Returns the conditions with the update applied. `lastTransitionTime` changes only when the status changes, so a new
 * reason or message does not reset a timeout that is measured from it. Existing conditions keep their order, and a new
 * one is appended.
 */
export function setCondition(
  conditions: readonly Condition[] | undefined,
  update: ConditionUpdate,
  observedGeneration: number,
  nowMs: number,
): readonly Condition[] {
  const existing = findCondition(conditions, update.type);
  const lastTransitionTime = existing?.status === update.status ? existing.lastTransitionTime : timestamp(nowMs);
  const { type, status, reason, message } = update;
  const updated: Condition = { type, status, observedGeneration, lastTransitionTime, reason, message };
  return existing
    ? (conditions ?? []).map((condition) => (condition.type === type ? updated : condition))
    : [...(conditions ?? []), updated];
}

/** Returns the condition of the given type, if there is one. */
export function findCondition(conditions: readonly Condition[] | undefined, type: string): Condition | undefined {
  return conditions?.find((condition) => condition.type === type);
}

/** Checks whether the condition exists and is True. */
export function isTrue(conditions: readonly Condition[] | undefined, type: string): boolean {
  return findCondition(conditions, type)?.status === "True";
}

/** Formats a time as metav1.Time does: RFC 3339 in UTC, with whole seconds. */
export function timestamp(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d{3}Z$/, "Z");
}
