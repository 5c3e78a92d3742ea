import { podKind } from "./kinds.ts";
import type { KubeClient } from "./kube-client.ts";
import { isFault } from "./kube-error.ts";
import type { KubeObject } from "./kube-object.ts";

/**
 * Evicts the observed pod, but never its replacement. An eviction respects the disruption budget, so a concurrent drain
 * and rollout cannot take down two pods. Returns the API server's message if the budget forbids the eviction. Returns
 * undefined if the eviction was accepted or the pod is already gone.
 */
export async function evictPod(client: KubeClient, { metadata }: KubeObject): Promise<string | undefined> {
  const { namespace = "", name, uid } = metadata;
  if (uid === undefined) throw new Error(`cannot evict pod ${name}: its UID is unknown`);
  try {
    await client.evict(podKind, { namespace, name }, { uid });
    return undefined;
  } catch (error) {
    if (isFault(error, "TooManyRequests")) return error.message;
    if (isFault(error, "NotFound")) return undefined;
    throw error;
  }
}
