/** What the names of the operator's own roles in etcd begin with. */
export const USER_ROLE_PREFIX = "kvorum.io/etcduser/";

/** Who may do everything: the operator is this user, by its certificate. */
export const ROOT_USER = "root";

/** What the names in members' certificates begin with: whoever has such a one is let in at the peer ports. */
export const MEMBER_NAME_PREFIX = "member of ";

/** The role of an EtcdUser: whoever has it was made by the operator. */
export function userRole(etcdUser: string): string {
  return `${USER_ROLE_PREFIX}${etcdUser}`;
}

/** Name of the user of an EtcdUser in etcd, which is the common name of its certificate. */
export function userName({
  metadata,
  spec,
}: {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly name?: string };
}): string {
  return spec.name ?? metadata.name;
}
