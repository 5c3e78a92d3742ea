import * as fs from "node:fs/promises";
import { basename, join } from "node:path";
import type { Store } from "../backend/store.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import { FileTable } from "../value-files/file-table.ts";
import { valueFilePath } from "../value-files/value-file-options.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { beginCopy } from "../leveldb/begin-copy.ts";
import { withValueFiles } from "./open-store.ts";
import { newestTables } from "../leveldb/leveldown-damage.ts";
import { openRows } from "./open-rows.ts";

/** The small files that an open store changes in place, apart from the manifest. */
const CHANGING_FILE = /^(CURRENT|checksums|\d+\.log|damaged-rows\.json)$/;
const COPY_CHUNK_BYTES = 1024 * 1024;

/**
 * Opens a copy of a closed store in the new folder `to`. The two share the files that never change, as hard links, so
 * the copy takes little time and space. By default it checks the newest tables, and rejects any damage that
 * it finds. The caller syncs the folder.
 */
export async function cloneStore(from: string, to: string, tablesToCheck = newestTables): Promise<Store> {
  await nodeDisk.makeFolder(to);
  for (const name of await beginCopy(from, to)) {
    if (CHANGING_FILE.test(name)) await copy(join(from, name), to);
    else if (name.endsWith(".ldb")) await share(join(from, name), to);
  }
  const opened = await openRows(to, { tablesToCheck });
  const { rows } = opened;
  try {
    const { files } = await FileTable.load(rows);
    for (const file of files) {
      const path = valueFilePath(from, file.number);
      if (!(await nodeDisk.exists(path))) continue;
      // A store appends to its last value file, and cuts off the uncommitted end of any other.
      const isFinal = file !== files.at(-1) && (await fs.stat(path)).size === file.sizeBytes;
      await (isFinal ? share(path, to) : copy(path, to));
    }
  } catch (error) {
    await rows.close();
    throw error;
  }
  return withValueFiles(opened, to);
}

/** Links a file into a folder, or copies it if the file system has no links. */
async function share(path: string, folder: string): Promise<void> {
  await fs.link(path, join(folder, basename(path))).catch(() => copy(path, folder));
}

/** `copyFile` also calls `fchown`, for which a hardened unit's filter kills the process. */
async function copy(path: string, folder: string): Promise<void> {
  const target = join(folder, basename(path));
  try {
    await using source = await fs.open(path);
    const { mode } = await source.stat();
    await fs.writeFile(target, source.createReadStream({ highWaterMark: COPY_CHUNK_BYTES }), {
      flag: "wx",
      mode,
      flush: true,
    });
  } catch (error) {
    throw new DiskError("copy", path, error);
  }
}
