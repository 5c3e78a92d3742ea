import type { JobProblem } from "../plan/backup/job-outcome.ts";
import type { Cluster, Process } from "../plan/cluster/observation.ts";
import { memberImage } from "../resources/pod/member-image.ts";
import { restoreImage } from "../resources/restore/restore-job.ts";
import type { EtcdCluster } from "../types/cluster/etcd-cluster.ts";
import type { EtcdClusterSpec } from "../types/cluster/etcd-cluster-spec.ts";
import type { EtcdBackupStore } from "../types/store/etcd-backup-store.ts";
import type { StoredPod } from "./cluster/cluster-objects.ts";
import type { ControllerDependencies } from "./controller-dependencies.ts";
import { replacementOf } from "../types/cluster/seeding-schema.ts";

/** The format of every data directory that the operator's image writes. */
export const WRITTEN_FORMAT = 5;

/** An existing cluster, or the one that a restore would create. */
export interface RestoreTarget extends Pick<EtcdCluster, "status"> {
  readonly spec: Pick<EtcdClusterSpec, "image" | "version">;
}

/**
 * Returns the format that the members with the spec's image report, unless that is the operator's image. A version
 * proves nothing, because builds with different formats share one.
 */
export function observePinnedImage(
  { platform }: Pick<ControllerDependencies, "platform">,
  { spec }: EtcdCluster,
  probes: readonly { readonly pod: StoredPod; readonly process: Process }[],
): Pick<Cluster, "pinnedImage"> {
  const name = memberImage(spec, platform);
  const formats = probes.flatMap(({ pod, process }) =>
    process.kind === "Running" && pod.spec?.containers[0]?.image === name ? (process.dataFormat ?? []) : [],
  );
  return name === platform.image || formats.length === 0
    ? {}
    : { pinnedImage: { name, dataFormat: Math.min(...formats) } };
}

/**
 * Explains why the members' image could not open what a restore from this store writes. Only a cluster that has data
 * needs proof. A new one has no pod to stop, and may be the last resort, so it fails only on proof of the opposite.
 */
export function imageProblem(
  { informers, platform }: Pick<ControllerDependencies, "informers" | "platform">,
  { spec, status }: RestoreTarget,
  store: EtcdBackupStore,
): JobProblem | undefined {
  const name = memberImage(spec, platform);
  if (restoreImage(spec, store, platform) === name) return undefined;
  const neighbors = informers.clusters.list().filter(({ metadata }) => metadata.namespace === store.metadata.namespace);
  const records = [status, ...neighbors.map((cluster) => cluster.status)].map((found) => found?.pinnedImage);
  const format = records.find((record) => record?.name === name)?.dataFormat;
  const hasData = status?.clusterID !== undefined || replacementOf(status) !== undefined;
  if (format === undefined ? !hasData : format >= WRITTEN_FORMAT) return undefined;
  const evidence =
    format === undefined
      ? `no member has run ${name}, so its data format is unknown`
      : `the members of ${name} report data format ${String(format)}`;
  const cause = `the operator's image would write format ${String(WRITTEN_FORMAT)}, because EtcdBackupStore ${store.metadata.name} has a serviceAccountName`;
  const remedy = "remove spec.version and spec.image to run the operator's image, or use a store with a Secret";
  return { reason: "ImageTooOld", message: `${evidence}, and ${cause}: ${remedy}` };
}
