import { evaluateCertificate, certificateHosts } from "../../certificates/evaluate-certificate.ts";
import { parseClusterCAs } from "../../certificates/ca-secret.ts";
import { parseLeafCertificate } from "../../certificates/parse-leaf-certificate.ts";
import { secretCertificate, type SecretData } from "../../certificates/secret-data.ts";
import { deleteObject } from "../../kube/delete-object.ts";
import { secretKind } from "../../kube/kinds.ts";
import type { ClusterObject } from "../../plan/cluster/observation.ts";
import type { DesiredCertificate } from "../../resources/tls/cluster-certificates.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { isAwaitingPartner } from "../../types/cluster/partner-state.ts";
import { peerHostSuffix } from "../../types/names.ts";
import { isProvidedCertificateCurrent } from "./provided-certificate.ts";
import { certificateData, ownSecret } from "./certificate-secret.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { caExpiresSoon } from "../../certificates/provided-ca.ts";
import { hasProvidedCa, isProvidedCaCurrent } from "./provided-ca.ts";
import { inheritedData, memberData } from "./leaf-data.ts";
import { dueCAChange, writeCertificate } from "./write-certificate.ts";

/** Compares one of a cluster's certificate Secrets with its desired state. */
export function certificateState(
  dependencies: Pick<ControllerDependencies, "informers" | "clock">,
  cluster: EtcdCluster,
  desired: DesiredCertificate,
): ClusterObject["state"] {
  const secret = ownSecret(dependencies, cluster, desired.secret);
  if (!secret) return "Missing";
  if (desired.providedSecret !== undefined)
    return isProvidedCertificateCurrent(dependencies, cluster, desired, secret.data) ? "AsWanted" : "Different";
  if (desired.purpose === "Authority" && dueCAChange(dependencies, cluster, secret.data)) return "Different";
  if (hasProvidedCa(cluster, desired)) {
    const isCopied = isProvidedCaCurrent(dependencies, cluster, secret.data);
    return isCopied && !caExpiresSoon(secret.data, dependencies.clock.unixMs()) ? "AsWanted" : "Different";
  }
  if (keepsFromJoining(dependencies, cluster, secret.data)) return "Different";
  const caSecret = certificateData(dependencies, cluster, "Authority");
  const nowMs = dependencies.clock.unixMs();
  const evaluation = evaluateCertificate(secret.data, desired, { caSecret, nowMs });
  if (evaluation?.hasCurrentBundle !== true) return "Different";
  if (evaluation.problem === undefined) return "AsWanted";
  return evaluation.renewalMs <= nowMs && nowMs < evaluation.expiryMs ? "Aging" : "Different";
}

/** Issues or reissues one of a cluster's certificates, with its own key, and writes it to its Secret. */
export function applyCertificate(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  desired: DesiredCertificate,
): Promise<void> {
  const cached = ownSecret(dependencies, cluster, desired.secret);
  const isNewMember = !cached && desired.purpose === "Members" && desired.providedSecret === undefined;
  const hosts = [...desired.hosts, ...(isNewMember ? commonHosts(dependencies, cluster) : [])];
  const isDiscarded = desired.purpose !== "Authority" && keepsFromJoining(dependencies, cluster, cached?.data);
  const reusableData = isDiscarded ? undefined : cached?.data;
  return writeCertificate(dependencies, cluster, { ...desired, hosts }, { owner: cluster, cached, reusableData });
}

/** Checks whether a site that waits for its partner has a certificate from a CA that it has given up. */
function keepsFromJoining(
  dependencies: Pick<ControllerDependencies, "informers">,
  cluster: EtcdCluster,
  data: SecretData | undefined,
): boolean {
  const cas = isAwaitingPartner(cluster) && parseClusterCAs(certificateData(dependencies, cluster, "Authority"));
  return !!cas && !cas.predecessor && parseLeafCertificate(data)?.issuers.includes(cas.current.id) === false;
}

/**
 * Returns the hosts in another member's certificate, except for its per-pod names. A new member's certificate needs
 * them too, because a Kubernetes node on which no member runs anymore still routes clients to every member.
 */
function commonHosts(dependencies: ControllerDependencies, cluster: EtcdCluster): readonly string[] {
  const otherCertificate = secretCertificate(
    memberData(dependencies, cluster)[0] ?? inheritedData(dependencies, cluster)[0],
  );
  return otherCertificate
    ? certificateHosts(otherCertificate).filter((host) => !host.includes(`.${peerHostSuffix(cluster.metadata)}`))
    : [];
}

/** Deletes one of the cluster's Secrets that is not needed. */
export async function removeCertificate(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  name: string,
): Promise<void> {
  const cached = ownSecret(dependencies, cluster, name);
  if (cached) await deleteObject(dependencies.client, secretKind, cached, "same-object");
}
