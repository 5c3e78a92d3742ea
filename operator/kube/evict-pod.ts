import { podKind } from "./kinds.ts";
import type { KubeClient } from "./kube-client.ts";
import { isFault } from "./kube-error.ts";
import type { KubeObject } from "./kube-object.ts";

/**
 * Lets the pod that was seen go, and no successor of it, if the disruption budget allows it: so a drain and a rollout at the
 * same time do not take two. Gives the API server's words while it does not; undefined: it goes, or is gone.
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
