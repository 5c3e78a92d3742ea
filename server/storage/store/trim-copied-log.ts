import { truncate } from "node:fs/promises";
import { fileSize } from "../disk/file-stats.ts";
import { must } from "../../lib/base/assert.ts";
import { VALUE_FILES_PREFIX } from "../backend/buckets.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { batchOperations } from "../leveldb/copy-readable-rows.ts";
import { encodeLogRecord, LogInspector } from "../leveldb/leveldb-log.ts";
import { readManifest } from "../leveldb/leveldb-manifest.ts";
import { liveLogs } from "../leveldb/leveldown-damage.ts";
import { decodeFileRow } from "../value-files/file-table.ts";
import { valueFilePath } from "../value-files/value-file-options.ts";

/**
 * Drops the last batches from the log of a copied store if their records are missing, because the copy has taken a value
 * file before the log. That file then has exactly the size that an earlier batch records. Any other size is damage.
 */
export async function trimCopiedLog(folder: string, valueFolder: string): Promise<void> {
  const logs = liveLogs(folder, await nodeDisk.list(folder), await readManifest(folder));
  const [sizes, complete] = [new Map<number, number>(), new Set<number>()];
  for (const [position, log] of logs.entries()) {
    let keptBytes = 0;
    for await (const batches of new LogInspector().read(log)) {
      for (const batch of batches) {
        for (const { key, value } of batchOperations(batch)) {
          if (key[0] !== VALUE_FILES_PREFIX || !value) continue;
          const { number, sizeBytes } = decodeFileRow([key, value]);
          if (!sizes.has(number)) sizes.set(number, await fileSize(valueFilePath(valueFolder, number)));
          if (sizeBytes === sizes.get(number)) complete.add(number);
          if (sizeBytes <= must(sizes.get(number)) || !complete.has(number)) continue;
          await truncate(log, keptBytes);
          for (const later of logs.slice(position + 1)) await nodeDisk.remove(later);
          return;
        }
        keptBytes += encodeLogRecord(batch, keptBytes).length;
      }
    }
  }
}
