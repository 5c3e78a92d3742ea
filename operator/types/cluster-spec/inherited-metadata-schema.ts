import { GROUP } from "../kind.ts";
import { LABELS } from "../names.ts";
import type { FromSchema, Rule, Schema } from "../schema/schema.ts";
import { POD_METADATA } from "./pod-metadata-schema.ts";

/** The keys that the operator or a Kubernetes controller sets on the operator's objects. A final `*` matches any name. */
const RESERVED_KEYS = {
  labels: [
    `${GROUP}/*`,
    LABELS.name,
    LABELS.instance,
    LABELS.component,
    LABELS.managedBy,
    "azure.workload.identity/use",
    "apps.kubernetes.io/*",
    "batch.kubernetes.io/*",
    "statefulset.kubernetes.io/*",
    "controller-revision-hash",
    "controller-uid",
    "job-name",
    "pod-template-hash",
  ],
  annotations: [
    `${GROUP}/*`,
    "deployment.kubernetes.io/*",
    "kubectl.kubernetes.io/*",
    "pv.kubernetes.io/*",
    "volume.kubernetes.io/*",
    "volume.beta.kubernetes.io/*",
  ],
} as const;

/** The two maps in an object's metadata. */
export type MetadataMap = keyof typeof RESERVED_KEYS;

/** Checks whether a key is one that the API server rejects in `inheritedMetadata`. */
export function isReservedKey(map: MetadataMap, key: string): boolean {
  return RESERVED_KEYS[map].some((entry) => (entry.endsWith("*") ? key.startsWith(entry.slice(0, -1)) : key === entry));
}

const KEY_PATTERN =
  "^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$";

function keyRules(map: MetadataMap): readonly Rule[] {
  const checks = RESERVED_KEYS[map].map((entry) =>
    entry.endsWith("*") ? `key.startsWith('${entry.slice(0, -1)}')` : `key == '${entry}'`,
  );
  return [
    {
      rule: `self.all(key, key.matches('${KEY_PATTERN}'))`,
      message: "each key must be a name of up to 63 characters with an optional DNS prefix, such as example.com/team",
    },
    {
      rule: `!self.exists(key, ${checks.join(" || ")})`,
      message: `remove the ${map} that the operator or Kubernetes sets: ${RESERVED_KEYS[map].join(", ")}`,
    },
  ];
}

/** The schema of annotations that a user adds to the operator's objects. */
export const ADDED_ANNOTATIONS = {
  ...POD_METADATA.properties.annotations,
  description: "Annotations to add.",
  "x-kubernetes-validations": keyRules("annotations"),
} as const satisfies Schema;

/** The schema of `spec.inheritedMetadata`. */
export const INHERITED_METADATA = {
  type: "object",
  description:
    "Labels and annotations for every object that the operator creates for this cluster, including pods, PVCs, Secrets and Jobs. A change updates the existing objects and restarts no member. See docs/operator/platform-rules.md.",
  properties: {
    labels: {
      ...POD_METADATA.properties.labels,
      description: "Labels to add.",
      "x-kubernetes-validations": keyRules("labels"),
    },
    annotations: ADDED_ANNOTATIONS,
  },
} as const satisfies Schema;

export type InheritedMetadata = FromSchema<typeof INHERITED_METADATA>;
