import { copyOf, givenFlaw, isCopyOf } from "../../certificates/given-authority.ts";
import type { SecretData } from "../../certificates/secret-data.ts";
import { keyText } from "../../kube/object-key.ts";
import { authorityRequest, isAnswerTo } from "../../resources/authority-request.ts";
import type { WantedCertificate } from "../../resources/cluster-certificates.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import { issuedAuthorityName, LABELS } from "../../types/names.ts";
import type { ControllerWorld } from "../controller-world.ts";
import { requestCa } from "./request-ca.ts";
import { UnfitSecretError } from "./unfit-secret-error.ts";

type Caches = Pick<ControllerWorld, "informers" | "clock">;

/**
 * Whether this certificate is a CA that the operator does not generate, because the user provides it or a cert-manager
 * issuer signs it. The functions below validate that CA and copy it for the cluster's own Secret.
 */
export function hasProvidedCa({ spec }: EtcdCluster, { purpose }: Pick<WantedCertificate, "purpose">): boolean {
  return purpose === "Authority" && (spec.tls?.authoritySecretRef ?? spec.tls?.issuerRef) !== undefined;
}

/** Whether the cluster's authority is what the user has brought last. */
export function isProvidedCa(world: Caches, cluster: EtcdCluster, own: SecretData | undefined): boolean {
  const given = givenAuthority(world, cluster);
  return given !== undefined && isCopyOf(own, given);
}

/** What the Secret with the cluster's authority should have; throws if that is not to be had. */
export async function takenAuthority(
  world: ControllerWorld,
  cluster: EtcdCluster,
  wanted: WantedCertificate,
): Promise<Readonly<Record<string, string>>> {
  const request = authorityRequest(cluster);
  if (request) await requestCa(world, cluster, request);
  const given = givenAuthority(world, cluster);
  const secret = `Secret ${givenName(cluster)}`;
  if (!given) {
    const label = `${LABELS.authorityOf}=${cluster.metadata.name}`;
    throw new UnfitSecretError(`${secret} does not exist or lacks the label ${label}`);
  }
  const nowMs = world.clock.unixMs();
  const flaw = givenFlaw(given, wanted, nowMs);
  if (flaw !== undefined) throw new UnfitSecretError(`${secret} cannot be used as the cluster's CA: ${flaw}`);
  return copyOf(given, nowMs);
}

/** Only a Secret that names the cluster: who may write an EtcdCluster need not be allowed to sign with every key beside it. */
function givenAuthority({ informers }: Caches, cluster: EtcdCluster): SecretData | undefined {
  const { name, namespace } = cluster.metadata;
  const secret = informers.authorities.get(keyText({ namespace, name: givenName(cluster) }));
  if (secret?.metadata.labels?.[LABELS.authorityOf] !== name) return undefined;
  const request = authorityRequest(cluster);
  return !request || isAnswerTo(request, secret.metadata.annotations) ? secret.data : undefined;
}

function givenName({ metadata, spec }: EtcdCluster): string {
  return spec.tls?.authoritySecretRef?.name ?? issuedAuthorityName(metadata.name);
}
