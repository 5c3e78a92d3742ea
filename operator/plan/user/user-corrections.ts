import { USER_ROLE_PREFIX, ROOT_USER } from "../../types/user/user-names.ts";
import type { DesiredAccount } from "./account-changes.ts";

/** An EtcdUser of the cluster, without its stale parts. */
export interface DeclaredUser {
  readonly role: string;
  /** Whether its status records that it manages the user. */
  readonly isRecorded: boolean;
  readonly hasPassword: boolean;
  /** Whether it has never been allowed to grant anything. Its spec then only takes rights away. */
  readonly isHeld?: boolean;
  readonly desired: DesiredAccount | undefined;
  readonly password: string | undefined;
}

/** What an EtcdUser of the old primary, or of a copy's original, allows. */
export interface UserLimit {
  readonly account: DesiredAccount | undefined;
  readonly password: string | undefined;
}

/** The input of `userCorrections`. Each map is by user name. */
export interface RestoredUsers {
  /** The roles of each user in the data. */
  readonly stored: ReadonlyMap<string, readonly string[]>;
  readonly declared: ReadonlyMap<string, DeclaredUser>;
  /** Set after a failover that has read the old primary, and in a copy whose original exists. */
  readonly limits: ReadonlyMap<string, UserLimit> | undefined;
  /** The users that this other cluster has deleted. Having no EtcdUser there is no evidence of that. */
  readonly deleted: ReadonlySet<string>;
  readonly removesUsers: boolean;
}

/** A change to one user of restored data, and to its own role. */
export type UserCorrection = { readonly user: string; readonly role: string } & (
  | { readonly kind: "Delete" }
  | {
      /** Apply gives the user this account. Narrow only takes away what this account lacks. */
      readonly kind: "Apply" | "Narrow";
      readonly account: DesiredAccount | undefined;
      readonly hasPassword: boolean;
      readonly password: string | undefined;
    }
);

/**
 * Lists the changes that keep restored data from giving access that has been revoked. An EtcdUser decides about its user,
 * except in its stale parts. The data decides about those, within `limits`.
 */
export function userCorrections(users: RestoredUsers): readonly UserCorrection[] {
  const names = new Set([...users.stored.keys(), ...users.declared.keys()]);
  names.delete(ROOT_USER);
  return [...names].flatMap((name) => correctUser(name, users) ?? []);
}

function correctUser(user: string, users: RestoredUsers): UserCorrection | undefined {
  const found = users.declared.get(user);
  const declared = found?.isHeld ? undefined : found;
  const roles = users.stored.get(user) ?? [];
  const role = roles.find((name) => name.startsWith(USER_ROLE_PREFIX));
  const held = found?.isHeld && found.role === role ? { account: found.desired, password: found.password } : undefined;
  const limit = users.limits ? users.limits.get(user) : held;
  const password = declared?.password ?? limit?.password;
  if (declared?.desired && (declared.isRecorded || role !== undefined)) {
    const { desired: account, hasPassword } = declared;
    return { kind: "Apply", user, role: declared.role, account, hasPassword, password };
  }
  // No EtcdUser made this user, or it does not exist.
  if (role === undefined) return undefined;
  const ownRole = limit?.account?.roles[0] ?? role;
  const isRevoked = users.limits !== undefined && (limit ? !roles.includes(ownRole) : users.deleted.has(user));
  if (isRevoked || (users.removesUsers && !declared)) return { kind: "Delete", user, role };
  if (!limit?.account && password === undefined) return undefined;
  return {
    kind: "Narrow",
    user,
    role: ownRole,
    account: limit?.account,
    hasPassword: password !== undefined,
    password,
  };
}
