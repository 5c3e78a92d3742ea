import { admittedPeerNames } from "../../resources/pod/pod-template.ts";
import { certificateSubject } from "../../resources/tls/cluster-certificates.ts";
import { userCertificate } from "../../resources/tls/user-certificate.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { sourcePeerNames, takeOverTls } from "../../types/cluster/takeover-state.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import { clusterObjects } from "../cluster/cluster-objects.ts";
import { probePeers } from "../cluster/takeover/check-source-tls.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { providedCAData } from "../tls/provided-ca.ts";

/**
 * Checks whether a user's certificate might open a peer port, which would give full control of the cluster. In a
 * takeover, the peers' CA signs it. The new members admit the old peers' names until they have restarted, and each old
 * member must prove that it refuses the certificate.
 */
export async function opensPeerPort(
  dependencies: ControllerDependencies,
  user: EtcdUser,
  cluster: EtcdCluster,
): Promise<boolean> {
  const certificate = userCertificate(user, cluster, user.spec.login === "Password" ? "" : undefined);
  const { pods } = clusterObjects(dependencies.informers, cluster);
  const admitted = [...sourcePeerNames(cluster), ...pods.flatMap(({ pod }) => admittedPeerNames(pod))];
  if (admitted.includes(certificate.isAnonymous ? "" : certificate.commonName)) return true;
  const peers = takeOverTls(cluster)?.peerURLs?.map((url) => ({ name: url, url }));
  if (!peers) return false;
  const ca = providedCAData(dependencies, cluster);
  const probes = ca && (await probePeers(dependencies, cluster, peers, ca, certificateSubject(certificate)));
  return probes?.every(({ kind }) => kind === "Refused") !== true;
}
