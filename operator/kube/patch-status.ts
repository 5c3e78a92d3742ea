import type { WriteThroughCache } from "./applier.ts";
import type { KubeClient } from "./kube-client.ts";
import type { KubeObject } from "./kube-object.ts";
import { mergePatch } from "./merge-patch.ts";
import type { ResourceKind } from "./resource-kind.ts";

/**
 * Patches an object's status if it differs from the given one. Fails with `Conflict` if the object has changed since it
 * was read, because a new status must be based on the one that it replaces. The response is stored in `cache` before
 * this returns, so that no later decision uses the old status.
 */
export async function patchStatus<T extends KubeObject & { readonly status?: unknown }>(
  client: KubeClient,
  kind: ResourceKind<T>,
  live: T,
  status: object,
  cache: WriteThroughCache<T>,
): Promise<T> {
  const patch = mergePatch(live.status, status);
  if (patch === undefined) return live;
  const { name, namespace = "", resourceVersion } = live.metadata;
  const body = { metadata: { resourceVersion }, status: patch };
  const object = await client.mergePatch(kind, { namespace, name, subresource: "status" }, body);
  cache.remember(object);
  return object;
}
