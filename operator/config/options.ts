import type { Option } from "./option.ts";

/**
 * The settings of `kvorum-operator run`. The help mentions permits, which are the operator's signed permissions for a
 * pod to start a member on its volume.
 */
export const OPTIONS = [
  {
    name: "watch-namespaces",
    kind: "list",
    default: "",
    defaultDescription: "all",
    help: "Comma-separated namespaces to watch. The operator needs a Role in each.",
  },
  {
    name: "image",
    kind: "text",
    default: "",
    defaultDescription: "none, required",
    help: "The operator's own image. Members and backup Jobs use it unless a cluster specifies another.",
  },
  {
    name: "namespace",
    kind: "text",
    default: "",
    defaultDescription: "the namespace of the pod or of the kubeconfig context",
    help: "The operator's namespace, which holds its Lease and the permit signing key.",
  },
  {
    name: "identity",
    kind: "text",
    default: "",
    defaultDescription: "the host name, which is the pod name",
    help: "Name of this process in events and in the Lease.",
  },
  {
    name: "leader-elect",
    kind: "switch",
    default: "true",
    help: "Reconcile only while holding the Lease. Disable this only if a single operator can run.",
  },
  {
    name: "leader-election-namespace",
    kind: "text",
    default: "",
    defaultDescription: "the value of --namespace",
    help: "Namespace of the Lease.",
  },
  {
    name: "assigned-user-ids",
    kind: "switch",
    default: "false",
    help: "Let admission assign the user and group IDs of pods, as OpenShift requires.",
  },
  {
    name: "own-labels",
    kind: "entries",
    default: "{}",
    help: "Labels for the Lease and for a new Secret with the permit signing key, as a JSON object.",
  },
  {
    name: "own-annotations",
    kind: "entries",
    default: "{}",
    help: "Annotations for the same objects, as a JSON object.",
  },
  {
    name: "cluster-domain",
    kind: "domain",
    default: "cluster.local",
    help: "DNS domain of the Kubernetes cluster, used in the members' certificates.",
  },
  {
    name: "concurrency",
    kind: "count",
    default: "4",
    min: 1,
    max: 100,
    help: "Maximum number of concurrent reconciles per kind.",
  },
  {
    name: "resync-period",
    kind: "duration",
    default: "10m",
    min: 10_000,
    max: 86_400_000,
    help: "How often to reconcile unchanged objects. A resync reads from the cache, not from the API server.",
  },
  {
    name: "shutdown-grace",
    kind: "duration",
    default: "20s",
    min: 0,
    max: 600_000,
    help: "How long a running step may take to finish during shutdown.",
  },
  { name: "metrics-addr", kind: "address", default: ":8080", help: "Address that serves /metrics. 0 disables it." },
  {
    name: "health-addr",
    kind: "address",
    default: ":8081",
    help: "Address that serves /healthz and /readyz. It may equal --metrics-addr. 0 disables it.",
  },
  {
    name: "kubeconfig",
    kind: "text",
    default: "",
    defaultDescription: "the service account in a pod, otherwise kubectl's kubeconfig",
    help: "Path of the kubeconfig file.",
  },
  {
    name: "context",
    kind: "text",
    default: "",
    defaultDescription: "the current context",
    help: "The kubeconfig context to use.",
  },
  {
    name: "log-level",
    kind: "text",
    default: "info",
    choices: ["debug", "info", "warn", "error"],
    help: "Minimum log level: debug, info, warn or error.",
  },
  {
    name: "log-format",
    kind: "text",
    default: "auto",
    choices: ["auto", "json", "text"],
    help: "Log format: json, text, or auto, which uses text on a terminal.",
  },
] as const satisfies readonly Option[];
