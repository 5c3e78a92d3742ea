import * as fs from "node:fs/promises";
import { join } from "node:path";
import type { Store } from "../backend/store.ts";
import { FileTable } from "../value-files/file-table.ts";
import { valueFilePath } from "../value-files/value-file-options.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { beginCopy } from "../leveldb/begin-copy.ts";
import { withValueFiles } from "./open-store.ts";
import { newestTables } from "../leveldb/leveldown-damage.ts";
import { openRows } from "./open-rows.ts";
import { copyTo, shareWith } from "../disk/copy-file.ts";
import { trimCopiedLog } from "./trim-copied-log.ts";

/** The small files that an open store changes in place, apart from the manifest. */
const CHANGING_FILE = /^(CURRENT|checksums|\d+\.log|damaged-rows\.json)$/;

/**
 * Opens a copy of a closed store in the new folder `to`. The two share the files that never change, as hard links, so
 * the copy takes little time and space. It checks the newest tables, and rejects any damage that it finds. The caller
 * syncs the folder. With `isHotCopy`, the source has been copied from a running member, and all tables are checked.
 */
export async function cloneStore(from: string, to: string, { isHotCopy = false } = {}): Promise<Store> {
  await nodeDisk.makeFolder(to);
  for (const name of await beginCopy(from, to)) {
    if (CHANGING_FILE.test(name)) await copyTo(join(from, name), to);
    else if (name.endsWith(".ldb")) await shareWith(join(from, name), to);
  }
  if (isHotCopy) await trimCopiedLog(to, from);
  const opened = await openRows(to, isHotCopy ? {} : { tablesToCheck: newestTables });
  const { rows } = opened;
  try {
    const { files } = await FileTable.load(rows);
    for (const file of files) {
      const path = valueFilePath(from, file.number);
      if (!(await nodeDisk.exists(path))) continue;
      // A store appends to its last value file, and cuts off the uncommitted end of any other.
      const isFinal = file !== files.at(-1) && (await fs.stat(path)).size === file.sizeBytes;
      await (isFinal ? shareWith(path, to) : copyTo(path, to));
    }
  } catch (error) {
    await rows.close();
    throw error;
  }
  return withValueFiles(opened, to);
}
