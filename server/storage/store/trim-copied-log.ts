import { truncate } from "node:fs/promises";
import { must } from "../../lib/base/assert.ts";
import { equalBytes } from "../../lib/base/bytes.ts";
import { bucketKey, META, VALUE_FILES_PREFIX } from "../backend/buckets.ts";
import { readUint64 } from "../backend/uint64.ts";
import { fileSize } from "../disk/file-stats.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { batchOperations } from "../leveldb/copy-readable-rows.ts";
import { encodeLogRecord, LogInspector } from "../leveldb/leveldb-log.ts";
import { readManifest } from "../leveldb/leveldb-manifest.ts";
import { liveLogs } from "../leveldb/leveldown-damage.ts";
import { decodeFileRow } from "../value-files/file-table.ts";
import { valueFilePath } from "../value-files/value-file-options.ts";
import { wasLeftOpen } from "./check-tables.ts";

const INDEX_KEY = bucketKey("meta", META.consistentIndex);

/**
 * Trims the store of a data directory, which may be a file backup of a running member. Call it under the directory's lock,
 * and before LevelDB opens the store. `canReplayAfter` tells whether the WAL has the entries that the store would lose.
 */
export async function trimIfCopied(folder: string, canReplayAfter: (index: number) => Promise<boolean>): Promise<void> {
  if (await wasLeftOpen(folder)) await trimCopiedLog(folder, folder, canReplayAfter);
}

/**
 * Drops the last batches from the log of a copied store if their records are missing, because the copy has taken a value
 * file before the log. That file then has exactly the size that an earlier batch records. Any other size is damage.
 * `mayEndAt` gets the last entry that the trimmed store would have applied.
 */
export async function trimCopiedLog(
  folder: string,
  valueFolder: string,
  mayEndAt: (index: number) => Promise<boolean> = async () => true,
): Promise<void> {
  const logs = liveLogs(folder, await nodeDisk.list(folder), await readManifest(folder));
  const [sizes, complete] = [new Map<number, number>(), new Set<number>()];
  let index = 0;
  for (const [position, log] of logs.entries()) {
    let keptBytes = 0;
    for await (const batches of new LogInspector().read(log)) {
      for (const batch of batches) {
        const keptIndex = index;
        for (const { key, value } of batchOperations(batch)) {
          if (value && equalBytes(key, INDEX_KEY)) index = readUint64(value);
          if (key[0] !== VALUE_FILES_PREFIX || !value) continue;
          const { number, sizeBytes } = decodeFileRow([key, value]);
          if (!sizes.has(number)) sizes.set(number, await fileSize(valueFilePath(valueFolder, number)));
          if (sizeBytes === sizes.get(number)) complete.add(number);
          if (sizeBytes <= must(sizes.get(number)) || !complete.has(number)) continue;
          if (!(await mayEndAt(keptIndex))) return;
          // In this order, an interruption leaves no gap between the logs.
          for (const later of logs.slice(position + 1).toReversed()) await nodeDisk.remove(later);
          return truncate(log, keptBytes);
        }
        keptBytes += encodeLogRecord(batch, keptBytes).length;
      }
    }
  }
}
