import { prefixEnd } from "../../server/client/prefix-end.ts";
import type { UserPermission } from "../types/user/rights-schema.ts";
import type { KeyPermission } from "../types/user/user-account.ts";

/** The zero byte in hex. etcd uses it as the first key, and as a range end that means "no upper bound". */
const NUL = "00";

/**
 * Converts `spec.permissions` to the form that etcd stores. etcd keeps one permission per key range, so read and write
 * access to the same keys are merged.
 */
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
