import { parseLeafCertificate } from "../../certificates/parse-leaf-certificate.ts";
import { parseClusterCAs } from "../../certificates/ca-secret.ts";
import { caRotation, isAnnouncementComplete, type CaRotation } from "../../plan/tls/ca-rotation.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { certificateData } from "./certificate-secret.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { leafData } from "./leaf-data.ts";

/**
 * Observes the stage of the cluster's CA rotation. `isAnnouncementComplete` is true if all Secrets trust the new CA,
 * and that has not been recorded yet.
 */
export function observeCa(
  dependencies: Pick<ControllerDependencies, "informers" | "clock">,
  cluster: EtcdCluster,
): { readonly change: CaRotation | undefined; readonly isAnnouncementComplete: boolean } {
  const cas = parseClusterCAs(certificateData(dependencies, cluster, "Authority"));
  const leaves = leafData(dependencies, cluster).flatMap((data) => parseLeafCertificate(data) ?? []);
  const nowMs = dependencies.clock.unixMs();
  return {
    change: cas && caRotation(cas, leaves, nowMs),
    isAnnouncementComplete: cas !== undefined && isAnnouncementComplete(cas, leaves, nowMs),
  };
}
