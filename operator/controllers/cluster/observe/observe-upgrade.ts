import { keyOf } from "../../../kube/object-key.ts";
import type { FleetCluster, Upgrade } from "../../../plan/cluster/lifecycle/upgrade.ts";
import { templateChange, type ExistingSet, type TemplateChange } from "../../../resources/template-change.ts";
import { isFromTemplate } from "../../../resources/template-hash.ts";
import { findCondition, isTrue } from "../../../types/condition.ts";
import type { ClusterReason } from "../../../types/condition-reason.ts";
import type { EtcdCluster } from "../../../types/etcd-cluster.ts";
import { grantedBytes } from "../cluster-objects.ts";
import type { ControllerWorld } from "../../controller-world.ts";
import { objectsWithSecrets, type ObjectsWithSecrets } from "../../tls/observe-member-secrets.ts";
import { nextTls } from "../../tls/observe-tls.ts";

type Caches = Pick<ControllerWorld, "informers" | "platform" | "clock">;

/** With these reasons a cluster is not on its way, and nothing is wrong with that. */
const AT_REST: readonly string[] = ["AsWanted", "Hibernated", "Paused"] satisfies readonly ClusterReason[];

/** Observes all clusters that an operator upgrade may have to roll, so that the plan can roll them one at a time. */
export function observeUpgrade(world: Caches, cluster: EtcdCluster): Upgrade {
  const fleet = world.informers.clusters
    .list()
    .filter(({ metadata, spec }) => metadata.deletionTimestamp === undefined && !spec.paused)
    .flatMap((each) => fleetCluster(world, each));
  return { key: keyOf(cluster), fleet };
}

function fleetCluster(world: Caches, cluster: EtcdCluster): readonly FleetCluster[] {
  const objects = objectsWithSecrets(world, cluster);
  const { statefulSet, pods } = objects;
  if (!statefulSet) return [];
  const { by, last } = observeTemplate(world, cluster, statefulSet, objects);
  const { conditions, operation } = cluster.status ?? {};
  const progressing = findCondition(conditions, "Progressing");
  return [
    {
      key: keyOf(cluster),
      change: by,
      lastChange: last,
      isRolling: operation?.type === "Rollout",
      pods: pods.map(({ pod }) => ({
        upToDate: isFromTemplate(pod.metadata, statefulSet.spec?.template),
        ready: isTrue(pod.status?.conditions as never, "Ready"),
      })),
      isWell: isTrue(conditions, "Available") && operation === undefined,
      isStuck: progressing?.status === "False" && !AT_REST.includes(progressing.reason),
    },
  ];
}

/** What is to become of the pod template of a cluster. */
export function observeTemplate(
  world: Caches,
  cluster: EtcdCluster,
  set: ExistingSet,
  objects: ObjectsWithSecrets,
): TemplateChange {
  const diskBytes = grantedBytes(cluster, objects);
  const { layout } = objects.secrets;
  return templateChange(cluster, world.platform, set, { diskBytes, tlsMode: nextTls(world, cluster, objects), layout });
}
