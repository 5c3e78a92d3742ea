import { changeAccount, readAccount, type AccountNames } from "../../etcd/accounts.ts";
import { failed, type EtcdResult } from "../../etcd/etcd-failure.ts";
import type { MemberClients } from "../../etcd/endpoint-clients.ts";
import { comparePassword, ensurePassword, type PasswordMatch } from "../../etcd/password.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import type { AccountChange, UserAccount } from "../../types/user/user-account.ts";
import { userName, userRole } from "../../types/user/user-names.ts";
import { clusterClients } from "../cluster/cluster-clients.ts";
import { clusterObjects, observedPod } from "../cluster/cluster-objects.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { clientEndpoint, observedMembers } from "../cluster/observe/probe-members.ts";
import { StepError } from "../cluster/steps/step-error.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import { listMembers } from "../../etcd/member-operations.ts";

/** Reads an EtcdUser's account, which is its user and its role, from etcd. */
export async function observeAccount(
  dependencies: ControllerDependencies,
  user: EtcdUser,
  cluster: EtcdCluster,
): Promise<UserAccount | { readonly problem: string }> {
  const result = await withCluster(dependencies, cluster, (client) => readAccount(client, accountNames(user)));
  return result.ok ? result.value : { problem: result.failure.message };
}

/** Applies changes to an EtcdUser's user and role in etcd. */
export function changeUser(
  dependencies: ControllerDependencies,
  user: EtcdUser,
  cluster: EtcdCluster,
  changes: readonly AccountChange[],
): Promise<EtcdResult<void>> {
  if (!dependencies.isLeader()) throw new StepError("this operator has lost the leader lease");
  return withCluster(dependencies, cluster, async (client) => {
    // The status may not show a switchover yet, and a site that is then deleted must not take the users with it.
    const listed = cluster.spec.partner && (await listMembers(client));
    if (listed?.ok === false) return listed;
    if (
      listed &&
      !observedMembers(cluster.metadata, listed.value).some(
        ({ ordinal, isLearner }) => ordinal !== undefined && !isLearner,
      )
    )
      return failed("NotLeader", "this site has become the standby");
    return changeAccount(client, accountNames(user), changes);
  });
}

/** Sets the user's password in etcd. A standby only compares it. */
export function setPassword(
  dependencies: ControllerDependencies,
  user: EtcdUser,
  cluster: EtcdCluster,
  password: string,
): Promise<EtcdResult<PasswordMatch>> {
  if (!dependencies.isLeader()) throw new StepError("this operator has lost the leader lease");
  // etcd would accept an empty password, and then any client could log in.
  if (password === "") throw new StepError(`Secret ${user.metadata.name} has no password`);
  const request = followsPartner(cluster) ? comparePassword : ensurePassword;
  return withCluster(dependencies, cluster, (client) => request(client, userName(user), password));
}

function accountNames(user: EtcdUser): AccountNames {
  return { user: userName(user), role: userRole(user.metadata.name), hasPassword: user.spec.login === "Password" };
}

/** Runs a request against the cluster's members. Ready pods are tried first. */
async function withCluster<T>(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  request: (client: ReturnType<MemberClients["clientFor"]>) => Promise<EtcdResult<T>>,
): Promise<EtcdResult<T>> {
  const { statefulSet, pods } = clusterObjects(dependencies.informers, cluster);
  const endpoints = pods
    .map(({ ordinal, pod }) => ({ pod, isReady: observedPod(ordinal, pod, cluster, statefulSet).ready }))
    .toSorted((a, b) => Number(b.isReady) - Number(a.isReady))
    .flatMap(({ pod }) => clientEndpoint(pod) ?? []);
  if (endpoints.length === 0) return failed("Unreachable", "the cluster has no pod with an IP address");
  return request(clusterClients(dependencies, cluster).clientFor(...endpoints));
}
