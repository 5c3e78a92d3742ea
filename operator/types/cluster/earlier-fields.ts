import { referenceTo } from "../schema/reference.ts";
import type { Schema } from "../schema/schema.ts";
import { int64, text, time } from "../schema/status-fields.ts";
import { PERMIT } from "./seeding-schema.ts";

const MOVED = "The operator moves this field into status.seeding.";

const ORDINALS = {
  type: "array",
  description: MOVED,
  maxItems: 32,
  items: int64("A pod ordinal."),
  "x-kubernetes-list-type": "atomic",
} as const satisfies Schema;

/** The fields of stored statuses that only `convertStatus` reads. Without a schema, the API server would drop them. */
export const EARLIER_FIELDS = {
  seed: { ...PERMIT, description: MOVED },
  restoring: {
    type: "object",
    description: MOVED,
    required: ["restoreUID", "startedAt"],
    properties: {
      restoreUID: text(MOVED),
      recoveryID: text(MOVED),
      volumes: ORDINALS,
      replacedStoreRef: referenceTo(MOVED),
      ordinal: int64(MOVED),
      promotes: text(MOVED),
      keeps: text(MOVED),
      compared: ORDINALS,
      storeRef: referenceTo(MOVED),
      key: text(MOVED),
      sha256: text(MOVED),
      startedAt: time(MOVED),
      formerClusterID: text(MOVED),
      formerLife: text(MOVED),
    },
  },
} as const satisfies Record<string, Schema>;
