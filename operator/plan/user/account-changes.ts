import type { AccountChange, KeyPermission, UserAccount } from "../../types/user-account.ts";

/** An account as it should be; the role of its own comes first. */
export type WantedAccount = Readonly<
  Record<"permissions", readonly KeyPermission[]> & Record<"roles", readonly string[]>
>;

/**
 * Lists the changes that bring an etcd user and its role to the desired state. The role changes before the user, so
 * that the user never has more access than it should. New permissions are granted before old ones are revoked, so that
 * the user never loses access that it is meant to keep.
 */
export function accountChanges(wanted: WantedAccount, account: UserAccount): readonly AccountChange[] {
  const { permissions, roles } = account;
  const [own] = wanted.roles;
  // A restored snapshot may have given it to somebody else, who must not get what this user is about to get.
  const isOthers = permissions !== undefined && own !== undefined && roles?.includes(own) !== true;
  if (isOthers) return [{ kind: "DeleteRole" }, ...accountChanges(wanted, { ...account, permissions: undefined })];
  const granted = permissions ?? [];
  const has = new Set(roles);
  const lost = granted.filter((each) => !wanted.permissions.some((other) => areSameKeys(each, other)));
  return [
    ...(permissions ? [] : [{ kind: "AddRole" } as const]),
    ...wanted.permissions.flatMap((permission) => grants(permission, granted)),
    ...lost.map((permission) => ({ kind: "Revoke", permission }) as const),
    ...(roles ? [] : [{ kind: "AddUser" } as const]),
    ...[...has].filter((role) => !wanted.roles.includes(role)).map((role) => ({ kind: "TakeRole", role }) as const),
    // Last, for one that is not there holds up what comes after it.
    ...wanted.roles.filter((role) => !has.has(role)).map((role) => ({ kind: "GiveRole", role }) as const),
  ];
}

/** etcd may keep two permissions for the same keys beside each other, of which one would allow too much. */
function grants(permission: KeyPermission, granted: readonly KeyPermission[]): readonly AccountChange[] {
  const there = granted.filter((each) => areSameKeys(each, permission));
  if (there.length === 1 && there[0]?.access === permission.access) return [];
  const grant = { kind: "Grant", permission } as const;
  return there.length > 1 ? [{ kind: "Revoke", permission }, grant] : [grant];
}

function areSameKeys(a: KeyPermission, b: KeyPermission): boolean {
  return a.key === b.key && a.rangeEnd === b.rangeEnd;
}
