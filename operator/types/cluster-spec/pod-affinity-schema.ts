import type { FromSchema, Schema } from "../schema/schema.ts";
import { LABEL_KEY, LABEL_SELECTOR } from "./access-schema.ts";
import { TERM_WEIGHT } from "./node-affinity-schema.ts";

const LIST = { type: "array", maxItems: 16, "x-kubernetes-list-type": "atomic" } as const;

const TERM = {
  type: "object",
  description: "A set of pods, and the topology domain that counts as being near them.",
  required: ["topologyKey"],
  properties: {
    topologyKey: { ...LABEL_KEY, description: "The node label whose values are the topology domains." },
    labelSelector: { ...LABEL_SELECTOR, description: "Selects the pods. If unset, the term matches none." },
    namespaces: {
      ...LIST,
      description: "The namespaces of the pods. Defaults to the cluster's namespace.",
      items: { type: "string", maxLength: 63 },
    },
    namespaceSelector: { ...LABEL_SELECTOR, description: "Selects further namespaces. {} selects all." },
    matchLabelKeys: { ...LIST, description: "Labels whose values must equal the new pod's.", items: LABEL_KEY },
    mismatchLabelKeys: {
      ...LIST,
      description: "Labels whose values must differ from the new pod's.",
      items: LABEL_KEY,
    },
  },
} as const satisfies Schema;

/** The schema of a pod's `podAffinity` or `podAntiAffinity`, which have the same structure. */
export const POD_AFFINITY = {
  type: "object",
  properties: {
    requiredDuringSchedulingIgnoredDuringExecution: {
      ...LIST,
      description: "The terms that a node must satisfy.",
      items: TERM,
    },
    preferredDuringSchedulingIgnoredDuringExecution: {
      ...LIST,
      description: "The scheduler prefers the node whose satisfied terms have the greatest sum of weights.",
      items: {
        type: "object",
        required: ["weight", "podAffinityTerm"],
        properties: {
          weight: TERM_WEIGHT,
          podAffinityTerm: TERM,
        },
      },
    },
  },
} as const satisfies Schema;

export type PodAffinity = FromSchema<typeof POD_AFFINITY>;
