import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { templateHash } from "../workload/template-hash.ts";

/** Returns a digest of `spec.recovery`, or undefined unless that field refers to the cluster's current outage. */
export function recoveryId({ metadata, spec, status }: EtcdCluster): string | undefined {
  if (!spec.recovery || status?.quorumLostAt === undefined) return undefined;
  const { member, quorumLostAt, storeRef, attempt } = spec.recovery;
  if (Date.parse(quorumLostAt) !== Date.parse(status.quorumLostAt)) return undefined;
  return templateHash([metadata.uid, status.quorumLostAt, member, storeRef.name, attempt]).slice(0, 8);
}
