import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { templateHash } from "../workload/template-hash.ts";

/**
 * Returns a digest that identifies the request in `spec.recovery`. Returns undefined if there is no request, or if it
 * does not refer to the cluster's current loss of quorum.
 */
export function recoveryId({ metadata, spec, status }: EtcdCluster): string | undefined {
  if (!spec.recovery || status?.quorumLostAt === undefined) return undefined;
  const { member, quorumLostAt, storeRef, attempt } = spec.recovery;
  if (Date.parse(quorumLostAt) !== Date.parse(status.quorumLostAt)) return undefined;
  return templateHash([metadata.uid, status.quorumLostAt, member, storeRef?.name, attempt]).slice(0, 8);
}

/** Returns the digest that identifies `spec.ignoreSuccessor` as the request of a recovery, which makes the revision jump. */
export function overrideId({ metadata, spec }: EtcdCluster): string | undefined {
  return spec.ignoreSuccessor === undefined
    ? undefined
    : templateHash([metadata.uid, spec.ignoreSuccessor]).slice(0, 8);
}
