import { isTakingOver, type TakeOverSpec, type TakeOverTls } from "../cluster-spec/takeover-schema.ts";
import { peerUrl } from "../names.ts";
import type { EtcdCluster } from "./etcd-cluster.ts";
import { replacementOf } from "./seeding-schema.ts";

/** Returns the spec's takeover if it is in progress, or can still begin. A cluster that has its own data ignores it. */
export function requestedTakeOver({ spec, status }: EtcdCluster): TakeOverSpec | undefined {
  // An in-place restore removes the cluster ID temporarily.
  const hasOwnData =
    status?.clusterID !== undefined || status?.takeOver?.phase === "Finished" || replacementOf(status) !== undefined;
  const canBegin = !hasOwnData && spec.bootstrap?.adopt === undefined && spec.partner === undefined;
  return isTakingOver(status) || canBegin ? spec.bootstrap?.takeOver : undefined;
}

/** Checks whether a takeover is requested, and has not passed its checks yet. */
export function isTakeOverPending(cluster: EtcdCluster): boolean {
  return requestedTakeOver(cluster) !== undefined && !isTakingOver(cluster.status);
}

/** Returns what the takeover in progress has recorded about the source's TLS. */
export function takeOverTls({ status }: Pick<EtcdCluster, "status">): TakeOverTls | undefined {
  return isTakingOver(status) ? status?.takeOver?.tls : undefined;
}

/** Returns the common name that the members' certificates need for the source to accept them, if it is not their own. */
export function borrowedCommonName(cluster: Pick<EtcdCluster, "status">): string | undefined {
  return cluster.status?.takeOver?.phase === "ReissuingCertificates" ? undefined : takeOverTls(cluster)?.commonName;
}

/**
 * Returns the peer URL with which a member is added. etcd chooses TLS by the scheme of the URL, so the URL begins with
 * https during the takeover of an etcd whose peers use TLS.
 */
export function joiningPeerUrl(cluster: EtcdCluster, ordinal: number): string {
  return peerUrl(cluster.metadata, ordinal, takeOverTls(cluster)?.peerURLs !== undefined);
}

/** Returns the common names of the source's members, which the peer ports admit until the takeover ends. */
export function sourcePeerNames(cluster: EtcdCluster): readonly string[] {
  const recorded = takeOverTls(cluster)?.peerNames;
  return recorded ? [...recorded, ...(cluster.spec.bootstrap?.takeOver?.peerCommonNames ?? [])] : [];
}
