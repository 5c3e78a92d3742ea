import { NODE_AFFINITY } from "./node-affinity-schema.ts";
import { QUANTITY, QUANTITY_PATTERN } from "../schema/quantity.ts";
import type { Schema } from "../schema/schema.ts";
import { POD_AFFINITY } from "./pod-affinity-schema.ts";

const LABEL_VALUE = { type: "string", maxLength: 63 } as const;

const TOLERATION = {
  type: "object",
  properties: {
    key: {
      type: "string",
      description: "The taint key. An empty key with operator Exists tolerates all taints.",
      maxLength: 317,
    },
    operator: { type: "string", description: "How the value is compared.", enum: ["Equal", "Exists"] },
    value: { ...LABEL_VALUE, description: "The taint value, for operator Equal." },
    effect: {
      type: "string",
      description: "The taint effect to tolerate. Defaults to all effects.",
      enum: ["NoSchedule", "PreferNoSchedule", "NoExecute"],
    },
    tolerationSeconds: {
      type: "integer",
      format: "int64",
      description: "How many seconds a NoExecute taint is tolerated. If unset, it is tolerated forever.",
    },
  },
} as const satisfies Schema;

const TOPOLOGY_SPREAD = {
  type: "object",
  required: ["topologyKey"],
  "x-kubernetes-validations": [
    {
      rule: "!has(self.minDomains) || self.whenUnsatisfiable == 'DoNotSchedule'",
      message: "minDomains requires whenUnsatisfiable: DoNotSchedule",
    },
  ],
  properties: {
    topologyKey: {
      type: "string",
      description: "The node label whose values are the topology domains, such as topology.kubernetes.io/zone.",
      minLength: 1,
      maxLength: 317,
    },
    maxSkew: {
      type: "integer",
      format: "int32",
      description: "The maximum difference between the numbers of members in two domains.",
      default: 1,
      minimum: 1,
      maximum: 7,
    },
    whenUnsatisfiable: {
      type: "string",
      description: "What to do with a pod that would violate the constraint: schedule it anyway, or leave it pending.",
      enum: ["ScheduleAnyway", "DoNotSchedule"],
      default: "ScheduleAnyway",
    },
    nodeTaintsPolicy: {
      type: "string",
      description:
        "Honor leaves out the nodes whose taints the members do not tolerate, so that a lost zone does not keep a new member pending. If unset, Kubernetes counts all nodes.",
      enum: ["Honor", "Ignore"],
    },
    minDomains: {
      type: "integer",
      format: "int32",
      description:
        "While there are fewer domains than this, a domain gets at most maxSkew members, and the others stay pending. Requires DoNotSchedule.",
      minimum: 1,
      maximum: 7,
    },
  },
} as const satisfies Schema;

/** The schema of `spec.scheduling`, which controls where the pods run. */
export const SCHEDULING = {
  type: "object",
  description: "Scheduling constraints for the pods.",
  default: {},
  properties: {
    podAntiAffinity: {
      type: "string",
      description:
        "Anti-affinity between members. Preferred avoids placing two members on one node. Required leaves a pod pending instead. None sets no anti-affinity.",
      enum: ["Preferred", "Required", "None"],
      default: "Preferred",
    },
    additionalPodAffinity: {
      ...POD_AFFINITY,
      description: "Pods that the members run near, as in a pod's spec.affinity.podAffinity.",
    },
    additionalPodAntiAffinity: {
      ...POD_AFFINITY,
      description:
        "Pods that the members avoid, as in a pod's spec.affinity.podAntiAffinity. The terms are added to the one that podAntiAffinity sets.",
    },
    topologySpread: {
      type: "array",
      description:
        "How members are spread across topology domains. Defaults to a best-effort spread across zones. [] disables spreading.",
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
      description: "The pods' tolerations.",
      maxItems: 32,
      "x-kubernetes-list-type": "atomic",
      items: TOLERATION,
    },
    priorityClassName: { type: "string", description: "The pods' PriorityClass.", maxLength: 253 },
  },
} as const satisfies Schema;

/**
 * The schema of a map from resource names to quantities.
 *
 * Kubernetes 1.30 to 1.33 ignore maxLength when they estimate the cost of a CEL rule on an int-or-string, and reject a
 * CRD that applies such a rule to 16 values. A pattern therefore checks every value, and rules add a readable message
 * for `cpu` and `memory`. The rules use index syntax, because those versions find no size bound for `self.cpu`.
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

/** The schema of `spec.resources`: the resource requests and limits of a member's container. */
export const RESOURCES = {
  type: "object",
  description: "Resource requests and limits of each member's container.",
  properties: {
    requests: { ...RESOURCE_LIST, description: "Resource requests, such as cpu: 500m and memory: 1Gi." },
    limits: { ...RESOURCE_LIST, description: "Resource limits. A member that exceeds its memory limit is killed." },
  },
} as const satisfies Schema;
