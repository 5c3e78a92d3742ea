import { changeAccount, readAccount, type AccountNames } from "../../etcd/accounts.ts";
import { isAuthEnabled } from "../../etcd/authentication.ts";
import { failed, type EtcdResult } from "../../etcd/etcd-failure.ts";
import type { MemberClient } from "../../etcd/endpoint-clients.ts";
import { comparePassword, ensurePassword, type PasswordMatch } from "../../etcd/password.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { pendingAccess } from "../../types/cluster/incarnation.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import type { AccountChange, UserAccount } from "../../types/user/user-account.ts";
import { userName, userRole } from "../../types/user/user-names.ts";
import { clusterClients } from "../cluster/cluster-clients.ts";
import { clusterObjects, observedPod } from "../cluster/cluster-objects.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { clientEndpoint, observedMembers } from "../cluster/observe/probe-members.ts";
import { StepError } from "../cluster/steps/step-error.ts";
import { listMembers } from "../../etcd/member-operations.ts";

type Request<T> = (client: MemberClient) => Promise<EtcdResult<T>>;

/** Reads an EtcdUser's account, which is its user and its role, from etcd. */
export async function observeAccount(
  dependencies: ControllerDependencies,
  user: EtcdUser,
  cluster: EtcdCluster,
): Promise<UserAccount | { readonly problem: string }> {
  const result = await withCluster(dependencies, cluster, (client) => readAccount(client, accountNames(user)));
  return result.ok ? result.value : { problem: result.failure.message };
}

/** Asks a member whether authentication is on. */
export function observeAuthEnabled(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
): Promise<EtcdResult<boolean>> {
  return withCluster(dependencies, cluster, isAuthEnabled);
}

/** Applies changes to an EtcdUser's user and role in etcd. */
export function changeUser(
  dependencies: ControllerDependencies,
  user: EtcdUser,
  cluster: EtcdCluster,
  changes: readonly AccountChange[],
): Promise<EtcdResult<void>> {
  return withPrimary(dependencies, cluster, (client) => changeAccount(client, accountNames(user), changes));
}

/** Sets the user's password in etcd. */
export function setPassword(
  dependencies: ControllerDependencies,
  user: EtcdUser,
  cluster: EtcdCluster,
  password: string,
): Promise<EtcdResult<PasswordMatch>> {
  // etcd would accept an empty password, and then any client could log in.
  if (password === "") throw new StepError(`Secret ${user.metadata.name} has no password`);
  return withPrimary(dependencies, cluster, (client) => ensurePassword(client, userName(user), password));
}

/** Compares a password with the user's in etcd. */
export function observePassword(
  dependencies: ControllerDependencies,
  user: EtcdUser,
  cluster: EtcdCluster,
  password: string,
): Promise<EtcdResult<PasswordMatch>> {
  return withCluster(dependencies, cluster, (client) => comparePassword(client, userName(user), password));
}

function accountNames(user: EtcdUser): AccountNames {
  return { user: userName(user), role: userRole(user.metadata.name), hasPassword: user.spec.login === "Password" };
}

/** Runs a request that changes users, unless this site has become the standby. */
function withPrimary<T>(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  request: Request<T>,
): Promise<EtcdResult<T>> {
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
    return request(client);
  });
}

/** Runs a request against the cluster's members. Ready pods are tried first. */
async function withCluster<T>(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  request: Request<T>,
): Promise<EtcdResult<T>> {
  // A stale EtcdUser could match a user that is about to be revoked, and would then count as right.
  if (pendingAccess(cluster)) return failed("Unreachable", "the operator is correcting the users of restored data");
  const { statefulSet, pods } = clusterObjects(dependencies.informers, cluster);
  const endpoints = pods
    .map(({ ordinal, pod }) => ({ pod, isReady: observedPod(ordinal, pod, cluster, statefulSet).ready }))
    .toSorted((a, b) => Number(b.isReady) - Number(a.isReady))
    .flatMap(({ pod }) => clientEndpoint(pod) ?? []);
  if (endpoints.length === 0) return failed("Unreachable", "the cluster has no pod with an IP address");
  return request(clusterClients(dependencies, cluster).clientFor(...endpoints));
}
