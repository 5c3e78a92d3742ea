import { prefixEnd } from "../../server/client/prefix-end.ts";
import type { UserPermission } from "../types/user/etcd-user.ts";
import type { KeyPermission } from "../types/user/user-account.ts";

/** etcd's sign for the first key, and as the end of a range for the end of all keys. */
const NUL = "00";

/** `spec.permissions` as etcd keeps them: reading and writing the same keys is one permission there. */
export function keyPermissions(permissions: readonly UserPermission[] = []): readonly KeyPermission[] {
  const byKeys = new Map<string, KeyPermission>();
  for (const permission of permissions) {
    const keys = keyRange(permission);
    const id = `${keys.key}-${keys.rangeEnd}`;
    const previousAccess = byKeys.get(id)?.access ?? permission.access;
    byKeys.set(id, { ...keys, access: previousAccess === permission.access ? previousAccess : "ReadWrite" });
  }
  return [...byKeys.values()];
}

function keyRange({ key, prefix, range }: UserPermission): Pick<KeyPermission, "key" | "rangeEnd"> {
  if (key !== undefined) return { key: hex(key), rangeEnd: "" };
  if (prefix !== undefined)
    return { key: hex(prefix), rangeEnd: Buffer.from(prefixEnd(Buffer.from(prefix))).toString("hex") };
  return range ? { key: hex(range.from), rangeEnd: hex(range.to) } : { key: NUL, rangeEnd: NUL };
}

function hex(text: string): string {
  return Buffer.from(text).toString("hex");
}
