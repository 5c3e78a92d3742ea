import type { StatefulSet } from "../../../plan/cluster/observation.ts";
import { quotaBytes, quotaOf } from "../../../resources/server-arguments.ts";
import type { TemplateChange } from "../../../resources/template-change.ts";
import type { EtcdCluster } from "../../../types/etcd-cluster.ts";
import { quantityValue } from "../../../types/quantity.ts";
import type { ClusterObjects } from "../cluster-objects.ts";

/** The limits on the members' data in the StatefulSet's pod template, and in the one that the spec asks for. */
export function observeLimits(
  { spec }: EtcdCluster,
  { statefulSet }: ClusterObjects,
  change: TemplateChange | undefined,
): Pick<StatefulSet, "quotaBytes" | "wantedLimits"> {
  const container = statefulSet?.spec?.template.spec?.containers[0];
  const appliedBytes = quotaOf(container?.command ?? []);
  const applied = appliedBytes === undefined ? {} : { quotaBytes: appliedBytes };
  if (!change || change.by === "None") return applied;
  const memoryBytes = bytesOf(spec.resources?.limits?.["memory"]);
  const isLower = memoryBytes < bytesOf(container?.resources?.limits?.["memory"]);
  const memory = isLower ? { lowerMemoryBytes: memoryBytes } : {};
  return { ...applied, wantedLimits: { quotaBytes: quotaBytes(spec, change.settled.quota), ...memory } };
}

function bytesOf(limit: number | string | undefined): number {
  return quantityValue(limit ?? "") ?? Infinity;
}
