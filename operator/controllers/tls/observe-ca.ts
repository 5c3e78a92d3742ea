import { leafIn } from "../../certificates/leaf-in.ts";
import { officeIn } from "../../certificates/succession.ts";
import { caRotation, endsAnnouncement, type CaRotation } from "../../plan/tls/ca-rotation.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import { certificateData } from "./certificate-secret.ts";
import type { ControllerWorld } from "../controller-world.ts";
import { leafData } from "./leaf-data.ts";

/**
 * Observes the stage of the cluster's CA rotation, and whether it is time to record that all Secrets trust the new CA.
 */
export function observeCa(
  world: Pick<ControllerWorld, "informers" | "clock">,
  cluster: EtcdCluster,
): { readonly change: CaRotation | undefined; readonly endsAnnouncement: boolean } {
  const office = officeIn(certificateData(world, cluster, "Authority"));
  const leaves = leafData(world, cluster).flatMap((data) => leafIn(data) ?? []);
  const nowMs = world.clock.unixMs();
  return {
    change: office && caRotation(office, leaves, nowMs),
    endsAnnouncement: office !== undefined && endsAnnouncement(office, leaves, nowMs),
  };
}
