import type { KeyPermission, UserAccount } from "../../types/user/user-account.ts";
import type { DesiredAccount } from "./account-changes.ts";

/** The range end that means "no upper bound", and a text that sorts after every key in hex. */
const UNBOUNDED = { rangeEnd: "00", end: "g" } as const;

/** Returns the part of an account that `limit` allows too. */
export function narrowAccount({ permissions = [], roles = [] }: UserAccount, limit: DesiredAccount): DesiredAccount {
  const parts = permissions.flatMap((held) => {
    const overlaps = limit.permissions.flatMap((allowed) => overlap(held, allowed) ?? []);
    const isCovered = overlaps.some((part) => part.access === held.access && keysOf(part) === keysOf(held));
    return isCovered ? [held] : overlaps;
  });
  // etcd keeps one permission for each range.
  const merged = new Map<string, KeyPermission>();
  for (const part of parts) {
    const { access } = merged.get(keysOf(part)) ?? part;
    merged.set(keysOf(part), access === part.access ? part : { ...part, access: "ReadWrite" });
  }
  return { permissions: [...merged.values()], roles: limit.roles.filter((role) => roles.includes(role)) };
}

/** Checks whether the user of an account has a role or a permission that `limit` does not allow. */
export function exceeds(account: UserAccount, limit: DesiredAccount): boolean {
  const { permissions = [], roles } = account;
  if (!roles) return false;
  const allowed = narrowAccount(account, limit);
  return roles.length > allowed.roles.length || permissions.some((held) => !allowed.permissions.includes(held));
}

/** Keys in hex sort as their bytes do. */
function overlap(a: KeyPermission, b: KeyPermission): KeyPermission | undefined {
  if (a.access !== b.access && a.access !== "ReadWrite" && b.access !== "ReadWrite") return undefined;
  const key = a.key > b.key ? a.key : b.key;
  const endsFirst = endOf(a) <= endOf(b) ? a : b;
  if (key >= endOf(endsFirst)) return undefined;
  return { access: a.access === "ReadWrite" ? b.access : a.access, key, rangeEnd: endsFirst.rangeEnd };
}

function endOf({ key, rangeEnd }: KeyPermission): string {
  if (rangeEnd === "") return `${key}00`;
  return rangeEnd === UNBOUNDED.rangeEnd ? UNBOUNDED.end : rangeEnd;
}

function keysOf({ key, rangeEnd }: KeyPermission): string {
  return `${key}-${rangeEnd}`;
}
