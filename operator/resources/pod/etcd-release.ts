import { wasBootstrapped } from "../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { containerCommands, type PodWithCommands } from "./container-commands.ts";

/** The etcd release that the members are compatible with. */
export type EtcdRelease = NonNullable<EtcdCluster["spec"]["server"]["compatibility"]>;

const FLAG_3_7 = "--compatibility=3.7";

/** Returns the server flags for a release. 3.6 has no flag, so that pods that predate the setting stay unchanged. */
export function releaseArguments(release: EtcdRelease): readonly string[] {
  return release === "v3.7" ? [FLAG_3_7] : [];
}

export function podEtcdRelease(pod: PodWithCommands): EtcdRelease {
  return containerCommands(pod).includes(FLAG_3_7) ? "v3.7" : "v3.6";
}

/**
 * Returns the etcd release that the members should be compatible with. A new cluster gets the newest release. An
 * existing cluster keeps its release until the spec changes it, because the data is upgraded along with the last member
 * and cannot easily be downgraded.
 *
 * The current release comes from the pod template, or from the status if the StatefulSet is missing. A cluster that
 * adopts the volumes of a deleted cluster keeps `recordedRelease`, which is read from their claims.
 */
export function desiredEtcdRelease(
  cluster: EtcdCluster,
  template: PodWithCommands | undefined,
  recordedRelease?: EtcdRelease,
): EtcdRelease {
  const configured = cluster.spec.server.compatibility ?? (template && podEtcdRelease(template));
  if (configured !== undefined) return configured;
  if (recordedRelease !== undefined && !wasBootstrapped(cluster)) return recordedRelease;
  return !wasBootstrapped(cluster) || cluster.status?.etcdVersion?.startsWith("3.7.") === true ? "v3.7" : "v3.6";
}
