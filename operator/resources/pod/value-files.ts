import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { wasBootstrapped } from "../../types/cluster/incarnation.ts";
import { VALUE_FILES_VARIABLE } from "../../types/names.ts";
import type { EnvVar } from "../kubernetes-objects.ts";

/** A pod or a pod template. */
export interface PodWithEnvironment {
  readonly spec?: { readonly containers: readonly { readonly env?: readonly { readonly name: string }[] }[] };
}

/**
 * Checks whether the members should use value files. If the spec does not decide that, an existing cluster keeps its
 * setting, because an older release cannot open a data directory that has value files.
 *
 * The current setting comes from the pod template, or from the status if the StatefulSet is missing. A cluster that
 * adopts volumes or has lost its status keeps `recorded`, which is read from the claims. A new cluster gets value files
 * unless it pins its image, which may be a release without them.
 */
export function usesValueFiles(
  cluster: Pick<EtcdCluster, "spec" | "status">,
  template?: PodWithEnvironment,
  recorded?: boolean,
): boolean {
  const { spec, status } = cluster;
  const configured = spec.storage.valueFiles ?? (template && podUsesValueFiles(template)) ?? status?.valueFiles;
  if (configured !== undefined) return configured;
  // A takeover records the cluster ID before the first pod exists.
  if (wasBootstrapped(cluster) && status?.takeOver?.phase !== "Joining") return false;
  const isPinned = spec.version !== undefined || spec.image.digest !== undefined;
  return recorded ?? (spec.bootstrap?.adopt === undefined && !isPinned);
}

/** Returns the environment of a member or a restore. It is empty without value files, so older pods stay unchanged. */
export function valueFilesEnvironment(isEnabled: boolean): readonly EnvVar[] {
  return isEnabled ? [{ name: VALUE_FILES_VARIABLE, value: "on" }] : [];
}

/** Checks whether a member's pod enables value files. */
export function podUsesValueFiles({ spec }: PodWithEnvironment): boolean {
  return spec?.containers[0]?.env?.some(({ name }) => name === VALUE_FILES_VARIABLE) === true;
}
