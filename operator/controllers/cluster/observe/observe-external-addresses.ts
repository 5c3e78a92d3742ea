import { keyText } from "../../../kube/object-key.ts";
import { externalAddresses, type ExternalAddress } from "../../../resources/network/external-addresses.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { clientServiceName } from "../../../types/names.ts";
import type { ClusterObjects } from "../cluster-objects.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { ownObject } from "../../own-object.ts";

/**
 * Returns the addresses at which clients outside Kubernetes reach the members, from the client Service and the pods.
 */
export function observeExternalAddresses(
  { informers }: Pick<ControllerDependencies, "informers">,
  cluster: EtcdCluster,
  { pods }: Pick<ClusterObjects, "pods">,
): readonly ExternalAddress[] {
  const { name, namespace } = cluster.metadata;
  const service = informers.services.get(keyText({ namespace, name: clientServiceName(name) }));
  return externalAddresses(
    ownObject(cluster, service),
    pods.map(({ pod }) => pod),
  );
}
