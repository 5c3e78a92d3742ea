import { row, type InvalidRow } from "./invalid.ts";
import { cluster, restore, store } from "./manifests.ts";

const term = {
  topologyKey: "topology.kubernetes.io/zone",
  labelSelector: { matchExpressions: [{ key: "app", operator: "In", values: ["shop"] }] },
  namespaces: ["shop"],
  namespaceSelector: {},
} as const;

/** A cluster's spec with every setting for a platform's rules. */
export const PLATFORM_SETTINGS = {
  inheritedMetadata: {
    labels: { "cost-center": "42", "app.kubernetes.io/part-of": "shop" },
    annotations: { "example.com/owner": "Shop team" },
  },
  podSecurityContext: { runAsUser: 1001, runAsGroup: 1002, fsGroup: 1003 },
  serviceAccount: { name: "default" },
  env: [
    { name: "TZ", value: "UTC" },
    { name: "NODE_NAME", valueFrom: { fieldRef: { fieldPath: "spec.nodeName" } } },
    { name: "MEMORY", valueFrom: { resourceFieldRef: { resource: "limits.memory", divisor: "1Mi" } } },
    { name: "SITE", valueFrom: { configMapKeyRef: { name: "site", key: "name", optional: true } } },
    { name: "TOKEN", valueFrom: { secretKeyRef: { name: "site", key: "token" } } },
  ],
  scheduling: {
    additionalPodAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] },
    additionalPodAntiAffinity: {
      preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 5, podAffinityTerm: term }],
    },
  },
} as const;

const entries = (count: number) =>
  Object.fromEntries(
    Array.from({ length: count }, (_, index) => [`${"a".repeat(253)}/${String(index).padStart(63, "k")}`, "v"]),
  );
const storeWith = (jobs: object, name?: string) => store({ persistentVolumeClaim: { claimName: "c" }, jobs }, name);
const { inheritedMetadata, podSecurityContext } = PLATFORM_SETTINGS;

/** Manifests with these settings that the API server must accept. */
export const VALID_PLATFORM_SETTINGS = [
  ["a cluster with a platform's settings", cluster(PLATFORM_SETTINGS, "platform")],
  ["a restore with a platform's settings", restore({ template: PLATFORM_SETTINGS }, "platform")],
  [
    "a store with a platform's settings",
    storeWith({ inheritedMetadata, podSecurityContext, serviceAccountName: "a" }, "platform"),
  ],
  [
    "the most and the longest inherited keys",
    cluster({ inheritedMetadata: { labels: entries(32), annotations: entries(64) } }, "longest-keys"),
  ],
] as const;

const label = (key: string) => ({ inheritedMetadata: { labels: { [key]: "v" } } });
const variable = (entry: object) => cluster({ env: [{ name: "A", ...entry }] });
const RESERVED_LABEL = "remove the labels that the operator or Kubernetes sets";
const RESERVED_ANNOTATION = "remove the annotations that the operator or Kubernetes sets";
const ROOT = "no pod runs as root";

/** Manifests with these settings that the API server must reject. */
export const INVALID_PLATFORM_SETTINGS: readonly InvalidRow[] = [
  ...["kvorum.io/serving", "app.kubernetes.io/instance", "controller-revision-hash"].map((key) =>
    row(`the inherited label ${key}`, cluster(label(key)), RESERVED_LABEL),
  ),
  row("a reserved label in a restore", restore({ template: label("kvorum.io/cluster") }), RESERVED_LABEL),
  row("a reserved label in a store", storeWith(label("job-name")), RESERVED_LABEL),
  row("a label key with a space", cluster(label("cost center")), "each key must be a name"),
  ...["kvorum.io/renew", "kubectl.kubernetes.io/restartedAt"].map((key) =>
    row(
      `the inherited annotation ${key}`,
      cluster({ inheritedMetadata: { annotations: { [key]: "v" } } }),
      RESERVED_ANNOTATION,
    ),
  ),
  ...["runAsUser", "runAsGroup", "fsGroup"].map((id) =>
    row(`${id} 0`, cluster({ podSecurityContext: { [id]: 0 } }), ROOT),
  ),
  row("root in a store's Jobs", storeWith({ podSecurityContext: { runAsUser: 0 } }), ROOT),
  row(
    "another user in the default fsGroup",
    cluster({ podSecurityContext: { runAsUser: 1001, fsGroup: 65_532 } }),
    "choose another fsGroup",
  ),
  row(
    "annotations for an existing ServiceAccount",
    cluster({ serviceAccount: { name: "a", annotations: {} } }),
    "remove either name or annotations",
  ),
  row("a variable for a server flag", variable({ name: "ETCD_DATA_DIR" }), "use spec.server or its extraArgs"),
  ...["KVORUM_POLICY_FILE", "NODE_OPTIONS", "POD_NAME", "PATH", "LD_PRELOAD", "AWS_ROLE_ARN"].map((name) =>
    row(`the variable ${name}`, variable({ name }), "remove the variables that the operator manages"),
  ),
  row("a variable name with =", variable({ name: "A=B" }), "must be a variable name"),
  row(
    "a variable with two values",
    variable({ value: "a", valueFrom: { fieldRef: { fieldPath: "spec.nodeName" } } }),
    "set either value or valueFrom",
  ),
  row("a variable with an empty source", variable({ valueFrom: {} }), "set exactly one of fieldRef"),
];
