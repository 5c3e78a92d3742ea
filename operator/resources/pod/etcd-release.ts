import { wasBootstrapped } from "../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { containerCommands, type PodWithCommands } from "./container-commands.ts";

/** The release of etcd that members stand in for. */
export type EtcdRelease = NonNullable<EtcdCluster["spec"]["server"]["compatibility"]>;

const FLAG_3_7 = "--compatibility=3.7";

/** Nothing for 3.6: pods from before there was a choice stay as they are. */
export function releaseArguments(release: EtcdRelease): readonly string[] {
  return release === "v3.7" ? [FLAG_3_7] : [];
}

export function podEtcdRelease(pod: PodWithCommands): EtcdRelease {
  return containerCommands(pod).includes(FLAG_3_7) ? "v3.7" : "v3.6";
}

/**
 * New clusters get the newest. Others stay as they are until the spec says otherwise, because the data rise with the last member
 * and cannot simply go back. The template says how they are, and the status if the StatefulSet is gone. Adopted volumes keep
 * the release that is `recorded` on their claims.
 */
export function desiredEtcdRelease(
  cluster: EtcdCluster,
  template: PodWithCommands | undefined,
  recorded?: EtcdRelease,
): EtcdRelease {
  const configured = cluster.spec.server.compatibility ?? (template && podEtcdRelease(template));
  if (configured !== undefined) return configured;
  if (recorded !== undefined && !wasBootstrapped(cluster)) return recorded;
  return !wasBootstrapped(cluster) || cluster.status?.etcdVersion?.startsWith("3.7.") === true ? "v3.7" : "v3.6";
}
