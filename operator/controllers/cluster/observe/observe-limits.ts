import type { MemberLimits, Observation, Pod, StatefulSet } from "../../../plan/cluster/observation.ts";
import { budgetedBytes } from "../../../plan/cluster/lifecycle/template-fit.ts";
import { ioThreadsFromCommand, quotaBytes, quotaFromCommand } from "../../../resources/pod/server-arguments.ts";
import type { TemplateChange } from "../../../resources/workload/template-change.ts";
import { wasBootstrapped } from "../../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { ClusterObjects, StoredPod } from "../cluster-objects.ts";
import { WRITTEN_FORMAT } from "../../image-format.ts";

/**
 * Observes the members' storage quota, memory limit and image, both in the StatefulSet's pod template and in the template that
 * the spec requires. A memory limit is reported only if it is lower than that of a running pod.
 */
export function observeLimits(
  { spec }: EtcdCluster,
  objects: ClusterObjects,
  pods: readonly Pod[],
  change: TemplateChange | undefined,
  desiredImage: string,
): Pick<StatefulSet, keyof MemberLimits | "desiredLimits"> {
  const runningPods = objects.pods.filter(({ pod }) => {
    return pods.some(({ uid, process }) => uid === pod.metadata.uid && process.kind === "Running");
  });
  const memoryLimitIfLower = (bytes: number): MemberLimits =>
    runningPods.some(({ pod }) => bytes < podLimits(pod).memoryBytes) ? { lowerMemoryBytes: bytes } : {};
  const migrationsUnder = (image: string | undefined): MemberLimits => {
    const migratingPods = runningPods.flatMap(({ pod }) => {
      const found = pods.find(({ uid }) => uid === pod.metadata.uid);
      const isOld = found?.process.kind === "Running" && (found.process.dataFormat ?? 0) < WRITTEN_FORMAT;
      return isOld && podLimits(pod).image !== image ? [found.uid] : [];
    });
    return migratingPods.length > 0 ? { migratingPods } : {};
  };
  const { quota, memoryBytes, image } = podLimits(objects.statefulSet?.spec?.template);
  const applied = {
    ...(quota !== undefined && { quotaBytes: quota }),
    ...memoryLimitIfLower(memoryBytes),
    ...migrationsUnder(image),
  };
  if (!change || change.cause === "None") return applied;
  const desiredMemory = memoryLimitIfLower(budgetedBytes(spec.resources?.limits?.["memory"], spec.server.ioThreads));
  const desiredQuota = quotaBytes(spec, change.preserved.quota);
  return {
    ...applied,
    desiredLimits: { quotaBytes: desiredQuota, ...desiredMemory, ...migrationsUnder(desiredImage) },
  };
}

/** The observed state of a cluster's members. `problem` is the reason why the StatefulSet cannot create a pod. */
type MemberState = Pick<Observation, "pods" | "members"> & { readonly problem: string | undefined };

/**
 * Returns the cluster from which to build the pod template. While the members' database sizes are unknown, a lower
 * quota or memory limit cannot be checked, so the result keeps the current template's values. Every other change is
 * applied, because it may be a repair or a restore.
 */
export function withoutUncheckedLimits(
  cluster: EtcdCluster,
  { statefulSet }: ClusterObjects,
  change: TemplateChange | undefined,
  state: MemberState,
): EtcdCluster {
  if (change?.cause !== "Spec" || !wasBootstrapped(cluster) || areSizesKnown(cluster, state)) return cluster;
  const { spec } = cluster;
  const { quota = 0, memory, ioThreads, memoryBytes } = podLimits(statefulSet?.spec?.template);
  const { memory: desiredMemory, ...otherLimits } = spec.resources?.limits ?? {};
  const keepsQuota = quotaBytes(spec, change.preserved.quota) < quota;
  const keepsMemory = budgetedBytes(desiredMemory, spec.server.ioThreads) < memoryBytes && !mayNeedLessMemory(state);
  if (!keepsQuota && !keepsMemory) return cluster;
  const limits = { ...otherLimits, ...(memory !== undefined && { memory }) };
  const preserved = {
    server: {
      ...spec.server,
      ...(keepsQuota && { quotaBackendBytes: String(quota) }),
      ...(keepsMemory && { ioThreads }),
    },
    ...(keepsMemory && { resources: { ...spec.resources, limits } }),
  };
  // Negate the generation, so that the template does not record the current spec as its source. Otherwise the postponed
  // change would later count as an operator upgrade.
  const metadata = { ...cluster.metadata, generation: -(cluster.metadata.generation ?? 0) };
  return { ...cluster, metadata, spec: { ...spec, ...preserved } };
}

function areSizesKnown({ status }: EtcdCluster, { pods, members }: MemberState): boolean {
  return (
    members !== undefined &&
    pods.some(({ process }) => process.kind === "Running" && process.clusterId === status?.clusterID)
  );
}

/** Whether the current memory limit may be what keeps a pod from being created or scheduled. */
function mayNeedLessMemory({ pods, problem }: MemberState): boolean {
  return problem !== undefined || pods.some((pod) => pod.isUnscheduled === true && /memory/i.test(pod.problem ?? ""));
}

type Quantity = number | string | undefined;

function podLimits(pod: Pick<StoredPod, "spec"> | undefined): {
  readonly quota: number | undefined;
  readonly memory: Quantity;
  readonly ioThreads: number;
  readonly memoryBytes: number;
  readonly image: string | undefined;
} {
  const container = pod?.spec?.containers[0];
  const command = container?.command ?? [];
  const [memory, ioThreads] = [container?.resources?.limits?.["memory"], ioThreadsFromCommand(command)];
  return {
    quota: quotaFromCommand(command),
    memory,
    ioThreads,
    memoryBytes: budgetedBytes(memory, ioThreads),
    image: container?.image,
  };
}
