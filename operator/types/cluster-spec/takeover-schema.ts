import { EXTERNAL_PROPERTIES } from "../backup/external-schema.ts";
import type { FromSchema, Rule, Schema } from "../schema/schema.ts";
import { text } from "../schema/status-fields.ts";

/**
 * The schema of `EtcdCluster.spec.bootstrap.takeOver`. In a takeover, the cluster's members join a running etcd (the
 * source) and then replace its members.
 */
export const TAKE_OVER = {
  type: "object",
  description:
    "Joins a running etcd in this namespace, which must use plaintext for peers and clients, and replaces its members. Ignored if adopt is set.",
  required: ["endpoints"],
  properties: {
    ...EXTERNAL_PROPERTIES,
    goal: {
      type: "string",
      description:
        "What follows the join. Hold keeps both sets of members. Finish removes each of the etcd's members once you have stopped it. GiveBack removes this cluster's members.",
      enum: ["Hold", "Finish", "GiveBack"],
      default: "Hold",
    },
  },
} as const satisfies Schema;

/** `EtcdCluster.status.takeOver`. */
export const TAKE_OVER_STATUS = {
  type: "object",
  description: "The state of the takeover. Absent until its checks have passed.",
  required: ["phase"],
  properties: {
    phase: {
      type: "string",
      description: "The phase of the takeover. Finished and GivenBack end it.",
      enum: ["Joining", "Holding", "Finishing", "Finished", "GivingBack", "GivenBack"],
    },
    anchorUID: text(
      "The UID of the ConfigMap that also owns the cluster's objects during the takeover, so that they outlast a foreground deletion.",
    ),
    members: {
      type: "array",
      description: "The members that the etcd had at the start.",
      maxItems: 16,
      "x-kubernetes-list-type": "atomic",
      items: {
        type: "object",
        required: ["id", "name", "clientURL"],
        properties: {
          id: text("The member ID, in hex."),
          name: text("The member's name."),
          clientURL: text("The URL at which it responded."),
        },
      },
    },
  },
} as const satisfies Schema;

const IS_REQUESTED = "has(self.spec.bootstrap) && has(self.spec.bootstrap.takeOver)";
const IS_RUNNING =
  "has(self.status) && has(self.status.takeOver) && !(self.status.takeOver.phase in ['Finished', 'GivenBack'])";

/**
 * A rule that applies during a takeover. It rejects the spec changes that would disconnect this cluster's members from
 * the members of the source etcd.
 */
export const TAKE_OVER_IN_PROGRESS_RULE: Rule = {
  rule: `!(${IS_RUNNING}) || (${IS_REQUESTED} && !has(self.spec.recovery) && has(self.spec.tls) && has(self.spec.tls.mode) && self.spec.tls.mode != 'Required')`,
  message:
    "a takeover is in progress: until it has finished or given back, keep bootstrap.takeOver, keep tls.mode at Optional or Disabled, and do not set recovery",
};

export type TakeOverSpec = FromSchema<typeof TAKE_OVER>;
export type TakeOverStatus = FromSchema<typeof TAKE_OVER_STATUS>;

/** Checks whether a takeover is in progress. */
export function isTakingOver(status: { readonly takeOver?: TakeOverStatus } | undefined): boolean {
  const phase = status?.takeOver?.phase;
  return phase !== undefined && phase !== "Finished" && phase !== "GivenBack";
}
