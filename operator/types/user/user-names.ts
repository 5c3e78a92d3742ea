/** The name prefix of the etcd roles that the operator manages. */
export const USER_ROLE_PREFIX = "kvorum.io/etcduser/";

/** The user with full access. The operator authenticates as this user with its certificate. */
export const ROOT_USER = "root";

/**
 * The prefix of the common name in the members' certificates. A certificate with such a name grants access to the peer
 * ports.
 */
export const MEMBER_NAME_PREFIX = "member of ";

/** The prefix of the common name in a certificate that a cluster's applications share. Sites with one CA accept each other's. */
export const CONNECTION_NAME_PREFIX = "client of ";

/** The annotation of an EtcdUser whose every new value makes a stale spec and password apply. */
export const APPLY_ANNOTATION = "kvorum.io/apply";

/** Returns the dedicated role of an EtcdUser. An etcd user that has this role was created by the operator. */
export function userRole(etcdUser: string): string {
  return `${USER_ROLE_PREFIX}${etcdUser}`;
}

/** Returns the etcd user name of an EtcdUser, which is also the common name of its certificate. */
export function userName({
  metadata,
  spec,
}: {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly name?: string };
}): string {
  return spec.name ?? metadata.name;
}
