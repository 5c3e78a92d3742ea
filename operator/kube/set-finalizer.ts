import type { WriteThroughCache } from "./applier.ts";
import { isFault } from "./kube-error.ts";
import type { KubeClient } from "./kube-client.ts";
import type { KubeObject } from "./kube-object.ts";
import type { ResourceKind } from "./resource-kind.ts";

/**
 * Puts a finalizer on an object, or takes it away, which lets a deletion go through. It happens only if nothing else about
 * the object has changed since it was read. An object that is gone holds no finalizer: taking one away from it is done.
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
    // The watch may report the deletion before this response arrives, and nothing would remove the object again.
    const isGone = live.metadata.deletionTimestamp !== undefined && desired.length === 0;
    if (!isGone) cache.remember(object);
    return object;
  } catch (error) {
    if (finalizer.isDesired || !isFault(error, "NotFound")) throw error;
    return live;
  }
}
