import { NODE_AFFINITY } from "./node-affinity-schema.ts";
import { QUANTITY, QUANTITY_PATTERN } from "./quantity.ts";
import type { Schema } from "./schema.ts";

const LABEL_VALUE = { type: "string", maxLength: 63 } as const;

const TOLERATION = {
  type: "object",
  properties: {
    key: { type: "string", description: "Key of the taint; empty with operator Exists tolerates all.", maxLength: 317 },
    operator: { type: "string", description: "How the value is compared.", enum: ["Equal", "Exists"] },
    value: { ...LABEL_VALUE, description: "Value of the taint, with operator Equal." },
    effect: {
      type: "string",
      description: "Effect of the taint; all when left out.",
      enum: ["NoSchedule", "PreferNoSchedule", "NoExecute"],
    },
    tolerationSeconds: {
      type: "integer",
      format: "int64",
      description: "How long a NoExecute taint is tolerated; for ever when left out.",
    },
  },
} as const satisfies Schema;

const TOPOLOGY_SPREAD = {
  type: "object",
  required: ["topologyKey"],
  properties: {
    topologyKey: {
      type: "string",
      description: "Label of nodes whose values are the places to spread over, such as topology.kubernetes.io/zone.",
      minLength: 1,
      maxLength: 317,
    },
    maxSkew: {
      type: "integer",
      format: "int32",
      description: "How many members more one place may hold than another.",
      default: 1,
      minimum: 1,
      maximum: 7,
    },
    whenUnsatisfiable: {
      type: "string",
      description: "What to do with a pod that would break this: run it anyway, or leave it pending.",
      enum: ["ScheduleAnyway", "DoNotSchedule"],
      default: "ScheduleAnyway",
    },
  },
} as const satisfies Schema;

/** `spec.scheduling`: where the pods run. */
export const SCHEDULING = {
  type: "object",
  description: "Where the pods run.",
  default: {},
  properties: {
    podAntiAffinity: {
      type: "string",
      description:
        "Whether two members may share a node: Preferred avoids it, Required leaves a pod pending instead, None does not care.",
      enum: ["Preferred", "Required", "None"],
      default: "Preferred",
    },
    topologySpread: {
      type: "array",
      description:
        "How members spread over groups of nodes. Over zones, as far as possible, when left out; [] for not at all.",
      maxItems: 8,
      "x-kubernetes-list-type": "map",
      "x-kubernetes-list-map-keys": ["topologyKey"],
      items: TOPOLOGY_SPREAD,
    },
    nodeSelector: {
      type: "object",
      description: "Labels that a node must have.",
      maxProperties: 32,
      "x-kubernetes-map-type": "atomic",
      additionalProperties: LABEL_VALUE,
    },
    nodeAffinity: NODE_AFFINITY,
    tolerations: {
      type: "array",
      description: "Taints of nodes that the pods tolerate.",
      maxItems: 32,
      "x-kubernetes-list-type": "atomic",
      items: TOLERATION,
    },
    priorityClassName: { type: "string", description: "PriorityClass of the pods.", maxLength: 253 },
  },
} as const satisfies Schema;

/**
 * Kubernetes 1.30 to 1.33 ignore maxLength when they estimate the cost of a CEL rule on an int-or-string, and refuse a CRD
 * with such a rule on 16 values. So a pattern checks every value, and a rule adds a readable message for the usual ones.
 * The rule indexes the map because those versions find no size bound for `self.cpu`.
 */
const RESOURCE_LIST = {
  type: "object",
  maxProperties: 16,
  additionalProperties: { "x-kubernetes-int-or-string": true, minLength: 1, maxLength: 32, pattern: QUANTITY_PATTERN },
  "x-kubernetes-validations": ["cpu", "memory"].map((name) => ({
    rule: `!('${name}' in self) || isQuantity(string(self['${name}']))`,
    message: `${name} ${QUANTITY["x-kubernetes-validations"][0].message}`,
  })),
} as const satisfies Schema;

/** `spec.resources`: what a member's container asks for and may use. */
export const RESOURCES = {
  type: "object",
  description: "What the container of a member asks for and may use at most.",
  properties: {
    requests: { ...RESOURCE_LIST, description: "What a node must have free, such as cpu: 500m and memory: 1Gi." },
    limits: { ...RESOURCE_LIST, description: "What it may use at most. Too little memory ends the process." },
  },
} as const satisfies Schema;
