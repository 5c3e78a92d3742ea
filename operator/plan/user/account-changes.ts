import type { AccountChange, KeyPermission, UserAccount } from "../../types/user/user-account.ts";

/** An account as it should be; the role of its own comes first. */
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
  // A restored snapshot may have given it to somebody else, who must not get what this user is about to get.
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
      .map((role) => ({ kind: "TakeRole", role }) as const),
    // Last, for one that is not there holds up what comes after it.
    ...desired.roles.filter((role) => !currentRoles.has(role)).map((role) => ({ kind: "GiveRole", role }) as const),
  ];
}

/** etcd may keep two permissions for the same keys beside each other, of which one would allow too much. */
function grantChanges(permission: KeyPermission, granted: readonly KeyPermission[]): readonly AccountChange[] {
  const matching = granted.filter((existing) => areSameKeys(existing, permission));
  if (matching.length === 1 && matching[0]?.access === permission.access) return [];
  const grant = { kind: "Grant", permission } as const;
  return matching.length > 1 ? [{ kind: "Revoke", permission }, grant] : [grant];
}

function areSameKeys(a: KeyPermission, b: KeyPermission): boolean {
  return a.key === b.key && a.rangeEnd === b.rangeEnd;
}
