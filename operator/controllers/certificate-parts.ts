import { judgeCertificate } from "../certificates/judge-certificate.ts";
import type { ClusterObject } from "../plan/observation.ts";
import type { WantedCertificate } from "../resources/cluster-certificates.ts";
import type { EtcdCluster } from "../types/etcd-cluster.ts";
import { isBrought } from "./brought-certificate.ts";
import { certificateData, certificateSecret } from "./certificate-secret.ts";
import type { ControllerWorld } from "./controller-world.ts";
import { endsSoon } from "../certificates/given-authority.ts";
import { hasGivenAuthority, isGivenAuthority } from "./given-authority.ts";
import { observeAuthority } from "./observe-authority.ts";
import { writeCertificate } from "./write-certificate.ts";

/** Compares a certificate that there is with what it should be. */
export function certificateState(
  world: Pick<ControllerWorld, "informers" | "clock">,
  cluster: EtcdCluster,
  wanted: WantedCertificate,
): ClusterObject["state"] {
  const secret = certificateSecret(world, cluster, wanted.purpose);
  if (!secret) return "Missing";
  if (wanted.broughtIn !== undefined) return isBrought(world, cluster, wanted, secret.data) ? "AsWanted" : "Different";
  if (wanted.purpose === "Authority" && observeAuthority(world, cluster).endsAnnouncement) return "Different";
  if (hasGivenAuthority(cluster, wanted)) {
    const isTaken = isGivenAuthority(world, cluster, secret.data);
    return isTaken && !endsSoon(secret.data, world.clock.unixMs()) ? "AsWanted" : "Different";
  }
  const authority = certificateData(world, cluster, "Authority");
  const judged = judgeCertificate(secret.data, wanted, { authority, nowMs: world.clock.unixMs() });
  return judged?.isWellInformed === true && judged.flaw === undefined ? "AsWanted" : "Different";
}

/** Makes a certificate, or makes it anew, with a key of its own. */
export function applyCertificate(
  world: ControllerWorld,
  cluster: EtcdCluster,
  wanted: WantedCertificate,
): Promise<void> {
  const known = certificateSecret(world, cluster, wanted.purpose);
  return writeCertificate(world, cluster, wanted, { owner: cluster, known, former: known?.data });
}
