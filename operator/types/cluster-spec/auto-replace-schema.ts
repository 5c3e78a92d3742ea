import { DURATION } from "../schema/duration.ts";
import type { Schema } from "../schema/schema.ts";

/** The schema of `spec.autoReplace`. */
export const AUTO_REPLACE = {
  type: "object",
  description:
    "When the operator deletes a member's PVC and replaces the member on its own. It replaces one member at a time, and only while the others have a quorum.",
  properties: {
    damagedData: {
      type: "boolean",
      description:
        "Replace a member that has found damage in its data, whether it runs or refuses to start. The cluster needs three voters, of which at least one is intact. Every intact voter must first verify all its data. If unset, the operator only reports the damage.",
    },
    nodeGoneFor: {
      ...DURATION,
      description:
        "Replace a member whose volume is tied to a Node that has not existed for this long, such as 10m. An unreachable or cordoned node does not count, nor does a volume that is tied only to a zone. The operator must be allowed to read Nodes and PersistentVolumes. If unset, the operator waits for you.",
    },
  },
} as const satisfies Schema;
