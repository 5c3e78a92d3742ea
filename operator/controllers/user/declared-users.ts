import { newPassword } from "../../etcd/password.ts";
import { keyOf } from "../../kube/object-key.ts";
import { fromStandby, NO_PASSWORD } from "../../plan/user/from-standby.ts";
import { withinLimit } from "../../plan/user/rights-limit.ts";
import type { DeclaredUser } from "../../plan/user/user-corrections.ts";
import { isUserRecorded } from "../../plan/user/user-step.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { userName, userRole } from "../../types/user/user-names.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { BY_CLUSTER_OF_USER } from "./user-indexes.ts";
import { observeUser } from "./user-observation.ts";
import { passwordDigest, storedPassword } from "./user-secret.ts";

/** Observes what a cluster's EtcdUsers ask for, by user name. */
export function declaredUsers(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
): ReadonlyMap<string, DeclaredUser> {
  const declared = new Map<string, DeclaredUser>();
  for (const user of dependencies.informers.users.byIndex(BY_CLUSTER_OF_USER, keyOf(cluster))) {
    const { desired, limit, isReserved, conflictingUser } = observeUser(dependencies, user, cluster);
    if (user.metadata.deletionTimestamp !== undefined || isReserved || conflictingUser !== undefined) continue;
    const stale = fromStandby(user, cluster, passwordDigest(dependencies, user) ?? NO_PASSWORD);
    const isHeld = limit === "Held" && stale?.generation === undefined;
    const hasPassword = user.spec.login === "Password";
    const setsPassword = hasPassword && stale?.password === undefined;
    declared.set(userName(user), {
      role: userRole(user.metadata.name),
      isRecorded: isUserRecorded(user, cluster),
      hasPassword,
      isHeld,
      desired: stale?.generation === undefined ? withinLimit(desired, isHeld ? undefined : limit) : undefined,
      // Without a Secret, no password is right.
      password: setsPassword ? storedPassword(dependencies, user) || newPassword() : undefined,
    });
  }
  return declared;
}
