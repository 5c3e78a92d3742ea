import type { EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import { peerHostSuffix, podName } from "../../types/names.ts";
import type { EnvVar } from "../kubernetes-objects.ts";

/** Returns the variable that maps the host in each of the partner's peer URLs to its entry in `spec.partner.hosts`. */
export function partnerHostsEnvironment({ partner }: EtcdClusterSpec): readonly EnvVar[] {
  const pairs = partner?.hosts?.map(
    (host, ordinal) => `${podName(partner.name, ordinal)}.${peerHostSuffix(partner)}=${host}`,
  );
  return pairs && pairs.length > 0 ? [{ name: "KVORUM_PEER_HOSTS", value: pairs.join(",") }] : [];
}
