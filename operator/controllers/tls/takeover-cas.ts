import { inheritanceUpdate, isInheritedCA } from "../../certificates/inherited-cas.ts";
import type { SecretData } from "../../certificates/secret-data.ts";
import { MAX_REPLICAS } from "../../types/cluster/etcd-cluster-spec.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { isTakeOverPending, takeOverTls } from "../../types/cluster/takeover-state.ts";
import { certificateSecretName, clusterSecretNames } from "../../types/names.ts";
import type { ClusterObjects } from "../cluster/cluster-objects.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { certificateData, ownSecret } from "./certificate-secret.ts";
import { hasProvidedCa, isProvidedCaCurrent, providedCAProblem } from "./provided-ca.ts";

/**
 * Checks whether the cluster has no members yet, because its takeover has not passed its checks. It then gets no
 * certificates, because correcting a wrong CA later would take a whole rotation.
 */
export function awaitsTakeOverChecks(cluster: EtcdCluster, { pods, claims }: ClusterObjects): boolean {
  return isTakeOverPending(cluster) && pods.length === 0 && claims.length === 0;
}

/**
 * Returns the Secrets that an earlier attempt at a takeover left behind, if the spec now names another CA. The CA's
 * own Secret comes last, because it is the evidence for the others.
 */
export function secretsOfWrongCA(
  dependencies: Pick<ControllerDependencies, "informers" | "clock">,
  cluster: EtcdCluster,
): readonly string[] {
  const caSecret = certificateData(dependencies, cluster, "Authority");
  if (!caSecret || !cluster.spec.tls?.authoritySecretRef || providedCAProblem(dependencies, cluster) !== undefined)
    return [];
  if (isProvidedCaCurrent(dependencies, cluster, caSecret)) return [];
  const caName = certificateSecretName(cluster.metadata.name, "Authority");
  const leafNames = clusterSecretNames(cluster.metadata.name, MAX_REPLICAS).filter((name) => name !== caName);
  return [...leafNames.filter((name) => ownSecret(dependencies, cluster, name)), caName];
}

/** Returns the entries that an existing CA Secret lacks during the takeover of an etcd with TLS, if it lacks any. */
export function takeOverCAUpdate(
  cluster: EtcdCluster,
  caSecret: SecretData | undefined,
): Readonly<Record<string, string>> | undefined {
  const tls = takeOverTls(cluster);
  return tls && caSecret && inheritanceUpdate(caSecret, tls, cluster.spec.tls?.authoritySecretRef !== undefined);
}

/** Checks whether the cluster signs with the CA of an etcd that it took over, although the spec names no CA any more. */
export function mustReplaceInheritedCA(cluster: EtcdCluster, caSecret: SecretData | undefined): boolean {
  return isInheritedCA(caSecret) && !hasProvidedCa(cluster, { purpose: "Authority" });
}
