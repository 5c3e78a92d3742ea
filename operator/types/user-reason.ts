/**
 * Every reason that the condition Ready of an EtcdUser can have, and what it means. They are part of the API, as those of a
 * cluster are.
 */
export const USER_REASONS = {
  UserReady: "the user is as the spec says, and its Secret is there",
  MakingUser: "the user, its role or its Secret is being made or changed",
  NameReserved: "by a certificate of that name the operator or a member is known",
  NameTaken: "another EtcdUser has the same user",
  UserExists: "the user exists in etcd, and no EtcdUser has made it; it is not touched",
  SecretExists: "there is a Secret of that name that belongs to somebody else; it is not touched",
  ClusterNotFound: "there is no EtcdCluster of that name",
  ClusterDeleted: "the EtcdCluster is being deleted",
  ClusterPaused: "the operator leaves the cluster alone, because its spec.paused says so",
  TlsRequired: "the cluster's members do not all take clients with a certificate",
  NoAuthority: "the cluster has certificates that were brought, and no authority to sign the user's",
  ClusterUnavailable: "no member of the cluster could be asked",
  ChangeRefused: "etcd refuses a change of the user or its role; it is tried again",
  Drifted: "the user or its role was changed in etcd, and spec.drift says to leave it so",
  Deleting: "the user is being deleted",
} as const;

/** The reason of an EtcdUser's condition. */
export type UserReason = keyof typeof USER_REASONS;
