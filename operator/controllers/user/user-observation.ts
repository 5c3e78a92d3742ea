import { keyPermissions } from "../../etcd/key-permissions.ts";
import { firstUser } from "../../plan/user/first-user.ts";
import type { UserObservation } from "../../plan/user/user-step.ts";
import { peerNames } from "../../resources/cluster-certificates.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import type { EtcdUser } from "../../types/etcd-user.ts";
import { userName, userRole } from "../../types/user-names.ts";
import type { ControllerWorld } from "../controller-world.ts";
import { accountKey, BY_ACCOUNT, clusterKey } from "./user-indexes.ts";
import { hasUserSecret } from "./user-secret.ts";

/** Builds the observation that `userStep` decides on from the informer caches, except for the account in etcd. */
export function observeUser(world: ControllerWorld, user: EtcdUser): Omit<UserObservation, "account"> {
  const cluster = clusterOf(world, user);
  const first = firstUser(world.informers.users.byIndex(BY_ACCOUNT, accountKey(user)));
  return {
    user,
    cluster,
    isReserved: peerNames(user.spec.clusterRef.name).includes(userName(user)),
    rival: first?.metadata.uid === user.metadata.uid ? undefined : first?.metadata.name,
    wanted: {
      permissions: keyPermissions(user.spec.permissions),
      roles: [userRole(user.metadata.name), ...(user.spec.roles ?? [])],
    },
    hasSecret: cluster !== undefined && hasUserSecret(world, user, cluster),
  };
}

/** The EtcdCluster that an EtcdUser names. */
export function clusterOf({ informers }: Pick<ControllerWorld, "informers">, user: EtcdUser): EtcdCluster | undefined {
  return informers.clusters.get(clusterKey(user));
}
