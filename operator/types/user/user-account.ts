import type { UserPermission } from "./etcd-user.ts";

/** What a role allows with a range of keys, as etcd has it; the bytes in hex, so that two can be compared. */
export interface KeyPermission {
  readonly access: UserPermission["access"];
  readonly key: string;
  /** The key after the last one; empty: it is one key; 00: to the end of all. */
  readonly rangeEnd: string;
}

/** A user in etcd, and the role of its own. */
export interface UserAccount {
  /** Undefined: there is no such role. */
  readonly permissions: readonly KeyPermission[] | undefined;
  /** Of the user; undefined: there is no such user. */
  readonly roles: readonly string[] | undefined;
}

/** One change of an account. Each may be repeated: done twice it is as done once. */
export type AccountChange =
  | { readonly kind: "AddRole" }
  | { readonly kind: "Grant" | "Revoke"; readonly permission: KeyPermission }
  | { readonly kind: "AddUser" }
  | { readonly kind: "GiveRole" | "TakeRole"; readonly role: string }
  | { readonly kind: "DeleteUser" }
  | { readonly kind: "DeleteRole" };
