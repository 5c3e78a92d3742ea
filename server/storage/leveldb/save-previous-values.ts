import { setImmediate as nextIteration } from "node:timers/promises";
import type { LevelDown } from "leveldown";
import type { StoreOperation } from "../backend/store.ts";
import { byteString, bytesOf, type ByteString } from "../../lib/base/byte-string.ts";
import { plainBytes } from "../../lib/base/bytes.ts";
import { callLeveldown } from "../leveldown/leveldown-database.ts";
import type { ScanHistory } from "./scan-history.ts";

/** The number of operations that are examined in one event-loop iteration. */
const SLICE_OPERATIONS = 2000;

/**
 * Saves the values that a write is about to replace in the history (undo log) of each open scan, so that the scans keep
 * a consistent view. No other write may run meanwhile.
 */
export async function savePreviousValues(
  database: LevelDown,
  folder: string,
  histories: readonly ScanHistory[],
  operations: readonly StoreOperation[],
): Promise<void> {
  for (let from = 0; from < operations.length; from += SLICE_OPERATIONS) {
    if (from > 0) await nextIteration();
    const slice = operations.slice(from, from + SLICE_OPERATIONS);
    const keys = slice
      .map(({ key }) => byteString(key))
      .filter((key) => histories.some((history) => history.needsPreviousValue(key)));
    if (keys.length > 0) await saveValuesOfKeys(database, folder, histories, keys);
  }
}

async function saveValuesOfKeys(
  database: LevelDown,
  folder: string,
  histories: readonly ScanHistory[],
  keys: readonly ByteString[],
): Promise<void> {
  const values = await callLeveldown<(Buffer | undefined)[]>("read", folder, (done) =>
    database.getMany(keys.map(bytesOf) as Buffer[], done as never),
  );
  for (const [index, key] of keys.entries()) {
    const value = values[index];
    for (const history of histories)
      if (history.needsPreviousValue(key)) history.savePreviousValue(key, value && plainBytes(value));
  }
}
