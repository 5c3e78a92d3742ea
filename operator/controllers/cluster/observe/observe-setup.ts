import { keyOf, keyText } from "../../../kube/object-key.ts";
import type { Setup } from "../../../plan/cluster/status/cluster-risks.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { MEMBER_CONTAINER } from "../../../types/names.ts";
import { BY_CLUSTER_REF } from "../../backup/backup-indexes.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import type { Observed } from "./observe-cluster.ts";

/** Collects the facts from which the status lists a cluster's risks. */
export function observeSetup(
  { informers }: Pick<ControllerDependencies, "informers">,
  cluster: EtcdCluster,
  { observation, objects, protectedCopies }: Observed,
): Setup {
  const { metadata, spec } = cluster;
  const containers = objects.pods.flatMap(({ pod }) => pod.spec?.containers ?? []);
  return {
    spec,
    settings: objects.settings,
    isAuthEnabled: observation.cluster.auth?.isEnabled === true,
    resources: containers.filter(({ name }) => name === MEMBER_CONTAINER).map(({ resources = {} }) => resources),
    volumeNodes: observation.claims.flatMap(({ node }) => node ?? []),
    // A Kubernetes with one node has no other place for the data.
    protectedCopies: observation.topology?.hasOneNode ? undefined : protectedCopies,
    schedules: informers.schedules.byIndex(BY_CLUSTER_REF, keyOf(cluster)).flatMap(({ spec: schedule }) => {
      const store = informers.stores.get(keyText({ namespace: metadata.namespace, name: schedule.storeRef.name }));
      return store && !schedule.suspend ? [{ ...schedule, store: store.spec }] : [];
    }),
  };
}
