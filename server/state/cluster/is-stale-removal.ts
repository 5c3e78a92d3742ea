import { decodeUtf8 } from "../../lib/base/utf8-text.ts";

/**
 * Checks whether a row of etcd's database lists a current member as removed. A restore by etcdctl 3.4 keeps the old
 * cluster's removed IDs, and may give one of them to a new member.
 */
export function isStaleRemoval(
  { bucket, key }: { readonly bucket: string; readonly key: Uint8Array },
  memberKeys: ReadonlySet<string>,
): boolean {
  return bucket === "members_removed" && memberKeys.has(decodeUtf8(key));
}
