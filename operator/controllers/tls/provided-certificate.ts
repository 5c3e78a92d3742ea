import { broughtData, broughtFlaw, cutsOff } from "../../certificates/brought-certificate.ts";
import type { SecretData } from "../../certificates/secret-data.ts";
import { keyText } from "../../kube/object-key.ts";
import { peerNames, type WantedCertificate } from "../../resources/cluster-certificates.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import { LABELS } from "../../types/names.ts";
import type { ControllerWorld } from "../controller-world.ts";
import { leafData } from "./leaf-data.ts";
import { UnfitSecretError } from "./unfit-secret-error.ts";

type Caches = Pick<ControllerWorld, "informers" | "clock">;

/** Whether the cluster's own Secret holds a copy of the latest user-provided certificate, and that is still valid. */
export function isProvidedCertificateCurrent(
  world: Caches,
  cluster: EtcdCluster,
  wanted: WantedCertificate,
  own: SecretData | undefined,
): boolean {
  const brought = broughtSecret(world, cluster, wanted);
  if (!brought || flawOf(world, cluster, wanted, brought) !== undefined) return false;
  return Object.entries(broughtData(brought, wanted)).every(([key, value]) => own?.[key] === value);
}

/**
 * Validates a user-provided certificate and returns the data for the cluster's own Secret. Throws if it is missing or
 * unusable. Pods mount only this copy, so a mistake never reaches them.
 */
export function takenCertificate(
  world: Caches,
  cluster: EtcdCluster,
  wanted: WantedCertificate,
): Readonly<Record<string, string>> {
  const brought = broughtSecret(world, cluster, wanted);
  const secret = `Secret ${wanted.broughtIn ?? ""}`;
  const label = `${LABELS.certificateOf}=${cluster.metadata.name}`;
  if (!brought) throw new UnfitSecretError(`${secret} does not exist or lacks the label ${label}`);
  const flaw = flawOf(world, cluster, wanted, brought);
  if (flaw !== undefined) throw new UnfitSecretError(`${secret} cannot be used: ${flaw}`);
  if (leafData(world, cluster).some((inUse) => cutsOff(brought, inUse, world.clock.unixMs()))) {
    const order = "add the new CA to every ca.crt first, and remove the old CA last";
    throw new UnfitSecretError(`${secret} and the certificates in use do not trust each other: ${order}`);
  }
  return broughtData(brought, wanted);
}

function flawOf({ clock }: Caches, cluster: EtcdCluster, wanted: WantedCertificate, brought: SecretData) {
  return broughtFlaw(brought, wanted, peerNames(cluster.metadata.name), clock.unixMs());
}

/** Only a Secret that names the cluster: who may write an EtcdCluster need not be allowed to have every key beside it copied. */
function broughtSecret(
  { informers }: Caches,
  { metadata: { name, namespace } }: EtcdCluster,
  { broughtIn = "" }: WantedCertificate,
): SecretData | undefined {
  const secret = informers.broughtCertificates.get(keyText({ namespace, name: broughtIn }));
  return secret?.metadata.labels?.[LABELS.certificateOf] === name ? secret.data : undefined;
}
