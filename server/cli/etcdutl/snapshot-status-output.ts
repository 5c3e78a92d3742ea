import { formatByteSize } from "../../lib/base/format-byte-size.ts";
import type { SnapshotStatus } from "../../storage/snapshot/snapshot-file.ts";
import type { PrintableResult } from "./result-printer.ts";

/** Converts a snapshot's status into the output of `etcdutl snapshot status`. */
export function statusResult({ hash, revision, totalKey, totalSize, version }: SnapshotStatus): PrintableResult {
  return {
    json: { hash, revision, totalKey, totalSize, version },
    fields: [
      ["Hash", hash],
      ["Revision", revision],
      ["Keys", totalKey],
      ["Size", totalSize],
      ["Version", version],
    ],
    columns: [
      ["HASH", hash.toString(16)],
      ["REVISION", String(revision)],
      ["TOTAL KEYS", String(totalKey)],
      ["TOTAL SIZE", formatByteSize(totalSize)],
      ["VERSION", version],
    ],
  };
}
