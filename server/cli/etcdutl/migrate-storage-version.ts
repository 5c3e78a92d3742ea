import { DEFAULT_COMPATIBILITY } from "../../lib/base/compatibility.ts";
import { must } from "../../lib/base/assert.ts";
import {
  isOlderVersion,
  formatMinorVersion,
  parseStoredVersion,
  STORAGE_VERSION_SINCE,
  storageVersionRow,
  formatStoredVersion,
  IMPLICIT_STORAGE_VERSION,
  validateStorageUpdate,
  type MinorVersion,
} from "../../lib/base/minor-version.ts";
import { bucketKey, META } from "../../storage/backend/buckets.ts";
import type { Store } from "../../storage/backend/store.ts";
import { readUint64 } from "../../storage/backend/uint64.ts";
import { decodeUtf8 } from "../../lib/base/utf8-text.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import { walExists } from "../../storage/wal/wal.ts";
import { CommandError } from "../command-error.ts";
import { withStoppedMember } from "./stopped-member.ts";
import { toolLog } from "../io/tool-log.ts";
import { newestVersionInLog } from "../wal/newest-version-in-log.ts";

/** The options of a storage version migration. */
export interface Migration {
  readonly dataDir: string;
  readonly target: MinorVersion;
  readonly isForced: boolean;
  /** How long to wait for a running member to stop. */
  readonly waitMs: number;
}

/**
 * Migrates the storage version of a stopped member's data to the target. Unless forced, it allows only the migrations
 * that etcd supports.
 */
export async function migrateStorageVersion({ dataDir, target, isForced, waitMs }: Migration): Promise<void> {
  await withStoppedMember(dataDir, { waitMs, advice: "stop the member first" }, async ({ folder, store }) => {
    const current = await detectVersion(store);
    if (formatMinorVersion(current) === formatMinorVersion(target)) {
      toolLog("info", "storage version up-to-date", { "storage-version": formatMinorVersion(current) });
      return;
    }
    if (!(await walExists(nodeDisk, folder.wal))) {
      throw new CommandError(`failed to open wal: ${folder.wal} contains no write-ahead log`);
    }
    const requiredVersion = await newestVersionInLog(folder.wal);
    const refusal = validateStorageUpdate(current, target, DEFAULT_COMPATIBILITY.release, () => requiredVersion);
    if (refusal === undefined) {
      await setVersion(store, target);
      toolLog("info", "updated storage version", { "new-storage-version": formatStoredVersion(target) });
      return;
    }
    if (!isForced) throw new CommandError(refusal);
    toolLog("info", "normal migrate failed, trying with force", { error: refusal });
    await setVersion(store, target);
    if (isOlderVersion(target, STORAGE_VERSION_SINCE)) toolLog("warn", "forcefully cleared storage version", {});
    else toolLog("warn", "forcefully set storage version", { "storage-version": formatMinorVersion(target) });
  });
}

/**
 * Reads the storage version from the store. Data from etcd 3.5 has no storage version, but it has a Raft term. Throws
 * if the term is missing too, because the data is then older and its version cannot be determined.
 */
async function detectVersion(store: Store): Promise<MinorVersion> {
  const [stored, term] = await store.getMany([META.storageVersion, META.term].map((row) => bucketKey("meta", row)));
  if (stored !== undefined) {
    const text = decodeUtf8(stored);
    return must(parseStoredVersion(text), "a stored version has the form X.Y.Z");
  }
  if (term === undefined || readUint64(term) === 0) throw new CommandError("missing term information");
  return IMPLICIT_STORAGE_VERSION;
}

async function setVersion(store: Store, target: MinorVersion): Promise<void> {
  const key = bucketKey("meta", META.storageVersion);
  const row = storageVersionRow(target);
  await store.write([{ key, value: row === undefined ? undefined : new TextEncoder().encode(row) }], { sync: true });
}
