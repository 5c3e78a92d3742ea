import { keyOf } from "../../kube/object-key.ts";
import { userStep } from "../../plan/user/user-step.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { observeAccount, observePassword } from "./user-account.ts";
import { BY_CLUSTER_OF_USER } from "./user-indexes.ts";
import { observeUser } from "./user-observation.ts";
import { storedPassword } from "./user-secret.ts";

/**
 * Returns the name of a standby's EtcdUser that does not match its account now. Its status can be minutes old, and its
 * application may be unable to log in after a switchover.
 */
export async function findDifferingUser(
  dependencies: ControllerDependencies,
  standby: EtcdCluster,
): Promise<string | undefined> {
  for (const user of dependencies.informers.users.byIndex(BY_CLUSTER_OF_USER, keyOf(standby))) {
    const account = await observeAccount(dependencies, user, standby);
    const { kind } = userStep({ ...observeUser(dependencies, user, standby), account });
    if (kind === "None" || kind === "ReportUnenforced") continue;
    if (kind !== "ComparePassword") return user.metadata.name;
    const compared = await observePassword(dependencies, user, standby, storedPassword(dependencies, user));
    if (!compared.ok || compared.value === "Differs") return user.metadata.name;
  }
  return undefined;
}
