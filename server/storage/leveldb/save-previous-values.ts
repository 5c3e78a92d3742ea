import { setImmediate as nextIteration } from "node:timers/promises";
import type { LevelDown } from "leveldown";
import type { StoreOperation } from "../backend/store.ts";
import { byteString, bytesOf, type ByteString } from "../../lib/base/byte-string.ts";
import { asBuffer, plainBytes } from "../../lib/base/bytes.ts";
import { callLeveldown } from "../leveldown/leveldown-database.ts";
import { RECORD_RANGE, type ScanHistory } from "./scan-history.ts";

/** The number of operations that are examined in one event-loop iteration. */
const SLICE_OPERATIONS = 2000;

/**
 * Saves the values that a write is about to replace in the history (undo log) of each open scan, so that the scans keep
 * a consistent view. No other write may run meanwhile.
 *
 * Records (the rows of the `key` bucket) that are appended after the last existing record need no undo entries. A
 * history stores only the first such key, as `appendedFrom`.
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
    const historiesWithoutAppendKey = histories.filter(({ appendedFrom }) => appendedFrom === undefined);
    const firstRecord = historiesWithoutAppendKey.length > 0 ? slice.find(isRecordPut) : undefined;
    if (firstRecord && !(await hasRecordsFrom(database, folder, firstRecord.key))) {
      for (const history of historiesWithoutAppendKey) history.appendedFrom = byteString(firstRecord.key);
    }
    const keys = slice
      .map(({ key }) => byteString(key))
      .filter((key) => histories.some((history) => history.needsPreviousValue(key)));
    if (keys.length > 0) await saveValuesOfKeys(database, folder, histories, keys);
  }
}

function isRecordPut({ key, value }: StoreOperation): boolean {
  return value !== undefined && key[0] === RECORD_RANGE.from.charCodeAt(0);
}

/** Checks whether the store has any record at or after this key. */
async function hasRecordsFrom(database: LevelDown, folder: string, key: Uint8Array): Promise<boolean> {
  const iterator = database.iterator({
    gte: asBuffer(key),
    lt: asBuffer(bytesOf(RECORD_RANGE.to)),
    limit: 1,
    values: false,
  });
  try {
    return (await callLeveldown("read", folder, (done) => iterator.next(done))) !== undefined;
  } finally {
    await callLeveldown("end scan", folder, (done) => iterator.end(done));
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
