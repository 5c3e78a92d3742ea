import type { WriteThroughCache } from "./applier.ts";
import { isFault } from "./kube-error.ts";
import type { KubeClient } from "./kube-client.ts";
import type { KubeObject } from "./kube-object.ts";
import type { ResourceKind } from "./resource-kind.ts";

/**
 * Adds a finalizer to an object, or removes it so that a deletion can complete. The write succeeds only if the object
 * has not changed since it was read. Removing a finalizer from an object that is gone counts as success.
 */
export async function setFinalizer<T extends KubeObject>(
  client: KubeClient,
  kind: ResourceKind<T>,
  live: T,
  finalizer: { readonly name: string; readonly isDesired: boolean },
  cache: WriteThroughCache<T>,
): Promise<T> {
  const { name, namespace = "", resourceVersion, finalizers = [] } = live.metadata;
  if (finalizers.includes(finalizer.name) === finalizer.isDesired) return live;
  const others = finalizers.filter((existing) => existing !== finalizer.name);
  const desired = finalizer.isDesired ? [...others, finalizer.name] : others;
  const body = { metadata: { resourceVersion, finalizers: desired } };
  try {
    const object = await client.mergePatch(kind, { namespace, name }, body);
    // Do not cache an object that this write has deleted. The watch may report the deletion before this response
    // arrives, and the object would then stay in the cache.
    const isGone = live.metadata.deletionTimestamp !== undefined && desired.length === 0;
    if (!isGone) cache.remember(object);
    return object;
  } catch (error) {
    if (finalizer.isDesired || !isFault(error, "NotFound")) throw error;
    return live;
  }
}
