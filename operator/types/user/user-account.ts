import type { UserPermission } from "./rights-schema.ts";

/**
 * A role's permission on a key range, as etcd stores it. The keys are hex-encoded, so that permissions can be compared.
 */
export interface KeyPermission {
  readonly access: UserPermission["access"];
  readonly key: string;
  /** The exclusive end of the range. Empty for a single key, and `00` for a range without an upper bound. */
  readonly rangeEnd: string;
}

/** A user in etcd and its dedicated role. */
export interface UserAccount {
  /** The permissions of the role. Undefined if the role does not exist. */
  readonly permissions: readonly KeyPermission[] | undefined;
  /** The roles of the user. Undefined if the user does not exist. */
  readonly roles: readonly string[] | undefined;
}

/** One change to an account. Every change is idempotent. */
export type AccountChange =
  | { readonly kind: "AddRole" }
  | { readonly kind: "Grant" | "Revoke"; readonly permission: KeyPermission }
  | { readonly kind: "AddUser" }
  | { readonly kind: "GrantRole" | "RevokeRole"; readonly role: string }
  | { readonly kind: "DeleteUser" }
  | { readonly kind: "DeleteRole" };
