import { copyOf, givenFlaw, isCopyOf } from "../certificates/given-authority.ts";
import type { SecretData } from "../certificates/secret-data.ts";
import { keyText } from "../kube/object-key.ts";
import type { WantedCertificate } from "../resources/cluster-certificates.ts";
import type { EtcdCluster } from "../types/etcd-cluster.ts";
import { LABELS } from "../types/names.ts";
import type { ControllerWorld } from "./controller-world.ts";

type Caches = Pick<ControllerWorld, "informers" | "clock">;

/** What a user has brought cannot be the cluster's authority. */
export class UnfitAuthorityError extends Error {
  override readonly name = "UnfitAuthorityError";
}

/** Whether the operator signs with an authority that the user has brought. */
export function hasGivenAuthority({ spec }: EtcdCluster, { purpose }: Pick<WantedCertificate, "purpose">): boolean {
  return purpose === "Authority" && spec.tls?.authoritySecretRef !== undefined;
}

/** Whether the cluster's authority is what the user has brought last. */
export function isGivenAuthority(world: Caches, cluster: EtcdCluster, own: SecretData | undefined): boolean {
  const given = givenAuthority(world, cluster);
  return given !== undefined && isCopyOf(own, given);
}

/** What the Secret with the cluster's authority should have; throws if that is not to be had. */
export async function takenAuthority(
  world: Caches,
  cluster: EtcdCluster,
  wanted: WantedCertificate,
): Promise<Readonly<Record<string, string>>> {
  const given = givenAuthority(world, cluster);
  const secret = `Secret ${cluster.spec.tls?.authoritySecretRef?.name ?? ""}`;
  if (!given) {
    const label = `${LABELS.authorityOf}=${cluster.metadata.name}`;
    throw new UnfitAuthorityError(`${secret} is not there, or has not the label ${label}`);
  }
  const nowMs = world.clock.unixMs();
  const flaw = givenFlaw(given, wanted, nowMs);
  if (flaw !== undefined) throw new UnfitAuthorityError(`${secret} cannot be the cluster's authority: ${flaw}`);
  return copyOf(given, nowMs);
}

/** Only a Secret that names the cluster: who may write an EtcdCluster need not be allowed to sign with every key beside it. */
function givenAuthority({ informers }: Caches, { metadata, spec }: EtcdCluster): SecretData | undefined {
  const { name = "" } = spec.tls?.authoritySecretRef ?? {};
  const secret = informers.authorities.get(keyText({ namespace: metadata.namespace, name }));
  return secret?.metadata.labels?.[LABELS.authorityOf] === metadata.name ? secret.data : undefined;
}
