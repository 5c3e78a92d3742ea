import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { templateHash } from "../workload/template-hash.ts";

/** A digest of `spec.recovery`. Undefined unless that is about the outage that the cluster is in now. */
export function recoveryId({ metadata, spec, status }: EtcdCluster): string | undefined {
  if (!spec.recovery || status?.quorumLostAt === undefined) return undefined;
  const { member, quorumLostAt, storeRef, attempt } = spec.recovery;
  if (Date.parse(quorumLostAt) !== Date.parse(status.quorumLostAt)) return undefined;
  return templateHash([metadata.uid, status.quorumLostAt, member, storeRef.name, attempt]).slice(0, 8);
}
