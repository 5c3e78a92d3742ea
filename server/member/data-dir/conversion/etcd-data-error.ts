import { WireError } from "../../../lib/proto/wire-error.ts";
import { SnapshotError } from "../../../storage/snapshot/snapshot-error.ts";
import { WalError } from "../../../storage/wal/wal-error.ts";
import { DataFolderError } from "../data-folder-error.ts";
import type { DataFolder } from "../data-folder.ts";

/** The remedy for a directory of etcd that is damaged. */
export const ETCD_DAMAGE_ADVICE =
  "remove the member and add it again with empty directories, or restore a snapshot if it is the only member";

/** Creates the error that refuses a directory of etcd. `reason` includes the remedy. */
export function cannotConvert(folder: DataFolder, reason: string, options?: ErrorOptions): DataFolderError {
  return new DataFolderError(
    `data directory ${folder.root} was written by etcd, and cannot be converted: ${reason}`,
    options,
  );
}

/** Adds the remedy to an error that proves damage in etcd's files. Returns any other error as it is. */
export function explainEtcdDamage(folder: DataFolder, cause: unknown): unknown {
  const isDamage = [WalError, WireError, SnapshotError, SyntaxError].some((type) => cause instanceof type);
  return isDamage ? cannotConvert(folder, `${(cause as Error).message}: ${ETCD_DAMAGE_ADVICE}`, { cause }) : cause;
}
