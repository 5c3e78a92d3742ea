import { basename, join } from "node:path";
import { writeDurableFile } from "../disk/durable-file.ts";
import { nodeDisk, readableFilesDisk } from "../disk/node-disk.ts";
import { encodeManifest, readManifest } from "./leveldb-manifest.ts";
import { LOCK_FOLDER } from "./prepare-files.ts";
import { rejectDamagedTables } from "./leveldown-damage.ts";
import { LINKS_FOLDER, replacedTables } from "./recorded-damage.ts";

/**
 * Begins to copy a closed store to an empty folder, and returns the names of the files that remain to be copied. The
 * copy's size does not depend on the store's age, because it gets a rewritten manifest and no LOG. It gets only the
 * tables that the manifest lists, because LevelDB may reuse the name of any other.
 */
export async function beginCopy(from: string, to: string): Promise<readonly string[]> {
  const manifest = await readManifest(from);
  await rejectDamagedTables(await replacedTables(from, manifest));
  await writeDurableFile(readableFilesDisk, join(to, basename(manifest.path)), encodeManifest(manifest));
  const tables = new Set(manifest.tables.map(({ path }) => basename(path)));
  return (await nodeDisk.list(from)).filter((name) =>
    name.endsWith(".ldb")
      ? tables.has(name)
      : !/^(LOG|MANIFEST-)/.test(name) && ![LOCK_FOLDER, LINKS_FOLDER].includes(name),
  );
}
