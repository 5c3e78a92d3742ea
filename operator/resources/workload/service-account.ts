import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { ServiceAccount } from "../kubernetes-objects.ts";
import { ownedMetadata } from "../owned-metadata.ts";
import { ANNOTATIONS } from "../../types/names.ts";

/** Builds the members' dedicated ServiceAccount. It has no permissions, because members never call the API server. */
export function serviceAccount(cluster: EtcdCluster, name: string): ServiceAccount {
  const annotations = cluster.spec.serviceAccount?.annotations;
  return {
    apiVersion: "v1",
    kind: "ServiceAccount",
    metadata: { ...ownedMetadata(cluster, name), ...(annotations && { annotations }) },
    automountServiceAccountToken: false,
  };
}

/** A member's pod or its template. */
export interface PodWithAccount {
  readonly metadata?: { readonly annotations?: Readonly<Record<string, string>> };
  readonly spec?: { readonly serviceAccountName?: string };
}

/** Returns the name of a pod's ServiceAccount if the operator manages that account, and not the user. */
export function managedAccountName(pod: PodWithAccount | undefined): string | undefined {
  const isProvided = pod?.metadata?.annotations?.[ANNOTATIONS.providedAccount] !== undefined;
  return isProvided ? undefined : pod?.spec?.serviceAccountName;
}
