import { keyOf } from "../../../kube/object-key.ts";
import type { FleetCluster, Upgrade } from "../../../plan/cluster/lifecycle/upgrade.ts";
import {
  templateChange,
  type ExistingStatefulSet,
  type TemplateChange,
} from "../../../resources/workload/template-change.ts";
import { isFromTemplate } from "../../../resources/workload/template-hash.ts";
import { findCondition, isTrue } from "../../../types/condition.ts";
import type { ClusterReason } from "../../../types/cluster/condition-reason.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { replacementOf } from "../../../types/cluster/seeding-schema.ts";
import { ANNOTATIONS } from "../../../types/names.ts";
import { copyOrdinals, smallestVolumeBytes } from "../cluster-objects.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { objectsWithSecrets, type ObjectsWithSecrets } from "../../tls/observe-member-secrets.ts";
import { nextTls } from "../../tls/observe-tls.ts";
import { canMountPolicy } from "./observe-policy.ts";

type Caches = Pick<ControllerDependencies, "informers" | "platform" | "clock">;

/** The reasons for which a cluster is not progressing although nothing is wrong. */
const IDLE_REASONS: readonly string[] = ["AsWanted", "Hibernated", "Paused"] satisfies readonly ClusterReason[];

/**
 * Observes all clusters whose pods an operator upgrade may have to restart, so that the planner can upgrade one cluster
 * at a time.
 */
export function observeUpgrade(dependencies: Caches, cluster: EtcdCluster): Upgrade {
  const fleet = dependencies.informers.clusters
    .list()
    .filter(({ metadata, spec }) => metadata.deletionTimestamp === undefined && !spec.paused)
    .flatMap((candidate) => fleetCluster(dependencies, candidate));
  return { key: keyOf(cluster), fleet };
}

function fleetCluster(dependencies: Caches, cluster: EtcdCluster): readonly FleetCluster[] {
  const objects = objectsWithSecrets(dependencies, cluster);
  const { statefulSet } = objects;
  if (!statefulSet) return [];
  // The pod of a kept copy is never ready, and must not hold up other clusters.
  const { kept } = copyOrdinals(cluster, objects);
  const pods = objects.pods.filter(({ ordinal }) => !kept.includes(ordinal));
  const { cause, lastCause } = observeTemplate(dependencies, cluster, statefulSet, objects);
  const { conditions, operation } = cluster.status ?? {};
  const progressing = findCondition(conditions, "Progressing");
  return [
    {
      key: keyOf(cluster),
      change: cause,
      lastChange: lastCause,
      isRolling: operation?.type === "Rollout",
      pods: pods.map(({ pod }) => ({
        upToDate: isFromTemplate(pod.metadata, statefulSet.spec?.template),
        ready: isTrue(pod.status?.conditions as never, "Ready"),
      })),
      isHealthy: isTrue(conditions, "Available") && operation === undefined,
      isStuck: progressing?.status === "False" && !IDLE_REASONS.includes(progressing.reason),
    },
  ];
}

/** Determines whether and why a cluster's pod template has to change. */
export function observeTemplate(
  dependencies: Caches,
  cluster: EtcdCluster,
  set: ExistingStatefulSet,
  objects: ObjectsWithSecrets,
): TemplateChange {
  const diskBytes = smallestVolumeBytes(cluster, objects);
  const { layout } = objects.secrets;
  return templateChange(cluster, dependencies.platform, set, {
    diskBytes,
    settings: objects.settings,
    tlsMode: nextTls(dependencies, cluster, objects),
    layout,
    canMountPolicy: canMountPolicy(dependencies, cluster),
    awaitsJump: awaitsJump(cluster, objects),
  });
}

/** Every replacement of the data makes the jump, so the pods that it starts have no hold, and need not restart again. */
function awaitsJump({ spec: { ignoreSuccessor }, status }: EtcdCluster, { claims }: ObjectsWithSecrets): boolean {
  if (ignoreSuccessor === undefined || replacementOf(status) || status?.partner?.role === "Standby") return false;
  return claims.some(
    ({ claim: { metadata } }) =>
      metadata.deletionTimestamp === undefined && metadata.annotations?.[ANNOTATIONS.successor] === ignoreSuccessor,
  );
}
