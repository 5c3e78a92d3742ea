import { keyPermissions } from "../../etcd/key-permissions.ts";
import { chooseUserOwner } from "../../plan/user/choose-user-owner.ts";
import type { RightsLimit } from "../../plan/user/rights-limit.ts";
import { wasReconciled, type UserObservation } from "../../plan/user/user-step.ts";
import { allowedPeerNames } from "../../resources/tls/cluster-certificates.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import { CONNECTION_NAME_PREFIX, userName, userRole } from "../../types/user/user-names.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { accountKey, BY_ACCOUNT, clusterKey } from "./user-indexes.ts";
import { userSecretState } from "./user-secret.ts";

/**
 * Collects the state from which `userStep` chooses the next step, from the informer caches. The user and role in etcd
 * are not included.
 */
export function observeUser(
  dependencies: ControllerDependencies,
  user: EtcdUser,
  cluster: EtcdCluster | undefined,
): Omit<UserObservation, "account"> {
  const accountOwner = chooseUserOwner(dependencies.informers.users.byIndex(BY_ACCOUNT, accountKey(user)));
  return {
    user,
    cluster,
    isReserved: allowedPeerNames(user.spec.clusterRef.name).includes(userName(user)),
    conflictingUser: accountOwner?.metadata.uid === user.metadata.uid ? undefined : accountOwner?.metadata.name,
    desired: desiredAccount(user.metadata.name, user.spec),
    limit: rightsLimit(user, cluster),
    secret: cluster ? userSecretState(dependencies, user, cluster) : "Unissued",
  };
}

function rightsLimit(user: EtcdUser, cluster: EtcdCluster | undefined): RightsLimit {
  if (!userName(user).startsWith(CONNECTION_NAME_PREFIX)) return undefined;
  const { metadata, spec, status } = user;
  if (cluster?.spec.connectionUser) return desiredAccount(metadata.name, cluster.spec.connectionUser);
  // An earlier release has recorded only that it applied the spec.
  return status?.granted ?? (wasReconciled(user) ? desiredAccount(metadata.name, spec) : "Held");
}

/** Returns the account that the EtcdUser of this name asks for. */
export function desiredAccount(
  etcdUser: string,
  { permissions, roles = [] }: Pick<EtcdUser["spec"], "permissions" | "roles">,
): UserObservation["desired"] {
  return { permissions: keyPermissions(permissions), roles: [userRole(etcdUser), ...roles] };
}

/** Returns the EtcdCluster that an EtcdUser refers to. */
export function findUserCluster(
  { informers }: Pick<ControllerDependencies, "informers">,
  user: EtcdUser,
): EtcdCluster | undefined {
  return informers.clusters.get(clusterKey(user));
}
