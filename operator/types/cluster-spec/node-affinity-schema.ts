import type { FromSchema, Schema } from "../schema/schema.ts";

/** The weight of a preferred term, in a node affinity or a pod affinity. */
export const TERM_WEIGHT = {
  type: "integer",
  format: "int32",
  description: "The weight of the term.",
  minimum: 1,
  maximum: 100,
} as const satisfies Schema;

const REQUIREMENTS = {
  type: "array",
  maxItems: 16,
  "x-kubernetes-list-type": "atomic",
  items: {
    type: "object",
    required: ["key", "operator"],
    properties: {
      key: { type: "string", description: "The label or field of the node.", minLength: 1, maxLength: 317 },
      operator: {
        type: "string",
        description: "How the key is compared with the values.",
        enum: ["In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"],
      },
      values: {
        type: "array",
        description: "One or more values for In and NotIn, one for Gt and Lt, none for Exists and DoesNotExist.",
        maxItems: 64,
        "x-kubernetes-list-type": "atomic",
        items: { type: "string", maxLength: 253 },
      },
    },
    "x-kubernetes-validations": [
      {
        rule: "self.operator in ['In', 'NotIn'] ? has(self.values) && size(self.values) > 0 : (has(self.values) ? size(self.values) : 0) == (self.operator in ['Gt', 'Lt'] ? 1 : 0)",
        message: "set one or more values for In and NotIn, one for Gt and Lt, and none for Exists and DoesNotExist",
      },
    ],
  },
} as const satisfies Schema;

const TERM = {
  type: "object",
  description: "Matches the nodes that meet all of its requirements.",
  properties: {
    matchExpressions: { ...REQUIREMENTS, description: "Requirements on the node's labels." },
    matchFields: { ...REQUIREMENTS, description: "Requirements on the node's fields." },
  },
} as const satisfies Schema;

/** The schema of `spec.scheduling.nodeAffinity`, which has the same structure as a pod's node affinity. */
export const NODE_AFFINITY = {
  type: "object",
  description: "Node affinity of the members and of the cluster's Jobs, as in a pod's spec.affinity.nodeAffinity.",
  properties: {
    requiredDuringSchedulingIgnoredDuringExecution: {
      type: "object",
      description: "The nodes on which a pod may be scheduled.",
      required: ["nodeSelectorTerms"],
      properties: {
        nodeSelectorTerms: {
          type: "array",
          description: "A node must match at least one of these terms.",
          minItems: 1,
          maxItems: 16,
          "x-kubernetes-list-type": "atomic",
          items: TERM,
        },
      },
    },
    preferredDuringSchedulingIgnoredDuringExecution: {
      type: "array",
      description: "The scheduler prefers the node whose matching terms have the greatest sum of weights.",
      maxItems: 16,
      "x-kubernetes-list-type": "atomic",
      items: {
        type: "object",
        required: ["weight", "preference"],
        properties: {
          weight: TERM_WEIGHT,
          preference: TERM,
        },
      },
    },
  },
} as const satisfies Schema;

export type NodeAffinity = FromSchema<typeof NODE_AFFINITY>;
