/**
 * Every reason that the Ready condition of an EtcdUser can have, and what it means. Like a cluster's reasons, they are
 * part of the API.
 */
export const USER_REASONS = {
  UserReady: "the user matches its spec, and its Secret exists",
  MakingUser: "the user, its role or its Secret is being created or updated",
  AuthDisabled: "the user matches its spec, but authentication is off and spec.auth.enabled does not say false",
  AuthPending: "the user matches its spec, and waits for the cluster to report that authentication is on",
  NameReserved: "the name is reserved for the operator or the members",
  NotAllowed:
    "the user is that of a shared certificate, and its spec asks for more than the cluster's owner has allowed",
  OpensPeerPort: "the Secret waits, because its certificate would open a peer port during a takeover",
  NameTaken: "another EtcdUser manages the same user",
  UserExists: "the user exists in etcd and was not created by an EtcdUser; the operator leaves it unchanged",
  SecretExists: "a Secret of the same name has another owner; the operator leaves it unchanged",
  SecretRefused: "the API server rejects the user's Secret; the operator retries",
  ClusterNotFound: "the EtcdCluster does not exist",
  ClusterDeleted: "the EtcdCluster is being deleted",
  ClusterPaused: "the EtcdCluster is paused",
  TlsRequired: "not all members accept TLS clients",
  NoAuthority: "the cluster uses user-provided certificates, so the operator has no CA to sign the user's certificate",
  ClusterUnavailable: "no member of the cluster responds",
  ChangeRefused: "etcd rejects a change to the user or its role; the operator retries",
  Drifted: "the user or its role was changed in etcd, and spec.drift is Report",
  DiffersFromPrimary: "the cluster is a standby, and the primary has not given the user this spec and password",
  Stale: "the spec or the password dates from when the cluster was a standby, differs from etcd, and is not applied",
  Deleting: "the user is being deleted",
} as const;

/** The reason of an EtcdUser's condition. */
export type UserReason = keyof typeof USER_REASONS;
