import {
  providedSecretData,
  validateProvidedCertificate,
  breaksMutualTrust,
} from "../../certificates/provided-certificate.ts";
import type { SecretData } from "../../certificates/secret-data.ts";
import { keyText } from "../../kube/object-key.ts";
import { allowedPeerNames, type DesiredCertificate } from "../../resources/tls/cluster-certificates.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { LABELS } from "../../types/names.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { leafData } from "./leaf-data.ts";
import { UnfitSecretError } from "./unfit-secret-error.ts";

type Caches = Pick<ControllerDependencies, "informers" | "clock">;

/** Checks whether the latest user-provided certificate is valid, and the cluster's own Secret holds a copy of it. */
export function isProvidedCertificateCurrent(
  dependencies: Caches,
  cluster: EtcdCluster,
  desired: DesiredCertificate,
  ownData: SecretData | undefined,
): boolean {
  const provided = findProvidedData(dependencies, cluster, desired);
  if (!provided || findProblem(dependencies, cluster, desired, provided) !== undefined) return false;
  return Object.entries(providedSecretData(provided, desired)).every(([key, value]) => ownData?.[key] === value);
}

/**
 * Validates a user-provided certificate and returns the data for the cluster's own Secret. Throws if the certificate is
 * missing or unusable. Pods mount only the validated copy, so an invalid certificate never reaches them.
 */
export function importProvidedCertificate(
  dependencies: Caches,
  cluster: EtcdCluster,
  desired: DesiredCertificate,
): Readonly<Record<string, string>> {
  const provided = findProvidedData(dependencies, cluster, desired);
  const secret = `Secret ${desired.providedSecret ?? ""}`;
  const label = `${LABELS.certificateOf}=${cluster.metadata.name}`;
  if (!provided) throw new UnfitSecretError(`${secret} does not exist or lacks the label ${label}`);
  const problem = findProblem(dependencies, cluster, desired, provided);
  if (problem !== undefined) throw new UnfitSecretError(`${secret} cannot be used: ${problem}`);
  if (
    leafData(dependencies, cluster).some((inUse) => breaksMutualTrust(provided, inUse, dependencies.clock.unixMs()))
  ) {
    const advice = "add the new CA to every ca.crt first, and remove the old CA last";
    throw new UnfitSecretError(`${secret} and the certificates in use do not trust each other: ${advice}`);
  }
  return providedSecretData(provided, desired);
}

function findProblem({ clock }: Caches, cluster: EtcdCluster, desired: DesiredCertificate, provided: SecretData) {
  return validateProvidedCertificate(provided, desired, allowedPeerNames(cluster.metadata.name), clock.unixMs());
}

/**
 * Returns the provided certificate only if its Secret's label names the cluster. Permission to write an EtcdCluster
 * must not imply permission to copy every key in the namespace.
 */
export function findProvidedData(
  { informers }: Caches,
  { metadata: { name, namespace } }: EtcdCluster,
  { providedSecret = "" }: Pick<DesiredCertificate, "providedSecret">,
): SecretData | undefined {
  const secret = informers.providedCertificates.get(keyText({ namespace, name: providedSecret }));
  return secret?.metadata.labels?.[LABELS.certificateOf] === name ? secret.data : undefined;
}
