import { keyText } from "../../../kube/object-key.ts";
import { outsideAddresses, type OutsideAddress } from "../../../resources/outside-addresses.ts";
import type { EtcdCluster } from "../../../types/etcd-cluster.ts";
import { clientServiceName } from "../../../types/names.ts";
import type { ClusterObjects } from "../cluster-objects.ts";
import type { ControllerWorld } from "../../controller-world.ts";
import { ownObject } from "../../own-object.ts";

/** Where clients outside of Kubernetes reach the members now, by what has become of the Service. */
export function observeOutside(
  { informers }: Pick<ControllerWorld, "informers">,
  cluster: EtcdCluster,
  { pods }: Pick<ClusterObjects, "pods">,
): readonly OutsideAddress[] {
  const { name, namespace } = cluster.metadata;
  const service = informers.services.get(keyText({ namespace, name: clientServiceName(name) }));
  return outsideAddresses(
    ownObject(cluster, service),
    pods.map(({ pod }) => pod),
  );
}
