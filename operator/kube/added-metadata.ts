import type { KubeMeta } from "./kube-object.ts";

/** The labels and annotations that the operator's settings add to the objects in its own namespace. */
export type AddedMetadata = Pick<KubeMeta, "labels" | "annotations">;

/** Merges further labels and annotations into an object's metadata. Where a key is in both, `added` wins. */
export function withAddedMetadata<T extends AddedMetadata>(
  metadata: T,
  { labels = {}, annotations = {} }: AddedMetadata = {},
): T {
  return {
    ...metadata,
    ...(Object.keys(labels).length > 0 && { labels: { ...metadata.labels, ...labels } }),
    ...(Object.keys(annotations).length > 0 && { annotations: { ...metadata.annotations, ...annotations } }),
  };
}
