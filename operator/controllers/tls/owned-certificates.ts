import { judgeCertificate, namesIn } from "../../certificates/judge-certificate.ts";
import { certificateIn } from "../../certificates/secret-data.ts";
import { deleteObject } from "../../kube/delete-object.ts";
import { secretKind } from "../../kube/kinds.ts";
import type { ClusterObject } from "../../plan/cluster/observation.ts";
import type { WantedCertificate } from "../../resources/cluster-certificates.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import { peerHostSuffix } from "../../types/names.ts";
import { isProvidedCertificateCurrent } from "./provided-certificate.ts";
import { certificateData, ownSecret } from "./certificate-secret.ts";
import type { ControllerWorld } from "../controller-world.ts";
import { endsSoon } from "../../certificates/given-authority.ts";
import { hasProvidedCa, isProvidedCa } from "./provided-ca.ts";
import { inheritedData, memberData } from "./leaf-data.ts";
import { observeCa } from "./observe-ca.ts";
import { writeCertificate } from "./write-certificate.ts";

/** Compares one of a cluster's certificate Secrets with its desired state. */
export function certificateState(
  world: Pick<ControllerWorld, "informers" | "clock">,
  cluster: EtcdCluster,
  wanted: WantedCertificate,
): ClusterObject["state"] {
  const secret = ownSecret(world, cluster, wanted.secret);
  if (!secret) return "Missing";
  if (wanted.broughtIn !== undefined)
    return isProvidedCertificateCurrent(world, cluster, wanted, secret.data) ? "AsWanted" : "Different";
  if (wanted.purpose === "Authority" && observeCa(world, cluster).endsAnnouncement) return "Different";
  if (hasProvidedCa(cluster, wanted)) {
    const isTaken = isProvidedCa(world, cluster, secret.data);
    return isTaken && !endsSoon(secret.data, world.clock.unixMs()) ? "AsWanted" : "Different";
  }
  const authority = certificateData(world, cluster, "Authority");
  const nowMs = world.clock.unixMs();
  const judged = judgeCertificate(secret.data, wanted, { authority, nowMs });
  if (judged?.isWellInformed !== true) return "Different";
  if (judged.flaw === undefined) return "AsWanted";
  return judged.renewalMs <= nowMs && nowMs < judged.expiryMs ? "Aging" : "Different";
}

/** Issues or reissues one of a cluster's certificates, with its own key, and writes it to its Secret. */
export function applyCertificate(
  world: ControllerWorld,
  cluster: EtcdCluster,
  wanted: WantedCertificate,
): Promise<void> {
  const known = ownSecret(world, cluster, wanted.secret);
  const isNewMember = !known && wanted.purpose === "Members" && wanted.broughtIn === undefined;
  const hosts = [...wanted.hosts, ...(isNewMember ? commonHosts(world, cluster) : [])];
  return writeCertificate(world, cluster, { ...wanted, hosts }, { owner: cluster, known, former: known?.data });
}

/** What another member answers to beside its own names: a node that has no member any more still leads to each of them. */
function commonHosts(world: ControllerWorld, cluster: EtcdCluster): readonly string[] {
  const other = certificateIn(memberData(world, cluster)[0] ?? inheritedData(world, cluster)[0]);
  return other ? namesIn(other).filter((host) => !host.includes(`.${peerHostSuffix(cluster.metadata)}`)) : [];
}

/** Deletes a Secret of the cluster that nobody needs any more. */
export async function removeCertificate(world: ControllerWorld, cluster: EtcdCluster, name: string): Promise<void> {
  const known = ownSecret(world, cluster, name);
  if (known) await deleteObject(world.client, secretKind, known, "same-object");
}
