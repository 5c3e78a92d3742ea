import type { EtcdUserSpec } from "./etcd-user.ts";

/**
 * The access that the old primary allowed when a failover fenced it. The new primary takes away whatever its data
 * allows beyond that, and grants nothing but a changed password.
 */
export interface Revocations {
  /** The outage of that failover, as in `spec.recovery`. */
  readonly quorumLostAt: string;
  readonly isAuthEnabled: boolean;
  /** All of its EtcdUsers. */
  readonly users: readonly AllowedUser[];
  /** The users that it has deleted. A stored record without this list revokes every user that `users` lacks. */
  readonly deleted?: readonly string[];
}

/** An EtcdUser of the old primary. A part that its operator did not apply is absent. */
export interface AllowedUser {
  /** The user name in etcd. */
  readonly name: string;
  readonly access?: { readonly etcdUser: string } & Pick<EtcdUserSpec, "permissions" | "roles">;
  readonly password?: string;
}

/** The key of the Secret's JSON. */
export const REVOCATIONS_KEY = "revocations.json";

/** Returns the name of the Secret with a cluster's revocations. The dot keeps it apart from an EtcdUser's Secret. */
export function revocationsSecretName(cluster: string): string {
  return `${cluster}.revocations`;
}
