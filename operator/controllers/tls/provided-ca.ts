import { copyProvidedCA, validateProvidedCA, isCopyOfProvidedCA } from "../../certificates/provided-ca.ts";
import { PREVIOUS_CAS_KEY, type SecretData } from "../../certificates/secret-data.ts";
import { keyText } from "../../kube/object-key.ts";
import { caCertificateRequest, isIssuedFor } from "../../resources/tls/ca-certificate-request.ts";
import { caCertificate, type DesiredCertificate } from "../../resources/tls/cluster-certificates.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { isAwaitingPartner } from "../../types/cluster/partner-state.ts";
import { issuedCAName, LABELS } from "../../types/names.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { certificateData } from "./certificate-secret.ts";
import { requestCa } from "./request-ca.ts";
import { UnfitSecretError } from "./unfit-secret-error.ts";

type Caches = Pick<ControllerDependencies, "informers" | "clock">;

/**
 * Checks whether this certificate is a provided CA, which the operator does not generate. Either the user provides it,
 * or a cert-manager issuer signs it. The functions below validate that CA and copy it into the cluster's own Secret.
 */
export function hasProvidedCa({ spec }: EtcdCluster, { purpose }: Pick<DesiredCertificate, "purpose">): boolean {
  return purpose === "Authority" && (spec.tls?.authoritySecretRef ?? spec.tls?.issuerRef) !== undefined;
}

/** Checks whether the cluster's own CA Secret is a copy of the latest provided CA. */
export function isProvidedCaCurrent(
  dependencies: Caches,
  cluster: EtcdCluster,
  ownData: SecretData | undefined,
): boolean {
  const provided = providedCAData(dependencies, cluster);
  return provided !== undefined && isCopyOfProvidedCA(ownData, provided);
}

/** Returns the entry that copies the provided CA's previous CAs to the cluster's own Secret, unless that has them. */
export function previousCAsUpdate(
  dependencies: Caches,
  cluster: EtcdCluster,
  ownData: SecretData | undefined,
): Readonly<Record<string, string>> | undefined {
  const isProvided = hasProvidedCa(cluster, { purpose: "Authority" });
  if (isProvided && !isProvidedCaCurrent(dependencies, cluster, ownData)) return undefined;
  const desired = (isProvided ? providedCAData(dependencies, cluster)?.[PREVIOUS_CAS_KEY] : undefined) ?? "";
  return (ownData?.[PREVIOUS_CAS_KEY] ?? "") === desired ? undefined : { [PREVIOUS_CAS_KEY]: desired };
}

/**
 * Validates the provided CA and returns the data for the cluster's own CA Secret. Throws if the CA is missing or
 * unusable.
 */
export async function importProvidedCA(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
): Promise<Readonly<Record<string, string>>> {
  const request = caCertificateRequest(cluster);
  if (request) await requestCa(dependencies, cluster, request);
  const problem = providedCAProblem(dependencies, cluster);
  if (problem !== undefined) throw new UnfitSecretError(problem);
  return copyProvidedCA(providedCAData(dependencies, cluster) ?? {}, dependencies.clock.unixMs());
}

/** Returns the reason why the provided CA is missing or unusable, or undefined if it is valid. */
export function providedCAProblem(dependencies: Caches, cluster: EtcdCluster): string | undefined {
  const provided = providedCAData(dependencies, cluster);
  const secret = `Secret ${providedCASecretName(cluster)}`;
  if (!provided) return `${secret} does not exist or lacks the label ${LABELS.authorityOf}=${cluster.metadata.name}`;
  // Once the site has the CA, the usual limit applies again, so that it warns of the expiry.
  const isJoining =
    isAwaitingPartner(cluster) && !isCopyOfProvidedCA(certificateData(dependencies, cluster, "Authority"), provided);
  const problem = validateProvidedCA(provided, caCertificate(cluster), dependencies.clock.unixMs(), isJoining);
  return problem && `${secret} cannot be used as the cluster's CA: ${problem}`;
}

/**
 * Returns the provided CA only if its Secret's label names the cluster. Permission to write an EtcdCluster must not
 * imply permission to sign with every key in the namespace.
 */
export function providedCAData({ informers }: Caches, cluster: EtcdCluster): SecretData | undefined {
  const { name, namespace } = cluster.metadata;
  const secret = informers.providedCAs.get(keyText({ namespace, name: providedCASecretName(cluster) }));
  if (secret?.metadata.labels?.[LABELS.authorityOf] !== name) return undefined;
  const request = caCertificateRequest(cluster);
  return !request || isIssuedFor(request, secret.metadata.annotations) ? secret.data : undefined;
}

function providedCASecretName({ metadata, spec }: EtcdCluster): string {
  return spec.tls?.authoritySecretRef?.name ?? issuedCAName(metadata.name);
}
