import { keyText } from "../../kube/object-key.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import { userName } from "../../types/user/user-names.ts";

/** The index of users by `namespace/name` of their cluster. */
export const BY_CLUSTER_OF_USER = "clusterOfUser";
/** The index of EtcdUsers by their cluster and etcd user name. Several EtcdUsers may name the same account. */
export const BY_ACCOUNT = "account";

/** The informer indexes that find EtcdUsers by their cluster and by their etcd user name. */
export const USER_INDEXES = {
  [BY_CLUSTER_OF_USER]: (user: EtcdUser): readonly string[] => [clusterKey(user)],
  [BY_ACCOUNT]: (user: EtcdUser): readonly string[] => [accountKey(user)],
};

/** Returns the key of the cluster that an EtcdUser refers to. */
export function clusterKey({ metadata: { namespace }, spec }: EtcdUser): string {
  return keyText({ namespace, name: spec.clusterRef.name });
}

/** Returns the key of an EtcdUser's account: its cluster and its etcd user name. */
export function accountKey(user: EtcdUser): string {
  return `${clusterKey(user)}/${userName(user)}`;
}
