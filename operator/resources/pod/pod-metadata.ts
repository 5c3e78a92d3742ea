import type { EtcdClusterTemplate } from "../../types/cluster/etcd-cluster-spec.ts";
import { GROUP } from "../../types/kind.ts";
import type { Labels, PodTemplate } from "../kubernetes-objects.ts";

type Metadata = PodTemplate["metadata"];
type Spec = Pick<EtcdClusterTemplate, "podMetadata">;

/**
 * Returns a pod's metadata with `spec.podMetadata` added. The operator's own labels and annotations take precedence.
 */
export function withPodMetadata(operatorMetadata: Metadata, spec: Spec | undefined): Metadata {
  const { labels, annotations } = userMetadata(spec) ?? {};
  return {
    labels: { ...labels, ...operatorMetadata.labels },
    ...((annotations ?? operatorMetadata.annotations) && {
      annotations: { ...annotations, ...operatorMetadata.annotations },
    }),
  };
}

/** Returns the entries of `spec.podMetadata` that are applied to a pod, or undefined if there are none. */
export function userMetadata(spec: Spec | undefined): Partial<Metadata> | undefined {
  const labels = withoutReserved(spec?.podMetadata?.labels);
  const annotations = withoutReserved(spec?.podMetadata?.annotations);
  if (!labels && !annotations) return undefined;
  return { ...(labels && { labels }), ...(annotations && { annotations }) };
}

/**
 * Drops the keys of the operator's API group. The operator finds pods by such keys, including keys that it sets only on
 * some pods.
 */
function withoutReserved(entries: Labels = {}): Labels | undefined {
  const allowed = Object.entries(entries).filter(([key]) => !key.startsWith(`${GROUP}/`));
  return allowed.length === 0 ? undefined : Object.fromEntries(allowed);
}
