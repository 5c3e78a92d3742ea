import type { AccountChange, KeyPermission, UserAccount } from "../../types/user/user-account.ts";

/**
 * The desired state of an account, which is an etcd user together with its own role. That role comes first in `roles`.
 */
export type DesiredAccount = Readonly<
  Record<"permissions", readonly KeyPermission[]> & Record<"roles", readonly string[]>
>;

/**
 * Lists the changes that bring an etcd user and its role to the desired state. The role changes before the user, so
 * that the user never has more access than it should. New permissions are granted before old ones are revoked, so that
 * the user never loses access that it is meant to keep.
 */
export function accountChanges(desired: DesiredAccount, account: UserAccount): readonly AccountChange[] {
  const { permissions, roles } = account;
  const [ownRole] = desired.roles;
  // In a restored snapshot, the role may belong to another user, who must not receive this user's new permissions.
  const belongsToOtherUser = permissions !== undefined && ownRole !== undefined && roles?.includes(ownRole) !== true;
  if (belongsToOtherUser)
    return [{ kind: "DeleteRole" }, ...accountChanges(desired, { ...account, permissions: undefined })];
  const granted = permissions ?? [];
  const currentRoles = new Set(roles);
  const obsolete = granted.filter((existing) => !desired.permissions.some((other) => areSameKeys(existing, other)));
  return [
    ...(permissions ? [] : [{ kind: "AddRole" } as const]),
    ...desired.permissions.flatMap((permission) => grantChanges(permission, granted)),
    ...obsolete.map((permission) => ({ kind: "Revoke", permission }) as const),
    ...(roles ? [] : [{ kind: "AddUser" } as const]),
    ...[...currentRoles]
      .filter((role) => !desired.roles.includes(role))
      .map((role) => ({ kind: "RevokeRole", role }) as const),
    // Grant roles last, because a role that does not exist would block the changes after it.
    ...desired.roles.filter((role) => !currentRoles.has(role)).map((role) => ({ kind: "GrantRole", role }) as const),
  ];
}

/**
 * Returns the changes that grant a permission. etcd may hold two permissions for the same keys, and one of them would
 * allow too much, so duplicates are revoked first.
 */
function grantChanges(permission: KeyPermission, granted: readonly KeyPermission[]): readonly AccountChange[] {
  const matching = granted.filter((existing) => areSameKeys(existing, permission));
  if (matching.length === 1 && matching[0]?.access === permission.access) return [];
  const grant = { kind: "Grant", permission } as const;
  return matching.length > 1 ? [{ kind: "Revoke", permission }, grant] : [grant];
}

function areSameKeys(a: KeyPermission, b: KeyPermission): boolean {
  return a.key === b.key && a.rangeEnd === b.rangeEnd;
}
