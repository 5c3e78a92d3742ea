import { keyOf } from "../../kube/object-key.ts";
import type { SiteUsers } from "../../plan/cluster/partner/observed-partner.ts";
import { isUserRecorded } from "../../plan/user/user-step.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { findCondition } from "../../types/condition.ts";
import { userName } from "../../types/user/user-names.ts";
import type { UserReason } from "../../types/user/user-reason.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { BY_CLUSTER_OF_USER } from "./user-indexes.ts";

/** With these reasons, the user may have been deleted in the other site. */
const OUTDATED_REASONS: ReadonlySet<string | undefined> = new Set<UserReason>(["Stale", "DiffersFromPrimary"]);

/** Observes the users that a site's EtcdUsers stand for. */
export function siteUsers({ informers }: Pick<ControllerDependencies, "informers">, cluster: EtcdCluster): SiteUsers {
  const users = informers.users
    .byIndex(BY_CLUSTER_OF_USER, keyOf(cluster))
    .filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  const working = users.filter(
    (user) =>
      isUserRecorded(user, cluster) && !OUTDATED_REASONS.has(findCondition(user.status?.conditions, "Ready")?.reason),
  );
  return {
    declared: users.map(userName),
    working: working.map(userName).toSorted(),
    recordedMissing: cluster.status?.partner?.missingUsers ?? [],
  };
}
