import type { Toleration } from "../kubernetes-objects.ts";

/** The taints that Kubernetes puts on a failed node. */
const NODE_FAILURE_TAINTS: readonly string[] = ["node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"];
/** How long a pod without data stays on a failed node. Kubernetes' default is five minutes. */
const MAX_SECONDS_ON_FAILED_NODE = 15;

/**
 * Returns the tolerations of a pod that should move soon after its node has failed. They come before the inherited ones,
 * because the first toleration that matches a taint decides.
 */
export function nodeFailureTolerations(inherited: readonly Toleration[] = []): readonly Toleration[] {
  const tolerationSeconds = MAX_SECONDS_ON_FAILED_NODE;
  return [
    ...NODE_FAILURE_TAINTS.map((key) => ({ key, operator: "Exists", effect: "NoExecute", tolerationSeconds }) as const),
    ...inherited.filter(({ key = "", effect }) => !NODE_FAILURE_TAINTS.includes(key) || effect !== "NoExecute"),
  ];
}
